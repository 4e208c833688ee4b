package storage

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// History keeps the newest change events, bounded by number and by bytes, and serves watchers from
// them. There is no buffer per watcher: a watcher is a position, and gets an error if it falls
// behind the kept events. So neither many nor slow watchers cost the applier anything.
//
// Watchers get the kept batches themselves, which are immutable. Any number of watchers can read
// them without a lock, and a watcher that is still delivering keeps only its own batches alive.
//
// Append and Reset are called by one goroutine, the applier; everything else by many.
type History struct {
	maxEvents int
	maxBytes  int

	mu sync.RWMutex
	// batches holds one element per index that had events, in index order.
	batches []*Batch
	events  int
	bytes   int
	// recent is how many batches at the end of batches have memos; recentBytes is
	// their size.
	recent, recentBytes int
	// oldest is the smallest Since that can be served; last is the index up to
	// which the history is complete.
	oldest, last uint64
	closed       bool
	// changed is closed and replaced when events arrive or the history is reset or closed, but only
	// if it was handed out. Under load, most changes arrive while all watchers are busy collecting,
	// so there is no one to wake.
	changed chan struct{}
	// awaited is set when changed is handed out. That happens under the read lock.
	awaited atomic.Bool
}

// memoBytes limits the total document size of the newest batches, which have memos. The memos hold
// about the same amount. Watchers that are further behind work without memos.
const memoBytes = 8 << 20

// eventOverhead approximates the memory of an event besides its document.
const eventOverhead = 128

// NewHistory creates an empty history that is complete from index on.
func NewHistory(maxEvents, maxBytes int, index uint64) *History {
	return &History{
		maxEvents: maxEvents,
		maxBytes:  maxBytes,
		oldest:    index,
		last:      index,
		changed:   make(chan struct{}),
	}
}

// Append adds all events of one index. Indexes must grow. The events must not be modified
// afterward. If they exceed the history's whole capacity, they are not kept, and watchers must read
// the state again, as after Reset.
func (h *History) Append(index uint64, events []Event) {
	size := 0
	for _, e := range events {
		size += len(e.Document) + len(e.Key) + eventOverhead
	}
	wake(h.add(index, events, size))
}

func (h *History) add(index uint64, events []Event, size int) (waiting chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(events) > h.maxEvents || size > h.maxBytes {
		return h.reset(index)
	}
	h.last = index
	if len(events) == 0 {
		return nil
	}
	batch := newBatch(index, events, size)
	h.batches = append(h.batches, batch)
	h.events += len(events)
	h.bytes += size
	h.remember(batch)
	h.evict()
	return h.waiting()
}

// remember gives memos to the newest batch, and removes them from the oldest batches beyond the
// limit.
func (h *History) remember(newest *Batch) {
	newest.keepMemos()
	h.recent++
	h.recentBytes += newest.bytes
	for h.recentBytes > memoBytes {
		oldest := h.batches[len(h.batches)-h.recent]
		oldest.dropMemos()
		h.recent--
		h.recentBytes -= oldest.bytes
	}
}

// evict drops the oldest batches beyond the bounds.
func (h *History) evict() {
	drop := 0
	for drop < len(h.batches)-1 && (h.events > h.maxEvents || h.bytes > h.maxBytes) {
		batch := h.batches[drop]
		if h.recent == len(h.batches)-drop {
			h.recent--
			h.recentBytes -= batch.bytes
		}
		h.events -= len(batch.Events)
		h.bytes -= batch.bytes
		h.oldest = batch.Index
		h.batches[drop] = nil
		drop++
	}
	h.batches = h.batches[drop:]
}

// waiting takes the channel on which watchers wait, if any do, for wake.
func (h *History) waiting() chan struct{} {
	if !h.awaited.Swap(false) {
		return nil
	}
	waiting := h.changed
	h.changed = make(chan struct{})
	return waiting
}

// wake wakes the watchers. Call it without the lock, because they need the lock immediately.
func wake(waiting chan struct{}) {
	if waiting != nil {
		close(waiting)
	}
}

// Reset forgets everything, because the state was replaced with the state at a later index.
// Watchers behind that index must read the state again.
func (h *History) Reset(index uint64) {
	h.mu.Lock()
	waiting := h.reset(index)
	h.mu.Unlock()
	wake(waiting)
}

func (h *History) reset(index uint64) (waiting chan struct{}) {
	h.batches, h.events, h.bytes = nil, 0, 0
	h.recent, h.recentBytes = 0, 0
	h.oldest, h.last = index, index
	return h.waiting()
}

// Close ends all watchers with ErrClosed.
func (h *History) Close() {
	h.mu.Lock()
	h.closed = true
	waiting := h.waiting()
	h.mu.Unlock()
	wake(waiting)
}

// Watch opens a stream of the events after opts.Since.
func (h *History) Watch(opts WatchOptions) (Watcher, error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.closed {
		return nil, ErrClosed
	}
	since := opts.Since
	if since == 0 {
		since = h.last
	}
	if since < h.oldest {
		return nil, &CompactedError{Since: since, Oldest: h.oldest}
	}
	return &historyWatcher{history: h, position: since, opts: WatchOptions{Kinds: slices.Clone(opts.Kinds), Moves: opts.Moves}}, nil
}

// historyWatcher is a position in a History.
type historyWatcher struct {
	history  *History
	position uint64
	opts     WatchOptions
	closed   bool
	// looked is a buffer that Next reuses.
	looked []*Batch
}

// One Look returns at most about this many events or bytes. That keeps a watcher from holding the
// read lock for long, and from keeping many dropped batches alive while it delivers.
const (
	maxEventsPerLook = 256
	maxBytesPerLook  = 64 << 10
)

func (w *historyWatcher) Next(ctx context.Context) ([]Event, uint64, error) {
	for {
		batches, index, changed, err := w.Look(w.looked[:0])
		if err != nil || len(batches) > 0 {
			return w.pick(batches), index, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			// Check once more, so that an event that arrives together with the deadline is not
			// lost.
			batches, index, _, err := w.Look(w.looked[:0])
			if err == nil && len(batches) == 0 {
				err = ctx.Err()
			}
			return w.pick(batches), index, err
		}
	}
}

// pick returns the wanted events of batches. The batches slice is then reused.
func (w *historyWatcher) pick(batches []*Batch) []Event {
	var events []Event
	for _, batch := range batches {
		events = slices.Grow(events, len(batch.Events))
		for _, e := range batch.Events {
			if w.opts.Wants(e) {
				events = append(events, e)
			}
		}
	}
	clear(batches)
	w.looked = batches[:0]
	return events
}

func (w *historyWatcher) Look(buf []*Batch) (batches []*Batch, index uint64, changed <-chan struct{}, err error) {
	if w.closed {
		return buf, w.position, nil, ErrClosed
	}
	h := w.history
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.closed {
		return buf, w.position, nil, ErrClosed
	}
	if w.position < h.oldest {
		return buf, w.position, nil, &CompactedError{Since: w.position, Oldest: h.oldest}
	}
	events, bytes := 0, 0
	first := sort.Search(len(h.batches), func(i int) bool { return h.batches[i].Index > w.position })
	for _, batch := range h.batches[first:] {
		w.position = batch.Index
		if !slices.ContainsFunc(batch.Events, w.opts.Wants) {
			continue
		}
		buf = append(buf, batch)
		events += len(batch.Events)
		bytes += batch.bytes
		if events >= maxEventsPerLook || bytes >= maxBytesPerLook {
			return buf, w.position, nil, nil
		}
	}
	w.position = max(w.position, h.last)
	if len(buf) == 0 {
		h.awaited.Store(true)
	}
	return buf, w.position, h.changed, nil
}

func (w *historyWatcher) Close() { w.closed = true }
