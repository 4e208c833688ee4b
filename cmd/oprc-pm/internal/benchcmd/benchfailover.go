package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchFailoverCommand() *cobra.Command {
	return benchExperiment[bench.FailoverOptions]{
		use:   "failover",
		short: "Measure how long writes pause when the leader is lost",
		long: `failover starts its own nodes, and clients that write continuously. If a client gets no
response, it sends the same write to the next node with the same Idempotency-Key. The
leader is repeatedly killed (SIGKILL) or stopped gracefully (SIGTERM), and restarted.
The gap is the longest time without an acknowledged write.

It fails unless, at the end, every node has applied every acknowledged write exactly
once.`,
		example: `  oprc-pm bench failover --out bench/results/failover.json
  oprc-pm bench failover --kills 20 --stops 0 --clients 256
  oprc-pm bench failover --smoke`,
		options: bench.DefaultFailoverOptions(),
		smoke:   bench.SmokeFailoverOptions(),
		flags: func(cmd *cobra.Command, o *bench.FailoverOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Kills, "kills", o.Kills, "how often to kill the leader")
			f.IntVar(&o.Stops, "stops", o.Stops, "how often to stop the leader gracefully")
			f.IntVar(&o.Clients, "clients", o.Clients, "clients that write")
			f.IntVar(&o.Documents, "documents", o.Documents, "packages that each client writes in turn")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.DurationVar(&o.Calm, "calm", o.Calm, "pause before each step")
			f.DurationVar(&o.Limit, "limit", o.Limit, "timeout for a write, and for a node to start")
		},
	}.command(p)
}
