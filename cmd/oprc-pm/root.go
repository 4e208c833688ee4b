package main

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/access"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/admin"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/benchcmd"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/certs"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/explain"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/operate"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/remove"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/takeover"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/tree"
)

const rootLong = `oprc-pm is the Package Manager of an Object-as-a-Service platform. It stores packages
and deployments, decides where each deployment runs, and keeps the clusters in that
desired state.

Exit codes: 0 success · 1 failure, or a difference (diff, plan) · 2 wrong usage or
invalid input · 3 not found · 4 conflict with the current state · 5 unavailable
or timed out · 6 a rollout waits for an approval · 65 damaged data directory ·
70 a fault stopped the node · 130 interrupted.`

// run is main without the process. It returns the exit code.
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	return cli.Run(ctx, rootCommand, args, in, out, errOut, environ)
}

// helpGroups gives the section of the help for each command that is not under "Use".
var helpGroups = map[string]string{
	"server": "node", "dev": "node", "agent": "node", "gitops": "node", "crm-sim": "node", "check": "node",
	"tls": "other", "takeover": "other", "audit": "other", "debug": "other", "bench": "other", "version": "other", "completion": "other",
}

// rootCommand returns the tree of all commands.
func rootCommand(env *cli.Env) *cobra.Command {
	root := cli.Group(&cobra.Command{
		Use:   "oprc-pm",
		Short: "Package Manager of an Object-as-a-Service platform",
		Long:  rootLong,
		Example: `  oprc-pm dev --as platform --example
  oprc-pm get deployments`,
		Version: cli.Version(),
	})
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetVersionTemplate("oprc-pm {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		// After a misspelled command all flags are unknown, so report the command instead.
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 {
			if err := cmd.ValidateArgs(words); err != nil {
				return err
			}
		}
		return cli.Usagef("%s (see %s --help)", cli.FlagText(err), cmd.CommandPath())
	})
	root.AddGroup(&cobra.Group{ID: "node", Title: "Run:"}, &cobra.Group{ID: "client", Title: "Use:"}, &cobra.Group{ID: "other", Title: "Other:"})
	root.SetHelpCommandGroupID("other")
	for _, cmd := range slices.Concat(
		show.Commands(env),
		tree.Commands(env),
		apply.Commands(env),
		remove.Commands(env),
		explain.Commands(env),
		operate.Commands(env),
		objects.Commands(env),
		access.Commands(env),
		certs.Commands(env),
		admin.Commands(env),
		serve.Commands(env),
		takeover.Commands(env),
		benchcmd.Commands(env),
		[]*cobra.Command{env.VersionCommand()},
	) {
		cmd.GroupID = cmp.Or(helpGroups[cmd.Name()], "client")
		root.AddCommand(cmd)
	}
	show.TakePrintedNames(root)
	return root
}
