package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// WatchOptions sets the number of watchers and the rate of changes.
type WatchOptions struct {
	// Nodes is the size of the control plane. The Watchers are spread over all nodes.
	Nodes, Watchers int
	// Puts is the load; its Rate is in changes per second.
	Puts Load
	// Turns is how often puts are measured without watchers and with them.
	Turns int
	// Documents is the number of documents to change, and Bytes the size of each.
	Documents, Bytes int
	// Limit is how long a watcher may take to receive the last change.
	Limit time.Duration
}

// DefaultWatchOptions returns options for a run of 45 seconds.
func DefaultWatchOptions() WatchOptions {
	return WatchOptions{
		Nodes: 3, Watchers: 1000, Turns: 3, Documents: 1000, Bytes: 2 << 10, Limit: 30 * time.Second,
		Puts: Load{Clients: 64, Warmup: 500 * time.Millisecond, Duration: 4 * time.Second, Rate: 1000},
	}
}

// SmokeWatchOptions returns options for a run of a few seconds.
func SmokeWatchOptions() WatchOptions {
	o := DefaultWatchOptions()
	o.Watchers, o.Turns, o.Documents = 30, 1, 100
	o.Puts.Clients, o.Puts.Rate, o.Puts.Warmup, o.Puts.Duration = 16, 100, 100*time.Millisecond, time.Second
	return o
}

// Validate implements Experiment.
func (o WatchOptions) Validate() error {
	_, err := newTemplate("p", o.Bytes)
	if o.Puts.Rate <= 0 {
		err = errors.Join(err, fmt.Errorf("rate is %g changes per second, must be positive", o.Puts.Rate))
	}
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of watchers", o.Watchers, 1, 100_000),
		within("number of turns", o.Turns, 1, 1000), within("number of packages", o.Documents, o.Puts.Clients, 1_000_000),
		longEnough("limit", o.Limit), o.Puts.Validate(), err)
}

// The promises for a thousand watchers and a thousand changes per second: the delay in
// milliseconds, and the loss of put throughput in percent.
const (
	watchDelayPromise = 100
	watchLossPromise  = 20
)

// Run measures how long changes take to reach many watchers, and how much the watchers slow down
// puts. It fails if a watcher gets a change twice, in a different order than the others, or not
// within the limit, or if it gets a change that was never made.
func (o WatchOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name:    fmt.Sprintf("watch, %s, %s, %g changes/s", countText(o.Nodes, "node"), countText(o.Watchers, "watcher"), o.Puts.Rate),
		Clients: o.Puts.Clients, Turns: o.Turns, WarmupSeconds: o.Puts.Warmup.Seconds(), TurnSeconds: o.Puts.Duration.Seconds(),
		Settings: map[string]string{
			"nodes": strconv.Itoa(o.Nodes), "watchers": strconv.Itoa(o.Watchers), "rate": fmt.Sprint(o.Puts.Rate),
			"documents": strconv.Itoa(o.Documents), "document_bytes": strconv.Itoa(o.Bytes),
		},
	}
	return h.perform(ctx, run, o.run)
}

func (o WatchOptions) run(ctx context.Context, x *experiment) (err error) {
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
	w := &watching{experiment: x, options: o, addrs: addrs, changes: newWatchChanges(docs, "GET "+watchPath, o.changes())}
	if err := w.probe(ctx); err != nil {
		return err
	}
	alone := &recorder{subject: w.changes.subject("puts without watchers", addrs, local.Processes(), x.host.opTimeout(), o.Puts.Clients)}
	watched := &recorder{subject: w.changes.subject("puts with "+countText(o.Watchers, "watcher"), addrs, local.Processes(), x.host.opTimeout(), o.Puts.Clients)}
	for turn := range o.Turns {
		for _, r := range []*recorder{alone, watched} {
			if err := w.turn(ctx, r, turn, r == watched); err != nil {
				return fmt.Errorf("%s, turn %d: %w", r.subject.Name, turn+1, err)
			}
		}
	}
	if err := docs.verify(ctx, &x.host, addrs, o.Documents, 1); err != nil {
		return err
	}
	w.report(alone.report(), watched.report())
	return nil
}

// changes returns the maximum number of changes. Each turn is measured twice, and one extra change
// shows what an event looks like.
func (o WatchOptions) changes() int {
	return 2 + 2*o.Turns*(1+int(o.Puts.Rate*(o.Puts.Warmup+o.Puts.Duration).Seconds()))
}

// watching is one call of Run.
type watching struct {
	*experiment
	options WatchOptions
	addrs   []string
	changes *watchChanges
	// sent and acked hold the delays of all turns. p99 holds the 99th percentile of each turn, in
	// milliseconds.
	sent, acked Histogram
	p99         []float64
	// cut counts the streams that the server closed, and lost those of them that could not be
	// resumed.
	cut, lost int
	events    uint64
}

// turn measures puts, with watchers or without.
func (w *watching) turn(ctx context.Context, r *recorder, turn int, watched bool) (err error) {
	var set *watcherSet
	if watched {
		if set, err = w.watch(ctx, w.options.Watchers); err != nil {
			return err
		}
		defer closing(&err, set.close)
	}
	t, err := r.measure(ctx, w.options.Puts)
	if err != nil {
		return err
	}
	w.host.turnProgress(w.run.Name, w.options.Turns)(r.subject.Name, turn+1, t)
	if err := t.checkAtRate(); err != nil || set == nil {
		return err
	}
	return w.collect(ctx, set)
}

// watch opens streams that get every change from now on.
func (w *watching) watch(ctx context.Context, watchers int) (*watcherSet, error) {
	// A node that is behind would deliver old changes.
	if err := awaitApplied(ctx, w.addrs, w.changes.docs.path(0), w.host.opTimeout()); err != nil {
		return nil, err
	}
	return openWatchers(ctx, w.changes, watchers, w.options.Limit, followHTTP(w.addrs))
}

// probe learns from one change what an event looks like.
func (w *watching) probe(ctx context.Context) (err error) {
	set, err := w.watch(ctx, 1)
	if err != nil {
		return err
	}
	defer closing(&err, set.close)
	s := w.changes.subject("probe", w.addrs, nil, w.host.opTimeout(), w.options.Puts.Clients).Open(0)
	defer s.Close()
	if err := s.Do(ctx, time.Now()); err != nil {
		return err
	}
	return set.await(ctx, w.options.Limit)
}

// collect waits until every watcher has every change, and adds up what they saw.
func (w *watching) collect(ctx context.Context, set *watcherSet) error {
	sent, acked, err := set.finish(ctx, w.options.Limit)
	if err != nil {
		return err
	}
	w.sent.Merge(sent)
	w.acked.Merge(acked)
	w.events += sent.Count()
	w.p99 = append(w.p99, milliseconds(sent.Quantile(0.99)))
	w.cut += int(set.cut.Load())
	w.lost += int(set.lost.Load())
	return nil
}

// report computes figures from the turns.
func (w *watching) report(alone, watched SubjectReport) {
	w.run.Subjects = append(w.run.Subjects, alone, watched)
	w.median(Figure{
		Name: "p99 delay of a change", Unit: "ms", Most: promised(watchDelayPromise),
		Note: "from when the put was sent, its commit included, until a watcher has it",
	}, w.p99)
	for _, f := range []struct {
		name  string
		value time.Duration
	}{
		{"median delay of a change", w.sent.Quantile(0.5)}, {"longest delay of a change", w.sent.Max()},
		{"p99 delay after the acknowledgement", w.acked.Quantile(0.99)},
	} {
		w.figure(Figure{Name: f.name, Value: milliseconds(f.value), Unit: "ms"})
	}
	w.figure(Figure{Name: "changes received", Value: float64(w.events), Unit: "events"})
	w.figure(Figure{
		Name: "watchers that lost changes", Value: float64(w.lost), Unit: "watchers", Most: promised(0),
		Note: fmt.Sprintf("%s ended by the server, and resumed; every other watcher got every change exactly once, in one order", countText(w.cut, "stream")),
	})
	var losses []float64
	for i := range alone.Turns {
		losses = append(losses, 100*(1-over(watched.Turns[i].OpsPerSecond, alone.Turns[i].OpsPerSecond)))
	}
	w.median(Figure{
		Name: "puts lost to watchers", Unit: "%", Most: promised(watchLossPromise),
		Note: "of those acknowledged per second at the same intended rate without watchers",
	}, losses)
}
