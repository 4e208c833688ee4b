package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) clusterKeyringCommand() *cobra.Command {
	var output string
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "keyring",
		Short: "Show how each node is secured, and which gossip keys it has",
		Long: `Show each node's cluster.security step and the fingerprints of its gossip keys: the key
that it sends with, and all keys that it accepts. Check this before each step of a change
(see oprc-pm tls gossip-key --help).

The command exits with 1 if the nodes don't agree or one of them does not respond.`,
		Example: `  oprc-pm cluster keyring
  oprc-pm cluster keyring -o json`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.clusterKeyring(cmd.Context(), output) },
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

// nodeKeys is the output for one node.
type nodeKeys struct {
	Name     string   `json:"name"`
	Alive    bool     `json:"alive"`
	Security string   `json:"security"`
	Keys     []string `json:"keys"`
}

func (p commands) clusterKeyring(ctx context.Context, output string) error {
	return p.WithClient(func(c *client.Client) error {
		members, err := client.DoAndDecode[[]storage.Member](ctx, c, client.Request{Method: http.MethodGet, Path: client.APIPath(client.Members)})
		if err != nil {
			return fmt.Errorf("cluster keyring: %w", err)
		}
		nodes := make([]nodeKeys, len(members))
		agree := true
		for i, m := range members {
			nodes[i] = nodeKeys{Name: m.Name, Alive: m.Alive, Security: m.Security, Keys: append([]string{}, m.GossipKeys...)}
			if m.Alive && m.Security == "" {
				nodes[i].Security = string(config.SecurityOff)
			}
			agree = agree && m.Alive && nodes[i].Security == nodes[0].Security && slices.Equal(nodes[i].Keys, nodes[0].Keys)
		}
		err = p.PrintReport(output, nodes, func() { p.printKeyring(nodes, agree) })
		return cmp.Or(err, cli.ExitIf(!agree, cli.ExitFailure))
	})
}

func (p commands) printKeyring(nodes []nodeKeys, agree bool) {
	t := cli.Table{Header: []string{"NAME", "SECURITY", "SENDS WITH", "UNDERSTANDS"}}
	for _, n := range nodes {
		sends := ""
		if len(n.Keys) > 0 && (n.Security == string(config.SecuritySend) || n.Security == string(config.SecurityRequire)) {
			sends = n.Keys[0]
		}
		security := n.Security
		if !n.Alive {
			security = "no answer"
		}
		t.Rows = append(t.Rows, []string{n.Name, security, sends, strings.Join(n.Keys, ",")})
	}
	t.Write(p.Out)
	if agree {
		p.Printf("\nAll nodes agree; you can take the next step.\n")
	} else {
		p.Printf("\nThe nodes do not agree; wait until they do before the next step.\n")
	}
}
