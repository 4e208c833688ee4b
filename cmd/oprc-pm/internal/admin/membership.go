package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The subcommands of oprc-pm cluster that change the membership of the control plane.

func (p commands) clusterHealthCommand() *cobra.Command {
	var output string
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "health",
		Short: "Show the health of the nodes, and how many can fail",
		Long: `Show the nodes as the leader sees them: whether each is reachable, when it last heard from
the leader, how many log entries it is behind, and since when it has been healthy or
unhealthy. Also show how many voters can fail before writes stop. An admin also learns
which tokens are in their last two weeks. Over etcd, it shows the running nodes, and
whether etcd answers; use etcdctl endpoint health --cluster for the members of etcd.

Without a leader, it shows what the node that you ask can find out by itself.

The command exits with 1 if a node is unhealthy, if writes would fail, or if the nodes have
met nodes of another control plane. It then names the cause.`,
		Example: `  oprc-pm cluster health
  oprc-pm cluster health -o json`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.clusterHealth(cmd.Context(), output) },
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) clusterHealth(ctx context.Context, output string) error {
	return p.WithClient(func(c *client.Client) error {
		state, err := client.DoAndDecode[storage.ClusterState](ctx, c, client.Request{Method: http.MethodGet, Path: client.APIPath("cluster", "health")})
		if err != nil {
			return fmt.Errorf("cluster health: %w", err)
		}
		err = p.PrintReport(output, state, func() { p.printHealth(state) })
		return cmp.Or(err, cli.ExitIf(!state.Healthy, cli.ExitFailure))
	})
}

func (p commands) printHealth(state storage.ClusterState) {
	t := cli.Table{Header: []string{"NAME", "ROLE", "VOTER", "HEALTHY", "CONTACT", "LAG", "SINCE", "WHY", "ID"}}
	for _, s := range state.Servers {
		contact := ""
		if s.LastContactMS >= 0 {
			contact = (time.Duration(s.LastContactMS) * time.Millisecond).String()
		}
		why := s.Reason
		if s.Leaving && why == "" {
			why = "leaving"
		}
		lag, since := "", "" // only a leader knows them
		if !s.StableSince.IsZero() {
			lag, since = strconv.FormatUint(s.Lag, 10), cli.Age(p.Now(), &s.StableSince)
		}
		t.Rows = append(t.Rows, []string{s.Name, string(s.Role), cli.YesNo(s.Voter), cli.YesNo(s.Healthy), contact, lag, since, why, s.ID})
	}
	t.Write(p.Out)
	switch {
	case state.Voters > 0:
		p.Printf("\n%s, failure tolerance %d\n", model.Counted(state.Voters, "voter"), state.FailureTolerance)
	case len(state.Problems) == 0:
		p.Printf("\n%s, failure tolerance %d; their store answers\n", model.Counted(len(state.Servers), "node"), state.FailureTolerance)
	}
	for _, warning := range state.Warnings {
		p.Errorf("warning: %s\n", cli.Message(warning))
	}
	for _, problem := range state.Problems {
		p.Errorf("error: %s\n", cli.Message(problem))
	}
}

const forceHelp = "proceed even if the node is needed for a majority; this can stop all writes"

func (p commands) clusterRemoveCommand() *cobra.Command {
	var force bool
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the control plane, even a dead one",
		Long: `Remove the node with the name or id NODE from the control plane. A reachable node leaves
gracefully, stops, and stays out until you add it back with cluster join. An unreachable
node is removed from the member list, and joins again when it restarts. It is not an
error if the node was already removed, for example by the leader.

The last voter is never removed. If the remaining reachable voters would not be a
majority, you need --force.`,
		Example: `  oprc-pm cluster remove n3
  oprc-pm cluster remove 6b1f0c8e5d2a4f93a7c41d0e9f8b7a65`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Members),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.administer(cmd.Context(), []string{"members", args[0], "remove"}, forceQuery(force), nil)
		},
	})
	cmd.Flags().BoolVar(&force, "force", false, forceHelp)
	return cmd
}

func (p commands) clusterTransferCommand() *cobra.Command {
	return p.OwnerFlags(&cobra.Command{
		Use:   "transfer-leader [NODE]",
		Short: "Make another node the leader",
		Long:  `Make the voter NODE the leader. Without NODE, the most up-to-date voter is chosen.`,
		Example: `  oprc-pm cluster transfer-leader
  oprc-pm cluster transfer-leader n2`,
		Args:              cli.UsageArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Members),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.administer(cmd.Context(), []string{"transfer-leader"}, nil, map[string]any{"to": strings.Join(args, "")})
		},
	})
}

func (p commands) clusterJoinCommand() *cobra.Command {
	return p.OwnerFlags(&cobra.Command{
		Use:   "join ADDR...",
		Short: "Join a node to other nodes",
		Long: `Make the node that --data-dir or --server names contact the nodes at the gossip addresses
ADDR (HOST or HOST:PORT) now. Their leader adds a new node as a replica, and makes it a
voter once it has caught up. A node that belongs to another control plane is refused. A node
that left earlier is added back.

Nodes that were started with --join do this automatically, and keep retrying.`,
		Example: `  oprc-pm cluster join n1:7946 --data-dir /var/lib/oprc-pm`,
		Args:    cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(p.Servers) != 1 {
				return cli.Usagef("--server must name exactly the node that is to join")
			}
			return p.administer(cmd.Context(), []string{"join"}, nil, map[string]any{"addrs": args})
		},
	})
}

func forceQuery(force bool) url.Values {
	if !force {
		return nil
	}
	return url.Values{"force": {"true"}}
}

// administer sends one membership request and prints the outcome. It never retries: the request may
// have succeeded, and a retry could apply it twice.
func (p commands) administer(ctx context.Context, path []string, query url.Values, body map[string]any) error {
	return p.WithClient(func(c *client.Client) (err error) {
		request := client.Request{Method: http.MethodPost, Path: client.APIPath(append([]string{"cluster"}, path...)...), Query: query, NoRetry: true}
		if body != nil {
			if request.Body, err = json.Marshal(body); err != nil {
				return fmt.Errorf("encode request: %w", err)
			}
		}
		response, err := c.Do(ctx, request)
		if err != nil {
			return fmt.Errorf("cluster %s: %w", path[len(path)-1], err)
		}
		var outcome struct {
			Status string `json:"status"`
			Node   string `json:"node"`
			Leader string `json:"leader"`
		}
		if err := json.Unmarshal(response.Body, &outcome); err != nil {
			return fmt.Errorf("decode answer: %w", err)
		}
		switch {
		case outcome.Node != "":
			p.Printf("node/%s %s\n", outcome.Node, outcome.Status)
		case outcome.Leader != "":
			p.Printf("leadership %s to %s\n", outcome.Status, outcome.Leader)
		default:
			p.Printf("leadership %s\n", outcome.Status)
		}
		return nil
	})
}

// postToNodes sends the request of a subcommand of cluster to the named node, or to all for "". It adds each node's id to
// body, and calls tell with each answer. A node that fails does not stop the others, and failure says what that means for it.
func postToNodes[T any](ctx context.Context, p commands, verb, node string, body map[string]any, failure string, tell func(storage.Member, T)) error {
	return p.WithClient(func(c *client.Client) error {
		nodes, err := cli.MembersNamed(ctx, c, node)
		if err != nil {
			return fmt.Errorf("cluster %s: %w", verb, err)
		}
		request := func(id string) client.Request {
			own := maps.Clone(body) // the nodes are asked concurrently
			own["node"] = id
			text, _ := json.Marshal(own) // strings and truth values can't fail
			return client.Request{Method: http.MethodPost, Path: client.APIPath("cluster", verb), Body: text, NoRetry: true}
		}
		var failed error
		p.AskNodes(ctx, c, nodes, request, func(m storage.Member, text []byte, err error) {
			var answer T
			if err == nil {
				err = json.Unmarshal(text, &answer)
			}
			if err != nil {
				failed = err
				p.progress("node/%s %s: %v", m.Name, failure, err)
				return
			}
			tell(m, answer)
		})
		if failed != nil {
			return cli.ExitWith(cli.ExitCode(ctx, failed), cli.ErrSilent)
		}
		return nil
	})
}
