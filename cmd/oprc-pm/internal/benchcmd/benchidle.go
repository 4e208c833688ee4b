package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchIdleCommand() *cobra.Command {
	return benchExperiment[bench.IdleOptions]{
		use:   "idle",
		short: "Measure the resource use of idle nodes",
		long: `idle starts its own nodes, leaves them idle, and measures the CPU time and memory of
each. It fails if anything is written through Raft in that time.`,
		example: `  oprc-pm bench idle --quiet 1m
  oprc-pm bench idle --nodes 1
  oprc-pm bench idle --smoke`,
		options: bench.DefaultIdleOptions(),
		smoke:   bench.SmokeIdleOptions(),
		flags: func(cmd *cobra.Command, o *bench.IdleOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.DurationVar(&o.Settle, "settle", o.Settle, "how long to wait before measuring")
			f.DurationVar(&o.Quiet, "quiet", o.Quiet, "how long to measure")
		},
	}.command(p)
}

func (p commands) benchMemoryCommand() *cobra.Command {
	return benchExperiment[bench.MemoryOptions]{
		use:   "memory",
		short: "Measure the memory of nodes that hold many packages",
		long: `memory starts its own nodes, stores packages, reads them at random, and then leaves the
nodes idle. After each step it measures the memory of the largest node, with and without
memory-mapped files. It fails if a package is missing.`,
		example: `  oprc-pm bench memory --out bench/results/memory.json
  oprc-pm bench memory --nodes 3 --packages 10000
  oprc-pm bench memory --smoke`,
		options: bench.DefaultMemoryOptions(),
		smoke:   bench.SmokeMemoryOptions(),
		flags: func(cmd *cobra.Command, o *bench.MemoryOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Packages, "packages", o.Packages, "number of packages to store")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Reads.Clients, "clients", o.Reads.Clients, "connections that read")
			f.DurationVar(&o.Reads.Duration, "duration", o.Reads.Duration, "how long to read")
			f.DurationVar(&o.Rest, "rest", o.Rest, "how long to leave the nodes idle at the end")
		},
	}.command(p)
}

func (p commands) benchBinaryCommand() *cobra.Command {
	return benchExperiment[bench.BinaryOptions]{
		use:     "binary",
		short:   "Report the size of this binary and whether it is statically linked",
		example: `  oprc-pm bench binary`,
	}.command(p)
}
