package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
)

func (p commands) benchScaleCommand() *cobra.Command {
	return benchExperiment[bench.ScaleOptions]{
		use:   "scale",
		short: "Compare the performance with many packages and with few",
		long: `scale starts two independent nodes: one with few packages and one with many. It measures
list pages (with and without a filter) and puts on both, in turns. It fails if a page is
wrong or a package is missing.`,
		example: `  oprc-pm bench scale --out bench/results/scale.json
  oprc-pm bench scale --large 100000 --huge 0
  oprc-pm bench scale --smoke`,
		options: bench.DefaultScaleOptions(),
		smoke:   bench.SmokeScaleOptions(),
		flags: func(cmd *cobra.Command, o *bench.ScaleOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Small, "small", o.Small, "packages on the small node")
			f.IntVar(&o.Large, "large", o.Large, "packages on the large node while lists are measured; 0 skips the lists")
			f.IntVar(&o.Huge, "huge", o.Huge, "packages on the large node while puts are measured; 0 skips the puts")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Page, "page", o.Page, "packages per page")
			f.IntVar(&o.Lists.Clients, "list-clients", o.Lists.Clients, "connections that read pages")
			f.IntVar(&o.Puts.Clients, "clients", o.Puts.Clients, "connections that write")
			f.DurationVar(&o.Lists.Duration, "list-duration", o.Lists.Duration, "measured time of each turn of reading")
			f.DurationVar(&o.Puts.Duration, "duration", o.Puts.Duration, "measured time of each turn of writing")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns for each measurement")
		},
	}.command(p)
}

func (p commands) benchReadsCommand() *cobra.Command {
	return benchExperiment[bench.ReadsOptions]{
		use:   "reads",
		short: "Measure the latency of reads while packages are written",
		long: `reads starts its own nodes and finds their maximum rate of puts. Then it measures reads
in turns: alone, and while packages are written at a fraction of that rate. It fails if
a read misses a write that was acknowledged before the read began.`,
		example: `  oprc-pm bench reads
  oprc-pm bench reads --nodes 1 --share 0.8
  oprc-pm bench reads --smoke`,
		options: bench.DefaultReadsOptions(),
		smoke:   bench.SmokeReadsOptions(),
		flags: func(cmd *cobra.Command, o *bench.ReadsOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Documents, "documents", o.Documents, "packages that are read and written")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Reads.Clients, "clients", o.Reads.Clients, "connections that read")
			f.IntVar(&o.Writers, "writers", o.Writers, "connections that write")
			f.Float64Var(&o.Share, "share", o.Share, "rate of puts, as a fraction of the maximum")
			f.DurationVar(&o.Reads.Duration, "duration", o.Reads.Duration, "measured time of each turn")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns for each measurement")
		},
	}.command(p)
}

func (p commands) benchTokensCommand() *cobra.Command {
	return benchExperiment[bench.TokensOptions]{
		use:   "tokens",
		short: "Measure how much token authentication slows down reads",
		long: `tokens starts two control planes, one without authentication and one that requires a
token, and measures linearizable reads on both in turns.`,
		example: `  oprc-pm bench tokens
  oprc-pm bench tokens --nodes 1 --turns 9
  oprc-pm bench tokens --smoke`,
		options: bench.DefaultTokensOptions(),
		smoke:   bench.SmokeTokensOptions(),
		flags: func(cmd *cobra.Command, o *bench.TokensOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of each control plane")
			f.IntVar(&o.Documents, "documents", o.Documents, "packages that are read")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Reads.Clients, "clients", o.Reads.Clients, "connections that read")
			f.DurationVar(&o.Reads.Duration, "duration", o.Reads.Duration, "measured time of each turn")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns for each measurement")
		},
	}.command(p)
}

func (p commands) benchSnapshotCommand() *cobra.Command {
	return benchExperiment[bench.SnapshotOptions]{
		use:   "snapshot",
		short: "Measure how much backups slow down puts",
		long: `snapshot starts its own nodes, stores packages, and measures puts in turns: alone, and
while the leader is backed up continuously. It fails unless every backup is intact and
contains every package and every write that was acknowledged before it.`,
		example: `  oprc-pm bench snapshot
  oprc-pm bench snapshot --nodes 1 --packages 100000
  oprc-pm bench snapshot --smoke`,
		options: bench.DefaultSnapshotOptions(),
		smoke:   bench.SmokeSnapshotOptions(),
		flags: func(cmd *cobra.Command, o *bench.SnapshotOptions) {
			f := cmd.Flags()
			f.IntVar(&o.Nodes, "nodes", o.Nodes, "nodes of the control plane")
			f.IntVar(&o.Packages, "packages", o.Packages, "number of packages to store")
			f.IntVar(&o.Bytes, "size", o.Bytes, "size of a package in bytes")
			f.IntVar(&o.Puts.Clients, "clients", o.Puts.Clients, "connections that write")
			f.DurationVar(&o.Puts.Duration, "duration", o.Puts.Duration, "measured time of each turn")
			f.IntVar(&o.Turns, "turns", o.Turns, "number of turns for each measurement")
		},
	}.command(p)
}
