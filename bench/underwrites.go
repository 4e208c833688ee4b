package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ReadsOptions sets what is read, and under which write load.
type ReadsOptions struct {
	Nodes int
	// Documents is the number of documents to read and write, and Bytes the size of each.
	Documents, Bytes int
	// Reads is the closed loop of reads; Writers are the clients of the puts.
	Reads   Load
	Writers int
	// Share is the rate of the puts as a fraction of their maximum.
	Share float64
	Turns int
	// Etcd gives an etcd the same loads afterwards.
	Etcd bool
}

// DefaultReadsOptions returns options for a run of half a minute.
func DefaultReadsOptions() ReadsOptions {
	return ReadsOptions{
		Nodes: 3, Documents: 1000, Bytes: 2 << 10, Writers: 64, Share: 0.5, Turns: 3,
		Reads: Load{Clients: 64, Warmup: 500 * time.Millisecond, Duration: 3 * time.Second},
	}
}

// SmokeReadsOptions returns options for a run of a few seconds.
func SmokeReadsOptions() ReadsOptions {
	o := DefaultReadsOptions()
	o.Documents, o.Writers, o.Turns = 50, 8, 1
	o.Reads = Load{Clients: 8, Warmup: 20 * time.Millisecond, Duration: 200 * time.Millisecond}
	return o
}

// Validate implements Experiment.
func (o ReadsOptions) Validate() error {
	err := validSize(o.Bytes)
	if o.Share <= 0 || o.Share > 1 {
		err = errors.Join(err, fmt.Errorf("share of the puts is %g, must be more than 0 and at most 1", o.Share))
	}
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of clients that write", o.Writers, 1, 10_000),
		CheckRange("number of packages", o.Documents, max(1, o.Writers), 1_000_000),
		CheckRange("number of turns", o.Turns, 1, 1000), o.Reads.Validate(), err)
}

// ReadsGoal is the promised p99 of a get under puts, relative to a get alone.
const ReadsGoal = 3

// Describe implements Experiment.
func (o ReadsOptions) Describe() Run {
	return newRun("reads under writes, "+CountText(o.Nodes, "node")+", "+CountText(o.Reads.Clients, "client"), o.Reads, o.Turns,
		SettingsOf(map[string]any{"nodes": o.Nodes, "documents": o.Documents, "document_bytes": o.Bytes, "writers": o.Writers, "share": o.Share}))
}

// Measure records the latency of reads, alone and while packages are written at a fraction of the
// maximum rate. No read may miss a write that was acknowledged before it began.
func (o ReadsOptions) Measure(ctx context.Context, x *Trial) error {
	p, err := x.startFilled(ctx, o.Nodes, o.Documents, o.Bytes)
	if err != nil {
		return err
	}
	if err := errors.Join(o.compare(ctx, x, p, ""), p.verifyAll(ctx)); err != nil || !o.Etcd {
		return err
	}
	etcd, err := x.startEtcdFilled(ctx, o.Nodes, o.Documents, o.Bytes, mostChanges(o.Reads, 1+o.Turns))
	if err != nil {
		return err
	}
	return errors.Join(o.compare(ctx, x, etcd, OfEtcd), etcd.docs.verify(ctx))
}

// readWriter is a plane or an etcdPlane.
type readWriter interface {
	gets(name string) *Subject
	puts(name string, clients int) *Subject
}

// compare measures the reads of p, alone and under puts. The names of subjects and figures end in of.
func (o ReadsOptions) compare(ctx context.Context, x *Trial, p readWriter, of string) error {
	writes := Load{Clients: o.Writers, Warmup: o.Reads.Warmup, Duration: o.Reads.Duration}
	fastest := x.record(p.puts("put alone, as fast as can be"+of, o.Writers), writes)
	fastest.progress = x.Host.TurnProgress(x.Run.Name, 1)
	if err := fastest.turn(ctx); err != nil {
		return err
	}
	// Two puts per turn are the minimum at which one is sure to be due after the warm-up.
	writes.Rate = max(2/writes.Duration.Seconds(), o.Share*fastest.rates()[0])
	alone := x.record(p.gets("get alone"+of), o.Reads)
	puts := x.record(p.puts("put under reads"+of, o.Writers), writes)
	under := x.record(p.gets("get under writes"+of), o.Reads)
	// The puts take their turn at the same time, so the resource usage of the two cannot be separated.
	under.during = func(ctx context.Context, turn func() error) error {
		if err := Alongside(ctx, func(context.Context) error { return puts.measure(ctx) }, turn); err != nil {
			return err
		}
		if err := puts.accept(); err != nil {
			return fmt.Errorf("%s: %w", puts.subject.Name, err)
		}
		return nil
	}
	if err := takeTurns(ctx, o.Turns, alone, under); err != nil {
		return err
	}
	x.AddMedian(Figure{
		Name: "puts that were acknowledged, of those intended" + of, Unit: "%", Note: fmt.Sprintf("intended: %.0f/s, %g of their maximum", writes.Rate, o.Share),
	}, puts.each(func(t Turn) float64 { return 100 * t.OpsPerSecond / writes.Rate }))
	p99 := func(t Turn) float64 { return t.Latency.P99 }
	ratio := Figure{Name: "p99 of a get, under puts over alone" + of, Unit: "×"}
	if of == "" {
		ratio.Most = Bound(ReadsGoal)
	}
	x.AddMedian(ratio, Ratios(under.each(p99), alone.each(p99)))
	x.AddMedian(Figure{Name: "p99 of a get under puts" + of, Unit: "µs"}, under.each(p99))
	return nil
}
