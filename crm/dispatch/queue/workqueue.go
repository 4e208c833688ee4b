package queue

import (
	"container/heap"
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// WorkQueue hands out keys to workers. Only one worker has a key at a time. If a key is added while a worker has it, it
// is handed out again afterward. Keys can be added with a delay; all delays share one timer.
//
// A key waits in a lane. Keys whose delay has passed go first, because they continue work that has begun: when thousands
// of deployments change at once, the first ones finish before the last ones begin, and few are under way at a time.
// Keys whose deployments have changed go before routine keys, so a periodic resync of all deployments does not delay a
// user's change. Each lane has a fixed least share, so none starves.
//
// client-go's workqueue does not fit: its Add takes no priority, it cannot cancel a delay, and a node that loses
// leadership could not wait for its timer goroutine to exit.
type WorkQueue struct {
	// wake tells the timer goroutine that an earlier delay was added.
	wake chan struct{}

	// mu guards everything below; ready is signaled under it.
	mu    sync.Mutex
	ready sync.Cond
	lanes [lanes][]string
	// queued holds the lanes in which each key waits. The first lane to reach it hands it out, and the others skip it.
	queued map[string]laneSet
	// pops counts the keys handed out, see shareCycle.
	pops   int
	active map[string]bool
	// again holds the active keys to queue again when they are done, with their lanes.
	again   map[string]laneSet
	delays  delayHeap
	delayed map[string]*delay
	// owners maps each merged key to the key that it was merged into. parts is the reverse map, with sorted values.
	owners map[string]string
	parts  map[string][]string
	closed bool
}

// lane is the reason why a key is queued. A lower one goes first.
type lane int

const (
	laneDue lane = iota
	laneChanged
	laneRoutine
	lanes
)

// laneSet says for each lane whether a key is in it.
type laneSet [lanes]bool

// NewWorkQueue returns an empty queue. Delayed keys are handed out only while RunTimer runs.
func NewWorkQueue() *WorkQueue {
	q := &WorkQueue{
		wake:    make(chan struct{}, 1),
		queued:  map[string]laneSet{},
		active:  map[string]bool{},
		again:   map[string]laneSet{},
		delayed: map[string]*delay{},
		owners:  map[string]string{},
		parts:   map[string][]string{},
	}
	q.ready.L = &q.mu
	return q
}

// Add queues a key whose deployment has changed.
func (q *WorkQueue) Add(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(key, laneChanged)
}

// AddRoutine queues a key with low priority.
func (q *WorkQueue) AddRoutine(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(key, laneRoutine)
}

func (q *WorkQueue) push(key string, l lane) {
	if q.closed {
		return
	}
	key = q.owner(key)
	waiting := q.queued
	if q.active[key] {
		waiting = q.again
	}
	in := waiting[key]
	if in[l] {
		return
	}
	in[l] = true
	waiting[key] = in
	if !q.active[key] {
		q.lanes[l] = append(q.lanes[l], key)
		q.ready.Signal()
	}
}

// AddAfter queues a key after a delay. If a key has several delays, the shortest applies. Handing
// out the key cancels them.
func (q *WorkQueue) AddAfter(key string, after time.Duration) {
	due := time.Now().Add(after)
	q.mu.Lock()
	defer q.mu.Unlock()
	if after <= 0 || q.closed {
		q.push(key, laneDue)
		return
	}
	key = q.owner(key)
	d, exists := q.delayed[key]
	switch {
	case !exists:
		d = &delay{key: key, due: due}
		q.delayed[key] = d
		heap.Push(&q.delays, d)
	case due.Before(d.due):
		d.due = due
		heap.Fix(&q.delays, d.position)
	}
	if d.position == 0 {
		wait.Wake(q.wake)
	}
}

// Next blocks until there is a key to work on, and reports false when the queue
// is closed. The caller must call Done with the key.
func (q *WorkQueue) Next() (key string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for {
		if q.closed {
			return "", false
		}
		if key, ok := q.pop(); ok {
			q.active[key] = true
			if d, exists := q.delayed[key]; exists {
				heap.Remove(&q.delays, d.position)
				delete(q.delayed, key)
			}
			return key, true
		}
		q.ready.Wait()
	}
}

// shareCycle keeps the lanes from starving: of so many keys that are handed out, one is from the changed keys and one
// from the routine keys, if any are waiting. A changed deployment takes about four further reconciles, so the rest is
// enough to finish the deployments as fast as they begin.
const shareCycle = 10

func (q *WorkQueue) pop() (string, bool) {
	q.pops++
	first := laneDue
	switch q.pops % shareCycle {
	case 0:
		first = laneRoutine
	case shareCycle / 2:
		first = laneChanged
	}
	for _, l := range [...]lane{first, laneDue, laneChanged, laneRoutine} {
		for len(q.lanes[l]) > 0 {
			key := q.lanes[l][0]
			q.lanes[l] = q.lanes[l][1:]
			if q.queued[key][l] {
				delete(q.queued, key)
				return key, true
			}
		}
	}
	return "", false
}

// Done marks the work on a key as finished.
func (q *WorkQueue) Done(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.active, key)
	for l, isIn := range q.again[key] {
		if isIn {
			q.push(key, lane(l))
		}
	}
	delete(q.again, key)
}

// Close shuts down the queue: Next returns false to every worker.
func (q *WorkQueue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.ready.Broadcast()
}

// Depth is the number of keys that wait for a worker.
func (q *WorkQueue) Depth() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

// RunTimer queues keys as they become due, until ctx ends.
func (q *WorkQueue) RunTimer(ctx context.Context) {
	for {
		select {
		case <-time.After(q.releaseDue(time.Now())): // a new timer, for the reason in health's runScheduler
		case <-q.wake:
		case <-ctx.Done():
			return
		}
	}
}

// releaseDue queues the keys that are due at now and returns the time until the next one.
func (q *WorkQueue) releaseDue(now time.Time) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.delays) > 0 {
		if wait := q.delays[0].due.Sub(now); wait > 0 {
			return wait
		}
		d := heap.Pop(&q.delays).(*delay)
		delete(q.delayed, d.key)
		q.push(d.key, laneDue)
	}
	return time.Hour
}

// delay is a key that is due later.
type delay struct {
	key      string
	due      time.Time
	position int
}

// delayHeap is a container/heap of delays, the earliest first.
type delayHeap []*delay

func (h delayHeap) Len() int           { return len(h) }
func (h delayHeap) Less(i, j int) bool { return h[i].due.Before(h[j].due) }
func (h delayHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i, j
}
func (h *delayHeap) Push(x any) {
	d := x.(*delay)
	d.position = len(*h)
	*h = append(*h, d)
}
func (h *delayHeap) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return d
}
