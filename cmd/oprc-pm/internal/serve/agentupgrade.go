package serve

import (
	"context"
	"fmt"
	"sync"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/node"
)

func (p commands) agentUpgradeCommand() *cobra.Command {
	var o agentOptions
	return p.agentFlags(&o, &cobra.Command{
		Use:   "upgrade prove|watch WATCHER",
		Short: "Take a failed upgrade of an agent back; a pod beside the agent runs this",
		Long: `oprc-pm clusters upgrade runs this command beside an agent, with the agent's flags, in the
Deployment WATCHER. You never need to run it.

watch gives the agent its former image back, unless the control plane confirms the new one
within ten minutes. prove does the same, and opens a port once this program could connect.`,
		Example: `  oprc-pm agent upgrade watch oprc-pm-upgrade-x --cluster edge-1 --server https://pm.example.com --token-file token`,
		Args:    cli.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] != "prove" && args[0] != "watch" {
				return cli.Usagef("the first argument must be prove or watch, got %q", args[0])
			}
			cfg, err := p.agentConfig(o)
			if err == nil {
				watchUpgrade(cmd.Context(), cfg, args[1], args[0] == "prove")
			}
			return err
		},
	})
}

// watchUpgrade watches even without a proof, because the uplink may be down after a power cut.
func watchUpgrade(ctx context.Context, cfg agent.Config, watcher string, proves bool) {
	defer cfg.Kubernetes.Close()
	var watching sync.WaitGroup
	watching.Go(func() { cfg.Kubernetes.WatchUpgrade(ctx, watcher, cfg.Logger) })
	if proves && agent.WaitUntilConnectable(ctx, cfg) {
		if l, err := node.ListenTCP(ctx, fmt.Sprint(":", kube.CandidateReadyPort)); err == nil {
			agent.AnswerProbes(ctx, l)
		} else {
			cfg.Logger.Error("cannot open the port for the readiness probe", "err", err)
		}
	}
	watching.Wait()
}
