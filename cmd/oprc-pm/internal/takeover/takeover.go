package takeover

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/storage/etcd"
)

func (p commands) takeoverCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "takeover",
		Short: "Take over from the platform's legacy package manager on etcd",
		Long: `Take over from the platform's legacy package manager on etcd. Nodes do this automatically
when you start them with its settings. Its units keep running, and you can switch back
until you finish the takeover. These commands preview the takeover and finish it.`,
		Example: `  oprc-pm takeover plan
  oprc-pm takeover plan --back
  oprc-pm takeover finish`,
	})
	cmd.AddCommand(p.takeoverPlanCommand(), p.takeoverCopyCommand(), p.takeoverClaimCommand(), p.takeoverEndCommand(), p.takeoverFinishCommand())
	return cmd
}

func (p commands) takeoverPlanCommand() *cobra.Command {
	var file, output string
	var back bool
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Show what will happen to each unit when the nodes start, and change nothing",
		Long: `Read etcd and query the clusters, as nodes with the same settings would, and show what
will happen to each unit when the nodes start. Nothing is written.

  kept             it keeps running unchanged
  missing          its cluster does not have it: a new unit is created
  new              no unit is known in that cluster: one is created
  silent           its cluster is unreachable: it stays unchanged
  not configured   its cluster is not in the settings: it stays unchanged
  held             its deployment does not want it there: it stays until you delete
                   the deployment or run takeover end
  left             a cluster has it, but its deployment is unknown: it is never touched
  deleted          the legacy package manager deleted its deployment: it is deleted
  refused          a document breaks a rule: correct it with the legacy package manager;
                   its units keep running until then

--back shows whether you can switch back to the legacy package manager, and which units are
being replaced right now. They are listed as moving. Wait until none is moving. Otherwise
the legacy package manager forgets either the old unit or its replacement.

Settings are read as in oprc-pm server: from the file and the environment (STORAGE_TYPE,
ETCD_ENDPOINTS, OPRC_CRM_... and so on). The command exits with 0 if everything stays as
it is, and with 4 if you need to decide something.`,
		Example: `  oprc-pm takeover plan
  oprc-pm takeover plan --config /etc/oprc-pm.yaml -o json
  oprc-pm takeover plan --back`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.takeoverPlan(cmd, file, output, back) },
	}
	cmd.Flags().StringVar(&file, "config", "", "`FILE` with the nodes' settings")
	cmd.Flags().BoolVar(&back, "back", false, "show whether you can switch back to the legacy package manager")
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) takeoverFinishCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "finish",
		Short: "Finish the takeover and give up switching back",
		Long: `Declare that you won't switch back to the legacy package manager. The nodes then stop
maintaining the ids that it uses to find its units, and remove them from etcd. Never start
it afterwards: it would delete deployments and leave their units running.

Settings are read as in oprc-pm server.`,
		Example: `  oprc-pm takeover finish
  oprc-pm takeover finish --config /etc/oprc-pm.yaml`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, ec, err := p.takeoverConfig(file)
			if err != nil {
				return err
			}
			if err := etcd.FinishTrial(cmd.Context(), ec); err != nil {
				return fmt.Errorf("takeover finish: %w", err)
			}
			p.Printf("the takeover is finished\n")
			return nil
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "`FILE` with the nodes' settings")
	return cmd
}

// takeoverConfig reads the nodes' settings, which must use etcd storage.
func (p commands) takeoverConfig(file string) (config.Config, etcd.Config, error) {
	cfg, err := p.ServerConfig(file)
	if err != nil {
		return cfg, etcd.Config{}, err
	}
	if cfg.Storage.Type != config.StorageEtcd {
		return cfg, etcd.Config{}, cli.ExitWith(cli.ExitConflict, fmt.Errorf(
			"the settings say storage.type %s: only what is in etcd can be taken over (STORAGE_TYPE=etcd); what the legacy package manager holds in memory is lost when it stops", cfg.Storage.Type))
	}
	ec, err := node.EtcdConfig(cfg, "", cli.Version(), slog.New(slog.DiscardHandler))
	return cfg, ec, err
}

func (p commands) takeoverPlan(cmd *cobra.Command, file, output string, back bool) error {
	report, _, err := p.surveyUnits(cmd.Context(), "plan", file, back)
	if err != nil {
		return err
	}
	err = p.PrintReport(output, report, func() { p.printTakeover(report) })
	return cmp.Or(err, cli.ExitIf(report.Decide, cli.ExitConflict))
}

// surveyUnits reads the settings in a file, and returns what would happen to each unit, and how to reach etcd. verb is the
// subcommand that asks. With back it plans the way back, which asks no cluster.
func (p commands) surveyUnits(ctx context.Context, verb, file string, back bool) (report takeoverReport, _ etcd.Config, _ error) {
	cfg, ec, err := p.takeoverConfig(file)
	if err != nil {
		return report, ec, err
	}
	survey, err := etcd.Look(ctx, ec, etcd.Deps{Machine: fsm.NewMachine()})
	if err != nil {
		return report, ec, fmt.Errorf("takeover %s: %w", verb, err)
	}
	report = newTakeoverReport(survey)
	if back {
		report.planBack(survey)
		return report, ec, nil
	}
	cc, err := node.CRMConfig(cfg)
	if err != nil {
		return report, ec, err
	}
	clusters, err := askClusters(ctx, cc, node.ControlConfig(cfg, nil).ClustersWithoutProtocol)
	if err != nil {
		return report, ec, err
	}
	report.planForth(survey, clusters)
	return report, ec, nil
}

func (p commands) printTakeover(r takeoverReport) {
	p.Printf("etcd %s, prefix %s: answers\n", strings.Join(r.Endpoints, ","), r.Prefix)
	for _, c := range r.Clusters {
		p.Printf("cluster %s, %s: %s\n", c.Name, c.URL, c.Answer)
	}
	if len(r.Units) > 0 {
		t := cli.Table{Header: []string{"DEPLOYMENT", "CLUSTER", "UNIT", "WHAT", "WHY"}}
		for _, u := range r.Units {
			t.Rows = append(t.Rows, []string{u.Deployment, u.Cluster, u.Unit, u.What, u.Why})
		}
		p.Printf("\n")
		t.Write(p.Out)
	}
	p.Printf("\n")
	for _, refused := range r.Refused {
		p.Printf("refused: %s: %s\n", refused.Key, refused.Reason)
	}
	for _, problem := range r.Problems {
		p.Printf("problem: %s\n", problem)
	}
	if r.Decide {
		p.Printf("there is something to decide; nothing was changed\n")
	} else {
		p.Printf("all stays as it is; nothing was changed\n")
	}
}
