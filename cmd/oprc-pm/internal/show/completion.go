package show

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
)

// completionTimeout is the longest that the user waits after pressing Tab.
const completionTimeout = time.Second

var shells = []string{"bash", "zsh", "fish", "powershell"}

func (p commands) completionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print the completion script of a shell",
		Long: `Print a script that completes commands, kinds, flags and resource names. The names come
from the server (OPRC_SERVER), with a timeout of one second.`,
		Example: `  source <(oprc-pm completion bash)
  oprc-pm completion zsh > "${fpath[1]}/_oprc-pm"
  oprc-pm completion fish > ~/.config/fish/completions/oprc-pm.fish`,
		ValidArgs: shells,
		Args:      cli.UsageArgs(cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs)),
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(p.Out, true)
			case "zsh":
				return root.GenZshCompletion(p.Out)
			case "fish":
				return root.GenFishCompletion(p.Out, true)
			}
			return root.GenPowerShellCompletionWithDesc(p.Out)
		},
	}
}

// CompleteTargets completes KIND, then the names of that kind.
func CompleteTargets(env *cli.Env, pass func(*Kind) bool) cobra.CompletionFunc {
	p := commands{env}

	return func(cmd *cobra.Command, args []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 0 && !strings.Contains(toComplete, "/") {
			return KindNames(pass), cobra.ShellCompDirectiveNoFileComp
		}
		kindName, prefix := "", ""
		if len(args) > 0 && !strings.Contains(args[0], "/") {
			kindName = args[0]
		} else if name, _, ok := strings.Cut(toComplete, "/"); ok {
			kindName, prefix = name, name+"/"
		}
		k, err := KindByName(kindName)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return p.resourceNames(cmd.Context(), k, prefix), cobra.ShellCompDirectiveNoFileComp
	}
}

// resourceNames fetches names from the server. On error it returns no completions.
func (p commands) resourceNames(ctx context.Context, k *Kind, prefix string) []cobra.Completion {
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	cfg := client.DefaultConfig()
	cfg.Servers, cfg.Timeout, cfg.MaxRefusedRounds, cfg.Dial = p.Servers, completionTimeout, 1, p.Dial
	var err error
	if cfg.TLS, err = p.ClientTLS(); err != nil {
		return nil
	}
	if cfg.Token, err = p.Token(); err != nil {
		return nil
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil
	}
	defer c.Close()
	list, err := fetch(ctx, c, targetGroup{kind: k}, map[string][]string{"consistency": {"stale"}}, 0)
	if err != nil {
		return nil
	}
	var names []cobra.Completion
	for _, raw := range list.Items {
		if name := k.key(raw); name != "" {
			names = append(names, prefix+name)
		}
	}
	return names
}

// CompleteNames completes the names of one kind.
func CompleteNames(env *cli.Env, collection string) cobra.CompletionFunc {
	p := commands{env}

	return func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return p.resourceNames(cmd.Context(), KindOf(collection), ""), cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteFirst completes the first n arguments with the names of one kind.
func CompleteFirst(env *cli.Env, n int, collection string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) >= n {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return CompleteNames(env, collection)(cmd, args, begun)
	}
}
