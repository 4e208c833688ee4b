package operate

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
)

func (p commands) cordonCommand() *cobra.Command {
	return p.clusterActionCommand(client.ActionCordon, &cobra.Command{
		Use:   "cordon CLUSTER...",
		Short: "Stop placing new units in clusters",
		Long: `Mark clusters so that no new units are placed in them. Existing units stay and are still
updated. A cordon also works for clusters from the nodes' settings, and survives
restarts. Use uncordon to lift it.`,
		Example: `  oprc-pm cordon edge-1 edge-2`,
	}, nil)
}

func (p commands) uncordonCommand() *cobra.Command {
	return p.clusterActionCommand(client.ActionUncordon, &cobra.Command{
		Use:   "uncordon CLUSTER...",
		Short: "Use clusters again after cordon or drain",
		Long: `Lift a cordon or a drain. Deployments that name the cluster move back to it. Other
deployments stay where they were moved to.`,
		Example: `  oprc-pm uncordon edge-1`,
	}, nil)
}

func (p commands) drainCommand() *cobra.Command {
	var wait time.Duration
	cmd := p.clusterActionCommand(client.ActionDrain, &cobra.Command{
		Use:   "drain CLUSTER...",
		Short: "Move deployments out of clusters",
		Long: `Cordon clusters and move their deployments to other clusters. The new unit runs
before the old one is removed. A deployment may move outside its target_envs, and
returns after uncordon. A deployment that fits nowhere else stays, and says why.

Objects in memory follow if the clusters' routers are linked; until they have, the old
unit stays. A volume does not move: such a deployment waits for you, and describe
deployment shows how to carry its objects over.

With --wait the command shows its progress. It exits with 0 when no unit is left,
and with 5 when the remaining units can't move or the time is up.`,
		Example: `  oprc-pm drain edge-1 --wait=10m
  oprc-pm drain edge-1 edge-2`,
	}, &wait)
	cli.WaitFlag(cmd, &wait, "wait up to this long until no unit is left in the clusters")
	return cmd
}

// clusterActionCommand fills in a command that applies the same action to each cluster.
func (p commands) clusterActionCommand(action string, cmd *cobra.Command, wait *time.Duration) *cobra.Command {
	cmd.Args = cli.UsageArgs(cobra.MinimumNArgs(1))
	cmd.ValidArgsFunction = show.CompleteNames(p.Env, client.Clusters)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return p.WithClient(func(c *client.Client) error { return p.actOnClusters(cmd.Context(), c, action, args, wait) })
	}
	return p.ClientFlags(cmd)
}

func (p commands) actOnClusters(ctx context.Context, c *client.Client, action string, names []string, wait *time.Duration) error {
	var since uint64
	writes := p.NewClusterWrites()
	defer writes.End()
	for _, name := range names {
		result, err := c.ActOnCluster(ctx, name, action, client.WriteOptions{})
		if err != nil {
			return fmt.Errorf("%s cluster/%s: %w", action, name, err)
		}
		writes.Print(name, result)
		since = max(since, result.Index)
	}
	writes.End() // before the wait
	if wait == nil || *wait == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, *wait, progress.ErrWaitOver)
	defer cancel()
	for _, name := range names {
		if err := progress.WaitDrained(ctx, p.Env, c, name, since, *wait); err != nil {
			return err
		}
	}
	return nil
}
