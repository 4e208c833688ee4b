package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchDeployCommand() *cobra.Command {
	return benchExperiment[bench.DeployOptions]{
		use:   "deploy",
		short: "Measure how fast deployments start in simulated clusters",
		long: `deploy starts simulated clusters, registers them, creates deployments and measures how long
it takes until all are running. It is the first part of orchestrate. It fails if the units
in the clusters differ from the recorded units.

By default it starts its own nodes. With --server it measures yours, which must have no
clusters and no deployments yet, and it removes what it has stored at the end. The nodes
must be able to reach this machine, where the simulated clusters listen on a free port
without authentication. A token needs the role operator.`,
		example: `  oprc-pm bench deploy
  oprc-pm bench deploy --nodes 3 --clusters 20 --deployments 1000
  oprc-pm bench deploy --server http://10.0.0.1:8080,http://10.0.0.2:8080,http://10.0.0.3:8080
  oprc-pm bench deploy --smoke`,
		options: bench.DefaultDeployOptions(),
		smoke:   bench.SmokeDeployOptions(),
		flags: func(cmd *cobra.Command, o *bench.DeployOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes to start")
			f.StringSliceVar(&o.Servers, "server", nil, "`URL` of each node of a running control plane to measure instead")
			f.StringVar(&p.TokenFile, "token-file", "", "`FILE` with the token to send to those nodes (OPRC_TOKEN, OPRC_TOKEN_FILE)")
			cmd.MarkFlagsMutuallyExclusive("nodes", "server")
			f.IntVar(&o.Clusters, "clusters", o.Clusters, "simulated clusters")
			f.IntVar(&o.Deployments, "deployments", o.Deployments, "deployments")
			f.IntVar(&o.UnitsEach, "units-each", o.UnitsEach, "clusters in which each deployment runs")
			f.DurationVar(&o.TimeToRunning, "time-to-running", o.TimeToRunning, "time that a cluster needs to start a unit")
			f.DurationVar(&o.Limit, "limit", o.Limit, "how long to wait for convergence before failing")
		},
	}.command(p)
}
