package admin

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// acceptOptions are the flags of cluster accept-etcd.
type acceptOptions struct {
	configFile, output string
	yes                bool
}

func (p commands) clusterAcceptEtcdCommand() *cobra.Command {
	var o acceptOptions
	cmd := &cobra.Command{
		Use:   "accept-etcd",
		Short: "Accept changed keys in etcd that keep nodes from starting",
		Long: `Check whether the keys in etcd match what the control plane wrote. If they don't, show
which keys differ and what accepting them would do. Use this when nodes on etcd refuse
to start because something else changed keys while no node was running. A starting
node normally adopts documents that the legacy package manager wrote. Run this command
for them only if the node tells you to.

Without --yes nothing is changed. With --yes, all of this happens in one step, while no
node is running:
  - Documents stay as they are, and indexes are rebuilt from them.
  - Unreadable keys are removed, and so are keys of a missing deployment or cluster.
  - If a deployment is missing but still has unit records, it is deleted together with
    its units once the nodes run.
Back up etcd first (etcdctl snapshot save): there is no other copy of what is removed.

The command finds etcd as a node does: from the settings file and the environment
(ETCD_ENDPOINTS, ETCD_KEY_PREFIX and so on). It exits with 4 if keys differ and were
not accepted.`,
		Example: `  oprc-pm cluster accept-etcd --config /etc/oprc-pm.yaml
  oprc-pm cluster accept-etcd --config /etc/oprc-pm.yaml --yes`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.acceptEtcd(cmd, o) },
	}
	cmd.Flags().StringVar(&o.configFile, "config", "", "`FILE` with the nodes' settings")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "make the change")
	p.OutputFlag(cmd, &o.output)
	return cmd
}

func (p commands) acceptEtcd(cmd *cobra.Command, o acceptOptions) error {
	cfg, err := p.ServerConfig(o.configFile)
	if err != nil {
		return err
	}
	if cfg.Storage.Type != config.StorageEtcd {
		return cli.Usagef("the settings say storage.type %s: give the nodes' file with --config, or set STORAGE_TYPE=etcd", cfg.Storage.Type)
	}
	ec, err := node.EtcdConfig(cfg, "", cli.Version(), slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	report, err := etcd.Accept(cmd.Context(), ec, etcd.Deps{Machine: fsm.NewMachine()}, o.yes)
	if errors.Is(err, etcd.ErrNodesRun) {
		err = cli.ExitWith(cli.ExitConflict, err)
	}
	if err != nil {
		return fmt.Errorf("cluster accept-etcd: %w", err)
	}
	err = p.PrintReport(o.output, report, func() { p.printAcceptance(report) })
	return cmp.Or(err, cli.ExitIf(!report.Fits && !report.Done, cli.ExitConflict))
}

// maxShownChanges is how many changes are shown as text; -o json has all.
const maxShownChanges = 100

func (p commands) printAcceptance(r etcd.Acceptance) {
	p.Printf("etcd %s, prefix %s, index %d\n", strings.Join(r.Endpoints, ","), r.Prefix, r.Index)
	if r.Fits {
		p.Printf("the keys match what the control plane wrote; there is nothing to accept\n")
		return
	}
	p.Printf("%s\n", r.Problem)
	for _, d := range shown(p, r.Differences) {
		p.Printf("differs: %s\n", d)
	}
	if !r.Complete {
		p.Printf("more keys may differ: etcd no longer has the full history\n")
	}
	for _, c := range shown(p, r.Changes) {
		text := c.Do + " " + c.Key
		if c.Why != "" {
			text += ": " + c.Why
		}
		p.Printf("follows: %s\n", text)
	}
	if r.IndexKeys > 0 {
		p.Printf("as a result: %s created or removed\n", model.Counted(r.IndexKeys, "index key"))
	}
	switch {
	case r.Done:
		p.Printf("done; nodes can be started\n")
	case r.ByThemselves:
		p.Printf("nothing was changed; nodes take this over by themselves when they start\n")
	default:
		p.Printf("nothing was changed; use --yes to make the change\n")
	}
}

// shown returns the part of a list that is printed as text.
func shown[T any](p commands, list []T) []T {
	if len(list) > maxShownChanges {
		p.Errorf("showing %d of %d, -o json shows all\n", maxShownChanges, len(list))
		return list[:maxShownChanges]
	}
	return list
}
