package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchWatchCommand() *cobra.Command {
	return benchExperiment[bench.WatchOptions]{
		use:   "watch",
		short: "Measure how long changes take to reach many watchers",
		long: `watch starts its own nodes, opens many change streams spread over the nodes, and changes
packages at a fixed rate. The delay of a change is the time from sending it until a
watcher receives it. Puts are measured in turns, with and without watchers.

It fails if a watcher receives a change twice, receives changes in a different order
than the others, receives a change that never happened, or waits longer than --limit.`,
		example: `  oprc-pm bench watch --out bench/results/watch.json
  oprc-pm bench watch --nodes 1 --watchers 100 --rate 5000
  oprc-pm bench watch --smoke`,
		options: bench.DefaultWatchOptions(),
		smoke:   bench.SmokeWatchOptions(),
		flags: func(cmd *cobra.Command, o *bench.WatchOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Watchers, "watchers", o.Watchers, "streams that are open at a time (a node serves 1024 by default, server.max_watchers)")
			f.Float64Var(&o.Puts.Rate, "rate", o.Puts.Rate, "changes per second")
			f.IntVar(&o.Puts.Clients, "clients", o.Puts.Clients, "connections that make the changes")
			f.DurationVar(&o.Puts.Duration, "duration", o.Puts.Duration, "measured time of each turn")
			f.DurationVar(&o.Puts.Warmup, "warmup", o.Puts.Warmup, "time before each turn in which puts are not measured")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns with and without watchers")
			f.IntVar(&o.Documents, "documents", o.Documents, "packages that are changed")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.DurationVar(&o.Limit, "limit", o.Limit, "how long a watcher may wait for the last change")
		},
	}.command(p)
}
