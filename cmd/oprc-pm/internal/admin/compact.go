package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
)

// compactPatience is the timeout of a compaction if --timeout is not given.
const compactPatience = 10 * time.Minute

func (p commands) clusterCompactCommand() *cobra.Command {
	var node, dir string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "compact",
		Short: "Shrink a node's data files",
		Long: `Compact the node at --server, or the node NODE. The node takes a snapshot, so that it can
drop old log entries, and rewrites its state file to free the space of deleted data. It
keeps serving in the meantime.

The log file itself can shrink only while the node is stopped: use --data-dir, or start
the node with server --compact.`,
		Example: `  oprc-pm cluster compact
  oprc-pm cluster compact --node n2
  oprc-pm cluster compact --data-dir /var/lib/oprc-pm`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir != "" {
				return p.compactLog(dir)
			}
			if !cmd.Flags().Changed("timeout") {
				p.Timeout = compactPatience
			}
			return p.compact(cmd.Context(), node)
		},
	})
	cmd.Flags().StringVar(&node, "node", "", "name or id of the `NODE`; default: the node that responds")
	cmd.Flags().StringVar(&dir, "data-dir", "", "`DIR` of a stopped node, to compact its log")
	return cmd
}

func (p commands) compactLog(dir string) error {
	before, after, err := datadir.CompactLog(dir)
	if err != nil {
		return cli.Damaged(fmt.Errorf("cluster compact: %w", err))
	}
	p.Printf("log: %d bytes became %d\n", before, after)
	return nil
}

func (p commands) compact(ctx context.Context, node string) error {
	if node != "" {
		server, err := p.serverOf(ctx, node)
		if err != nil {
			return err
		}
		p.Servers = []string{server}
	}
	return p.WithClient(func(c *client.Client) error {
		result, err := client.DoAndDecode[storage.Compaction](ctx, c, client.Request{
			Method: http.MethodPost, Path: client.APIPath("cluster", "compact"), NoRetry: true, AboutServer: true,
		})
		if err != nil {
			return fmt.Errorf("cluster compact: %w", err)
		}
		snapshot := "a snapshot was made"
		if !result.Snapshot {
			snapshot = "nothing changed since the last snapshot"
		}
		p.Printf("%s: %s; state: %d bytes became %d\n", result.Node, snapshot, result.Before, result.After)
		return nil
	})
}

// serverOf returns the API URL of the node with the given name or id.
func (p commands) serverOf(ctx context.Context, node string) (string, error) {
	c, err := p.Client()
	if err != nil {
		return "", err
	}
	defer c.Close()
	members, err := cli.MembersNamed(ctx, c, node)
	if err != nil {
		return "", err
	}
	return "http://" + members[0].HTTPAddr, nil
}
