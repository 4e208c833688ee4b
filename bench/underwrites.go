package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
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
	_, err := newTemplate("p", o.Bytes)
	if o.Share <= 0 || o.Share > 1 {
		err = errors.Join(err, fmt.Errorf("share of the puts is %g, must be more than 0 and at most 1", o.Share))
	}
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of clients that write", o.Writers, 1, 10_000),
		within("number of packages", o.Documents, max(1, o.Writers), 1_000_000),
		within("number of turns", o.Turns, 1, 1000), o.Reads.Validate(), err)
}

// readsPromise is the promised p99 of a get under puts, relative to a get alone.
const readsPromise = 3

// Run measures the latency of reads, alone and while packages are written at a fraction of the
// maximum rate. No read may miss a write that was acknowledged before it began.
func (o ReadsOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name:    "reads under writes, " + countText(o.Nodes, "node") + ", " + countText(o.Reads.Clients, "client"),
		Clients: o.Reads.Clients, Turns: o.Turns, WarmupSeconds: o.Reads.Warmup.Seconds(), TurnSeconds: o.Reads.Duration.Seconds(),
		Settings: map[string]string{
			"nodes": strconv.Itoa(o.Nodes), "documents": strconv.Itoa(o.Documents), "document_bytes": strconv.Itoa(o.Bytes),
			"writers": strconv.Itoa(o.Writers), "share": fmt.Sprint(o.Share),
		},
	}
	return h.perform(ctx, run, o.run)
}

func (o ReadsOptions) run(ctx context.Context, x *experiment) (err error) {
	local, err := x.host.startLocal(ctx, o.Nodes, x.dir)
	if err != nil {
		return err
	}
	defer closing(&err, local.Close)
	docs, err := newBulk(newPrefix(), o.Documents, o.Bytes)
	if err != nil {
		return err
	}
	addrs := local.Addrs()
	if err := docs.fill(ctx, &x.host, addrs, 0, o.Documents); err != nil {
		return err
	}
	recorders := func(names ...string) (made []*recorder) {
		for i, name := range names {
			w := docs.gets(o.Documents)
			if i%2 == 0 {
				w = docs.puts(o.Documents, o.Writers)
			}
			made = append(made, &recorder{subject: w.Subject(name, addrs, x.host.opTimeout(), local.Processes())})
		}
		return made
	}
	rs := recorders("put alone, as fast as can be", "get alone", "put under reads", "get under writes")
	fastest, alone, puts, under := rs[0], rs[1], rs[2], rs[3]
	closed := Load{Clients: o.Writers, Warmup: o.Reads.Warmup, Duration: o.Reads.Duration}
	most, err := x.turn(ctx, fastest, closed, 1, 1)
	if err != nil {
		return err
	}
	rate := closed
	rate.Rate = max(1/rate.Duration.Seconds(), o.Share*most.OpsPerSecond)
	var ratios, reached []float64
	for turn := range o.Turns {
		quiet, err := x.turn(ctx, alone, o.Reads, turn+1, o.Turns)
		if err != nil {
			return err
		}
		busy, written, err := x.together(ctx, under, o.Reads, puts, rate, turn+1, o.Turns)
		if err != nil {
			return err
		}
		ratios = append(ratios, over(busy.Latency.P99, quiet.Latency.P99))
		reached = append(reached, 100*written.OpsPerSecond/rate.Rate)
	}
	for _, r := range rs {
		x.run.Subjects = append(x.run.Subjects, r.report())
	}
	x.median(Figure{Name: "puts that were acknowledged, of those intended", Unit: "%", Note: fmt.Sprintf("intended: %.0f/s, %g of their maximum", rate.Rate, o.Share)}, reached)
	x.median(Figure{Name: "p99 of a get, under puts over alone", Unit: "×", Most: promised(readsPromise)}, ratios)
	return docs.verify(ctx, &x.host, addrs, o.Documents, 1)
}

// turn measures one subject once.
func (x *experiment) turn(ctx context.Context, r *recorder, l Load, turn, turns int) (Turn, error) {
	t, err := r.measure(ctx, l)
	if err != nil {
		return t, fmt.Errorf("%s: %w", r.subject.Name, err)
	}
	x.host.turnProgress(x.run.Name, turns)(r.subject.Name, turn, t)
	if err := t.check(0); err != nil {
		return t, fmt.Errorf("%s, turn %d: %w", r.subject.Name, turn, err)
	}
	return t, nil
}

// together measures two subjects at the same time, the second at a fixed rate. Their resource usage
// cannot be separated.
func (x *experiment) together(ctx context.Context, a *recorder, la Load, b *recorder, lb Load, turn, turns int) (ta, tb Turn, err error) {
	var errB error
	done := make(chan struct{})
	go func() {
		defer close(done)
		tb, errB = b.measure(ctx, lb)
	}()
	ta, err = a.measure(ctx, la)
	<-done
	if err := errors.Join(err, errB); err != nil {
		return ta, tb, err
	}
	progress := x.host.turnProgress(x.run.Name, turns)
	progress(a.subject.Name, turn, ta)
	progress(b.subject.Name, turn, tb)
	if err := ta.check(0); err != nil {
		return ta, tb, fmt.Errorf("%s, turn %d: %w", a.subject.Name, turn, err)
	}
	if err := tb.checkAtRate(); err != nil {
		return ta, tb, fmt.Errorf("%s, turn %d: %w", b.subject.Name, turn, err)
	}
	return ta, tb, nil
}
