package bench

import (
	"context"
	"errors"
	"fmt"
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
	// Etcd gives an etcd the same turns.
	Etcd bool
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
	err := validSize(o.Bytes)
	if o.Puts.Rate <= 0 {
		err = errors.Join(err, fmt.Errorf("rate is %g changes per second, must be positive", o.Puts.Rate))
	}
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of watchers", o.Watchers, 1, 100_000),
		CheckRange("number of turns", o.Turns, 1, 1000), CheckRange("number of packages", o.Documents, o.Puts.Clients, 1_000_000),
		longEnough("limit", o.Limit), o.Puts.Validate(), err)
}

// Describe implements Experiment.
func (o WatchOptions) Describe() Run {
	name := fmt.Sprintf("watch, %s, %s, %g changes/s", CountText(o.Nodes, "node"), CountText(o.Watchers, "watcher"), o.Puts.Rate)
	return newRun(name, o.Puts, o.Turns,
		SettingsOf(map[string]any{"nodes": o.Nodes, "watchers": o.Watchers, "rate": o.Puts.Rate, "documents": o.Documents, "document_bytes": o.Bytes}))
}

// Measure finds out how long changes take to reach many watchers, and how much the watchers slow
// down puts. It fails if a watcher gets a change twice, in a different order than the others, or
// not within the limit, or if it gets a change that was never made.
func (o WatchOptions) Measure(ctx context.Context, x *Trial) error {
	p, err := x.startFilled(ctx, o.Nodes, o.Documents, o.Bytes)
	if err != nil {
		return err
	}
	changes := newWatchChanges(p.docs, "GET "+watchPath, o.changes())
	// One watcher learns from one change what an event looks like.
	err = p.watch(changes, 1, o.Limit).during(ctx, func() error {
		s := changes.subject("probe", p, o.Puts.Clients).Open(0)
		defer s.Close()
		return s.Do(ctx, time.Now())
	})
	if err != nil {
		return err
	}
	alone := x.record(changes.subject("puts without watchers", p, o.Puts.Clients), o.Puts)
	watched := x.record(changes.subject("puts with "+CountText(o.Watchers, "watcher"), p, o.Puts.Clients), o.Puts)
	w := p.watch(changes, o.Watchers, o.Limit)
	watched.during = w.during
	if o.Etcd {
		err = o.besideEtcd(ctx, x, alone, watched, w)
	} else {
		err = takeTurns(ctx, o.Turns, alone, watched)
	}
	if err != nil {
		return err
	}
	if err := p.verifyAll(ctx); err != nil {
		return err
	}
	x.AddMedian(Figure{
		Name: "p99 delay of a change", Unit: "ms",
		Note: "from when the put was sent, its commit included, until a watcher has it",
	}, w.delays)
	x.AddFigure(Figure{Name: "median delay of a change", Value: milliseconds(w.sent.Quantile(0.5)), Unit: "ms"})
	x.AddFigure(Figure{Name: "longest delay of a change", Value: milliseconds(w.sent.Max()), Unit: "ms"})
	x.AddFigure(Figure{Name: "p99 delay after the acknowledgement", Value: milliseconds(w.acked.Quantile(0.99)), Unit: "ms"})
	x.AddFigure(Figure{Name: "changes received", Value: float64(w.sent.Count()), Unit: "events"})
	x.AddFigure(Figure{
		Name: "watchers that lost changes", Value: float64(w.lost), Unit: "watchers", Most: Bound(0),
		Note: fmt.Sprintf("%s ended by the server, and resumed; every other watcher got every change exactly once, in one order", CountText(w.cut, "stream")),
	})
	x.AddMedian(Figure{
		Name: "puts lost to watchers", Unit: "%",
		Note: "of those acknowledged per second at the same intended rate without watchers",
	}, watched.losses(alone))
	return nil
}

// besideEtcd takes the turns of the control plane and those of an etcd alternately.
func (o WatchOptions) besideEtcd(ctx context.Context, x *Trial, alone, watched *recorder, ours *watching) error {
	etcd, err := x.startEtcdFilled(ctx, o.Nodes, o.Documents, o.Bytes, o.changes())
	if err != nil {
		return err
	}
	etcdAlone := x.record(etcd.puts(alone.subject.Name+OfEtcd, o.Puts.Clients), o.Puts)
	etcdWatched := x.record(etcd.puts(watched.subject.Name+OfEtcd, o.Puts.Clients), o.Puts)
	theirs := etcd.watch(o.Watchers, o.Limit)
	etcdWatched.during = theirs.during
	if err := takeTurns(ctx, o.Turns, alone, watched, etcdAlone, etcdWatched); err != nil {
		return err
	}
	x.AddMedian(Figure{Name: "p99 delay of a change" + OfEtcd, Unit: "ms"}, theirs.delays)
	x.AddMedian(Figure{Name: "puts lost to watchers" + OfEtcd, Unit: "%"}, etcdWatched.losses(etcdAlone))
	x.AddMedian(Figure{Name: "p99 delay of a change, over that of etcd", Unit: "×", Most: Bound(1)}, Ratios(ours.delays, theirs.delays))
	// The puts that remain are compared, because a loss may be 0.
	x.AddMedian(Figure{Name: "puts beside watchers, over those of etcd", Unit: "×", Least: Bound(1)}, Ratios(watched.rates(), etcdWatched.rates()))
	return etcd.docs.verify(ctx)
}

// changes returns the maximum number of changes. Each turn is measured twice, and one extra change
// shows what an event looks like.
func (o WatchOptions) changes() int {
	return 2 + 2*o.Turns*(1+int(o.Puts.Rate*(o.Puts.Warmup+o.Puts.Duration).Seconds()))
}
