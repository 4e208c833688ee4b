package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchMixedCommand() *cobra.Command {
	return benchExperiment[bench.MixedOptions]{
		use:   "mixed",
		short: "Measure reads, writes, watchers and rollouts together, compared with etcd",
		long: `mixed starts its own nodes and an etcd of the same size, and stores more packages in each
than fit in the CPU caches. Then it measures both in turns: each client mostly reads and
sometimes writes, while streams watch every change. Additional turns, for the control
plane only, also roll out deployments to simulated clusters.

It fails if a read misses a write that was acknowledged before the read began, if a
watcher does not get each change once and in order, or if the clusters do not run what
was deployed.`,
		example: `  oprc-pm bench mixed --out bench/results/mixed.json
  oprc-pm bench mixed --writes 50 --watchers 1000
  oprc-pm bench mixed --smoke`,
		options: bench.DefaultMixedOptions(),
		smoke:   bench.SmokeMixedOptions(),
		flags: func(cmd *cobra.Command, o *bench.MixedOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane, and members of etcd")
			f.IntVar(&o.Documents, "documents", o.Documents, "packages that are read and written")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Mix.Clients, "clients", o.Mix.Clients, "connections that read and write")
			f.IntVar(&o.WritePercent, "writes", o.WritePercent, "percentage of writes")
			f.IntVar(&o.Watchers, "watchers", o.Watchers, "streams that get every change")
			f.DurationVar(&o.Mix.Duration, "duration", o.Mix.Duration, "measured time of each turn")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns for each measurement")
			f.IntVar(&o.Rollouts.Clusters, "clusters", o.Rollouts.Clusters, "simulated clusters")
			f.IntVar(&o.Rollouts.Deployments, "deployments", o.Rollouts.Deployments, "deployments that are changed in turn")
			f.Float64Var(&o.RolloutRate, "rollouts", o.RolloutRate, "deployments changed per second")
		},
	}.command(p)
}
