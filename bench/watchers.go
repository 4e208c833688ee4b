package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// watching opens watchers for each turn of a subject, and adds up what they saw.
type watching struct {
	changes  *watchChanges
	watchers int
	// limit is how long a watcher may take to open, and to receive the last change.
	limit  time.Duration
	follow follower
	// ready waits until every server has applied all writes. A server that is behind would deliver
	// old changes.
	ready func(ctx context.Context) error

	// sent and acked hold the delays of all turns, from when a change was sent and from when it was
	// acknowledged. delays holds the 99th percentile of the former for each turn, in milliseconds.
	sent, acked Histogram
	delays      []float64
	// cut and lost add up those of every watcherSet.
	cut, lost int
}

// watch returns watchers that are spread over the nodes. It does no I/O.
func (p *plane) watch(changes *watchChanges, watchers int, limit time.Duration) *watching {
	return &watching{
		changes: changes, watchers: watchers, limit: limit, follow: followHTTP(p.addrs),
		ready: func(ctx context.Context) error { return awaitApplied(ctx, p.addrs, p.docs.path(0), p.host.Timeout()) },
	}
}

// during watches while fn runs, and until every watcher has every change.
func (w *watching) during(ctx context.Context, fn func() error) error {
	if err := w.ready(ctx); err != nil {
		return err
	}
	set, err := openWatchers(ctx, w.changes, w.watchers, w.limit, w.follow)
	if err != nil {
		return err
	}
	if err := fn(); err != nil {
		return errors.Join(err, set.close())
	}
	if err := errors.Join(set.await(ctx, w.limit), set.close()); err != nil {
		return err
	}
	var sent Histogram
	for _, scratch := range set.scratches {
		sent.Merge(&scratch.sent)
		w.acked.Merge(&scratch.acked)
	}
	w.sent.Merge(&sent)
	w.delays = append(w.delays, milliseconds(sent.Quantile(0.99)))
	w.cut += int(set.cut.Load())
	w.lost += int(set.lost.Load())
	return w.changes.checkOrder()
}

// watcherSet is a set of streams that are open at the same time. Each has a goroutine, which holds
// a buffer only while there is data to read.
type watcherSet struct {
	changes *watchChanges
	cancel  context.CancelCauseFunc
	group   sync.WaitGroup
	// base is the position just before the streams' first event.
	base      int64
	watchers  []*watcher
	scratches []*watchScratch
	// free holds the scratch buffers that are not in use.
	free chan *watchScratch
	// cut counts the streams that the server closed, and lost those of them that could not be
	// resumed.
	cut, lost atomic.Int64
}

// follower reads a stream of changes for a watcher, up to its end.
type follower func(ctx context.Context, w *watcher) error

// watcher is one stream.
type watcher struct {
	set *watcherSet
	// number identifies the watcher, from 0.
	number int
	follow follower
	reader watchStreamReader
	// begun is set once the server has responded. at is the position of the latest event. gone is
	// set when no more events will come, and err then gives the reason.
	begun atomic.Bool
	at    atomic.Int64
	gone  atomic.Bool
	err   error
}

const (
	watchBuffer = 256 << 10
	// strictEvery means that one in this many watchers compares every byte.
	strictEvery = 100
)

// openWatchers opens streams and waits until the server has responded to all of them.
func openWatchers(ctx context.Context, changes *watchChanges, count int, limit time.Duration, follow follower) (*watcherSet, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	s := &watcherSet{changes: changes, cancel: cancel, base: changes.last.Load(), free: make(chan *watchScratch, runtime.GOMAXPROCS(0))}
	for range cap(s.free) {
		scratch := &watchScratch{buffer: make([]byte, watchBuffer)}
		s.scratches = append(s.scratches, scratch)
		s.free <- scratch
	}
	for i := range count {
		w := &watcher{set: s, number: i, follow: follow}
		w.reader = watchStreamReader{changes: changes, strict: i%strictEvery == 0, place: s.base, idPlace: s.base}
		w.at.Store(s.base)
		s.watchers = append(s.watchers, w)
		s.group.Go(func() { w.run(ctx) })
	}
	if err := s.until(ctx, limit, "open", func(w *watcher) bool { return w.begun.Load() }); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// errWatchersClosed stops streams that are no longer needed.
var errWatchersClosed = errors.New("the watchers were closed")

// close stops the streams and returns their errors. It may be called more than once.
func (s *watcherSet) close() error {
	s.cancel(errWatchersClosed)
	s.group.Wait()
	for _, w := range s.watchers {
		if w.err != nil {
			return w.err
		}
	}
	return nil
}

// await waits until every watcher has every change, except watchers that lost changes.
func (s *watcherSet) await(ctx context.Context, limit time.Duration) error {
	last := s.changes.last.Load()
	return s.until(ctx, limit, "have every change", func(w *watcher) bool { return w.at.Load() >= last })
}

// until waits until every watcher satisfies is, or has stopped without an error.
func (s *watcherSet) until(ctx context.Context, limit time.Duration, what string, is func(*watcher) bool) error {
	return poll(ctx, limit, pollInterval, func() (bool, string, error) {
		missing := 0
		for _, w := range s.watchers {
			switch {
			case w.gone.Load():
				if w.err != nil {
					return false, "", w.err
				}
			case !is(w):
				missing++
			}
		}
		return missing == 0, fmt.Sprintf("%d of %d watchers do not %s", missing, len(s.watchers), what), nil
	})
}

// run watches until ctx is done, and resumes the stream if the server closes it.
func (w *watcher) run(ctx context.Context) {
	defer w.gone.Store(true)
	for {
		err := w.follow(ctx, w)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errChangesLost):
			w.set.lost.Add(1)
			return
		case errors.Is(err, errStreamCut):
			w.set.cut.Add(1)
		default:
			w.err = fmt.Errorf("watch: %w", err)
			return
		}
	}
}
