package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchDeployCommand() *cobra.Command {
	return benchExperiment[bench.DeployOptions]{
		use:   "deploy",
		short: "Measure how fast deployments start in simulated clusters",
		long: `deploy starts its own nodes and simulated clusters, registers the clusters, creates
deployments and measures how long it takes until all are running. It is the first part
of orchestrate.

It fails if the units in the clusters differ from the recorded units.`,
		example: `  oprc-pm bench deploy
  oprc-pm bench deploy --nodes 3 --clusters 20 --deployments 1000
  oprc-pm bench deploy --smoke`,
		options: bench.DefaultDeployOptions(),
		smoke:   bench.SmokeDeployOptions(),
		flags: func(cmd *cobra.Command, o *bench.DeployOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Clusters, "clusters", o.Clusters, "simulated clusters")
			f.IntVar(&o.Deployments, "deployments", o.Deployments, "deployments")
			f.IntVar(&o.UnitsEach, "units-each", o.UnitsEach, "clusters in which each deployment runs")
			f.DurationVar(&o.TimeToRunning, "time-to-running", o.TimeToRunning, "time that a cluster needs to start a unit")
			f.DurationVar(&o.Limit, "limit", o.Limit, "how long to wait for convergence before failing")
		},
	}.command(p)
}
