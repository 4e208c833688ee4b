package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/storage"
)

// logLevels are the levels that the command accepts.
var logLevels = []string{"debug", "info", "warn", "error", "default"}

func (p commands) clusterLogLevelCommand() *cobra.Command {
	var node string
	span := 10 * time.Minute
	cmd := p.ClientFlags(&cobra.Command{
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
			return p.WithClient(func(c *client.Client) error { return p.changeLogLevels(cmd.Context(), c, level, node, span) })
		},
	})
	cmd.Flags().DurationVar(&span, "for", span, "how long the level applies, at most 24h")
	cmd.Flags().StringVar(&node, "node", "", "change only the `NODE` with this name or id; default: all")
	return cmd
}

func (p commands) changeLogLevels(ctx context.Context, c *client.Client, level, node string, span time.Duration) error {
	nodes, err := cli.MembersNamed(ctx, c, node)
	if err != nil {
		return fmt.Errorf("cluster log-level: %w", err)
	}
	request := func(id string) client.Request {
		body, _ := json.Marshal(map[string]string{"level": level, "for": span.String(), "node": id}) // strings only, so it can't fail
		return client.Request{Method: http.MethodPost, Path: client.Resource("cluster", "log-level"), Body: body, Once: true}
	}
	var failed error
	p.AskNodes(ctx, c, nodes, request, func(m storage.Member, body []byte, err error) {
		var now diagnosis.LogLevel
		if err == nil {
			err = json.Unmarshal(body, &now)
		}
		switch {
		case err != nil:
			failed = err
			_, _ = fmt.Fprint(p.Err, cli.Message(fmt.Sprintf("node/%s keeps its log level: %v", m.Name, err))+"\n")
		case now.Until == nil:
			p.Printf("node/%s logs at level %s, as its settings say\n", m.Name, now.Level)
		default:
			p.Printf("node/%s logs at level %s until %s\n", m.Name, now.Level, now.Until.Local().Format(time.TimeOnly))
		}
	})
	if failed != nil {
		return cli.ExitWith(cli.ExitCode(ctx, failed), cli.ErrSilent)
	}
	return nil
}
