package calls

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) logsCommand() *cobra.Command {
	var q model.LogQuery
	var follow bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "logs DEPLOYMENT",
		Short: "Print the logs of a deployment's pods",
		Long: `Print the newest log lines of a deployment's functions, from all clusters, in time
order. Each line begins with its cluster and pod.

You need the developer role in the deployment's project, and the control plane
needs access to Kubernetes (see clusters access).`,
		Example: `  oprc-pm logs Record
  oprc-pm logs Record --previous
  oprc-pm logs Record --data-grid --cluster edge -f`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if q.Tail < 0 || q.Tail > model.MaxLogLines {
				return cli.Usagef("--tail must be from 0 to %d", model.MaxLogLines)
			}
			return p.WithClient(func(c *client.Client) error {
				return p.logs(cmd.Context(), c, strings.TrimPrefix(args[0], "deployment/"), q, follow)
			})
		},
	})
	cmd.Flags().BoolVar(&q.DataGrid, "data-grid", false, "show the data grid, which also runs WebAssembly functions")
	cmd.Flags().BoolVar(&q.Previous, "previous", false, "show the containers that ran before the last crash")
	cmd.Flags().StringVar(&q.Cluster, "cluster", "", "show this cluster only")
	cmd.Flags().IntVar(&q.Tail, "tail", model.DefaultLogLines, "number of recent lines to show for each pod; 0 with -f shows only new ones")
	p.FlagCompletion(cmd, "cluster", show.CompleteNames(p.Env, client.Clusters))
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new lines, also of new pods, until interrupted")
	return cmd
}

func (p commands) logs(ctx context.Context, c *client.Client, key string, q model.LogQuery, follow bool) error {
	var told []string
	// The API reads at least one line, to know where the log ends.
	skip := q.Tail == 0
	q.Tail = max(q.Tail, 1)
	for {
		logs, err := client.Get[model.Logs](ctx, c, client.APIPath(client.Deployments, key, "logs"), client.LogParameters(q))
		switch code := model.CodeOf(err); {
		case err == nil:
			q.After = logs.Next
		case q.After != "" && ctx.Err() != nil:
			return nil //nolint:nilerr // An interrupt is the usual end of --follow.
		case q.After != "" && slices.Contains([]model.Code{model.CodeUnavailable, model.CodeClusterUnavailable, model.CodeClusterTimeout}, code):
			logs.Notes = []string{err.Error() + "; trying again"}
		default:
			return fmt.Errorf("read the logs of deployment/%s: %w", key, err)
		}
		for _, note := range logs.Notes {
			if !slices.Contains(told, note) {
				p.Errorf("note: %s\n", cli.Message(note))
			}
		}
		told = logs.Notes
		if skip {
			logs.Lines, skip = nil, false
		}
		for _, line := range logs.Lines {
			p.Printf("%s\n", strings.Map(withoutControl, line.Cluster+"/"+line.Pod+" "+line.Text))
		}
		if !follow || !wait.For(ctx, time.Second) {
			return nil
		}
	}
}

// withoutControl keeps a pod from sending control characters to the terminal. Tabs are kept,
// because they indent stack traces.
func withoutControl(r rune) rune {
	if r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
		return unicode.ReplacementChar
	}
	return r
}
