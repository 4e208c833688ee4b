package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchRestartCommand() *cobra.Command {
	return benchExperiment[bench.RestartOptions]{
		use:   "restart",
		short: "Measure how fast a node with many packages restarts, and a new node joins",
		long: `restart starts its own node, stores packages, and measures how long the node takes to be
ready and serve again in three cases: after a stop, after a kill, and after a power loss,
when it rebuilds its state from its log. Finally it starts a second node and measures how
long that node takes to catch up and become a voter.

It fails if a package is missing afterwards or the nodes differ.`,
		example: `  oprc-pm bench restart --out bench/results/restart.json
  oprc-pm bench restart --packages 10000 --turns 1 --no-join
  oprc-pm bench restart --smoke`,
		options: bench.DefaultRestartOptions(),
		smoke:   bench.SmokeRestartOptions(),
		flags: func(cmd *cobra.Command, o *bench.RestartOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Packages, "packages", o.Packages, "number of packages to store")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Turns, "turns", o.Turns, "how often to restart in each way")
			f.BoolVar(&o.NoJoin, "no-join", o.NoJoin, "skip the second node")
			f.DurationVar(&o.JoinLimit, "limit", o.JoinLimit, "how long to wait for the new node to become a voter")
		},
	}.command(p)
}
