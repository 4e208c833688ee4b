package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/storage"
)

// logLevels are the levels that the command accepts.
var logLevels = []string{"debug", "info", "warn", "error", "default"}

func (p commands) clusterLogLevelCommand() *cobra.Command {
	var node string
	span := 10 * time.Minute
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "log-level LEVEL",
		Short: "Change the nodes' log level temporarily",
		Long: `Set the log level of all nodes, or of the node NODE, to debug, info, warn or error. The
configured level returns after the time given by --for. The level default restores it
at once.`,
		Example: `  oprc-pm cluster log-level debug --for 10m
  oprc-pm cluster log-level debug --node n2
  oprc-pm cluster log-level default`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.FixedCompletions(logLevels, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			level := strings.ToLower(args[0])
			if !slices.Contains(logLevels, level) {
				return cli.Usagef("the level is one of %s, not %q", strings.Join(logLevels, ", "), args[0])
			}
			return p.changeLogLevels(cmd.Context(), level, node, span)
		},
	})
	cmd.Flags().DurationVar(&span, "for", span, "how long the level applies, at most 24h")
	cmd.Flags().StringVar(&node, "node", "", "change only the `NODE` with this name or id; default: all")
	return cmd
}

func (p commands) changeLogLevels(ctx context.Context, level, node string, span time.Duration) error {
	body := map[string]any{"level": level, "for": span.String()}
	return postToNodes(ctx, p, "log-level", node, body, "keeps its log level", func(m storage.Member, now diagnosis.LogLevel) {
		if now.Until == nil {
			p.Printf("node/%s logs at level %s, as its settings say\n", m.Name, now.Level)
			return
		}
		p.Printf("node/%s logs at level %s until %s\n", m.Name, now.Level, now.Until.Local().Format(time.TimeOnly))
	})
}
