package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// recoverOptions are the flags of cluster recover.
type recoverOptions struct {
	dataDir, peers, output string
	others                 []string
	acceptLoss, yes        bool
}

func (p commands) clusterRecoverCommand() *cobra.Command {
	var o recoverOptions
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover a stopped node after most voters are permanently lost",
		Long: `Replace the Raft configuration of a stopped node, so that it can lead without the lost
nodes. Use this only if the majority will never come back. If you can restore a majority
by starting another voter, do that instead.

After recovery, every entry in this node's log counts as committed, and entries that only
the lost nodes had are gone. So run the command on the node with the most recent log.
Use --compare to pass the logs of all other voters whose disks still exist: either their
data directories, or the output of this command with -o json on their machines. If the
logs differ or a voter was not compared, you need --accept-data-loss.

Without --yes nothing is changed. With --yes, the raft directory is first copied to
raft.before-recover-TIME next to it. Afterwards, start this node with its settings
unchanged, and let all other nodes join with empty data directories. A node that returns
with its old log could become a second leader, under the old configuration.`,
		Example: `  oprc-pm cluster recover --data-dir /var/lib/oprc-pm
  oprc-pm cluster recover --data-dir /var/lib/oprc-pm --compare n2.json --yes
  oprc-pm cluster recover --data-dir /var/lib/oprc-pm --peers peers.json --compare n2.json --yes`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(_ *cobra.Command, _ []string) error { return p.recoverCluster(o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.dataDir, "data-dir", "", "`DIR` of the stopped node (required)")
	flags.StringVar(&o.peers, "peers", "", "`FILE` with the new configuration, [{\"id\", \"address\", \"non_voter\"}]; default: this node alone")
	flags.StringSliceVar(&o.others, "compare", nil, "`DIR|FILE,...` with the logs of other voters, or with their log positions")
	flags.BoolVar(&o.acceptLoss, "accept-data-loss", false, "proceed even if logs differ or are unknown")
	flags.BoolVar(&o.yes, "yes", false, "make the change")
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (p commands) recoverCluster(o recoverOptions) error {
	if o.dataDir == "" {
		return cli.Usagef("--data-dir must be given")
	}
	options := datadir.RecoverOptions{DataDir: o.dataDir, AcceptDataLoss: o.acceptLoss, Do: o.yes}
	if o.peers != "" {
		// Strict, because a misspelled non_voter would create a voter.
		if err := readJSONFile(o.peers, &options.Peers, true); err != nil {
			return cli.Usagef("--peers: %w", err)
		}
		if len(options.Peers) == 0 {
			return cli.Usagef("--peers: %s lists no nodes", o.peers)
		}
	}
	for _, other := range o.others {
		position, err := positionFrom(other)
		if err != nil {
			return cli.Usagef("--compare %s: %w", other, err)
		}
		options.Others = append(options.Others, position)
	}
	report, err := datadir.Recover(options)
	refused := errors.Is(err, datadir.ErrObjections)
	if err != nil && !refused {
		return cli.Damaged(fmt.Errorf("cluster recover: %w", err))
	}
	err = p.PrintReport(o.output, report, func() { p.printRecovery(report, refused) })
	return cmp.Or(err, cli.ExitIf(refused, cli.ExitConflict))
}

// positionFrom reads the end position of a log, from a data directory or a JSON file.
func positionFrom(path string) (datadir.Position, error) {
	info, err := os.Stat(path)
	if err != nil {
		return datadir.Position{}, err
	}
	if info.IsDir() {
		return datadir.PositionOf(path)
	}
	var position datadir.Position
	if err := readJSONFile(path, &position, false); err != nil {
		return position, err
	}
	if position.ServerID == "" || position.LastIndex == 0 {
		return position, errors.New("it does not say where a log ends: server_id and last_index are missing")
	}
	return position, nil
}

// readJSONFile reads a file with one JSON value, in any Unicode encoding. strict refuses members
// that v does not have.
func readJSONFile(path string, v any, strict bool) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if data, err = model.Text(data); err == nil {
		decoder := json.NewDecoder(bytes.NewReader(data))
		if strict {
			decoder.DisallowUnknownFields()
		}
		if err = decoder.Decode(v); err == nil && decoder.More() {
			err = errors.New("there is more after the JSON value")
		}
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

func (p commands) printRecovery(r datadir.RecoverReport, refused bool) {
	p.Printf("server %s of cluster %s\nlog ends at index %d, term %d\n", r.ServerID, r.ClusterID, r.LastIndex, r.LastTerm)
	p.Printf("configuration now:   %s\n", peersText(r.Before))
	p.Printf("configuration after: %s\n", peersText(r.After))
	for _, objection := range r.Objections {
		p.Printf("objection: %s\n", objection)
	}
	switch {
	case refused:
		p.Printf("refused; --accept-data-loss overrides the objections\n")
	case r.Done:
		p.Printf("done; a copy of the old raft directory is in %s\n", r.Backup)
	default:
		p.Printf("nothing was changed; use --yes to make the change\n")
	}
}

func peersText(peers []datadir.Peer) string {
	texts := make([]string, 0, len(peers))
	for _, peer := range peers {
		text := peer.ID + "@" + peer.Address
		if peer.NonVoter {
			text += " (no vote)"
		}
		texts = append(texts, text)
	}
	return cmp.Or(strings.Join(texts, ", "), "(none)")
}
