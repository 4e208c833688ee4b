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
// Urgent keys, whose deployments have changed, go before routine keys, so a periodic resync of all deployments does not
// delay a user's change. Routine keys still get a fixed share, so they do not starve.
//
// client-go's workqueue does not fit: its Add takes no priority, it cannot cancel a delay, and a node that loses
// leadership could not wait for its timer goroutine to exit.
type WorkQueue struct {
	// wake tells the timer goroutine that an earlier delay was added.
	wake chan struct{}

	// mu guards everything below; ready is signaled under it.
	mu      sync.Mutex
	ready   sync.Cond
	urgent  []string
	routine []string
	// queued holds the keys in urgent (true) or routine (false). A key that is promoted to urgent
	// is in both lists, and its entry in routine is skipped.
	queued map[string]bool
	// pops counts the keys handed out, see routineShare.
	pops   int
	active map[string]bool
	// again holds the active keys to queue again when they are done, with their urgency.
	again   map[string]bool
	delays  delayHeap
	delayed map[string]*delay
	// owners maps each merged key to the key that it was merged into. parts is the reverse map, with sorted values.
	owners map[string]string
	parts  map[string][]string
	closed bool
}

// NewWorkQueue returns an empty queue. Delayed keys are handed out only while RunTimer runs.
func NewWorkQueue() *WorkQueue {
	q := &WorkQueue{
		wake:    make(chan struct{}, 1),
		queued:  map[string]bool{},
		active:  map[string]bool{},
		again:   map[string]bool{},
		delayed: map[string]*delay{},
		owners:  map[string]string{},
		parts:   map[string][]string{},
	}
	q.ready.L = &q.mu
	return q
}

// Add queues a key as urgent.
func (q *WorkQueue) Add(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(key, true)
}

// AddRoutine queues a key with low priority.
func (q *WorkQueue) AddRoutine(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.push(key, false)
}

func (q *WorkQueue) push(key string, urgent bool) {
	if q.closed {
		return
	}
	key = q.owner(key)
	if q.active[key] {
		q.again[key] = q.again[key] || urgent
		return
	}
	present, isQueued := q.queued[key]
	if isQueued && (present || !urgent) {
		return
	}
	q.queued[key] = urgent
	if urgent {
		q.urgent = append(q.urgent, key)
	} else {
		q.routine = append(q.routine, key)
	}
	q.ready.Signal()
}

// AddAfter queues a key after a delay. If a key has several delays, the shortest applies. Handing
// out the key cancels them.
func (q *WorkQueue) AddAfter(key string, after time.Duration) {
	if after <= 0 {
		q.Add(key)
		return
	}
	due := time.Now().Add(after)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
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

// routineShare keeps routine keys from starving: every routineShare-th key that is handed out is a routine key, if one
// is waiting.
const routineShare = 10

func (q *WorkQueue) pop() (string, bool) {
	q.pops++
	if q.pops%routineShare == 0 {
		if key, ok := q.popRoutine(); ok {
			return key, true
		}
	}
	if len(q.urgent) > 0 {
		key := q.urgent[0]
		q.urgent = q.urgent[1:]
		delete(q.queued, key)
		return key, true
	}
	return q.popRoutine()
}

func (q *WorkQueue) popRoutine() (string, bool) {
	for len(q.routine) > 0 {
		key := q.routine[0]
		q.routine = q.routine[1:]
		if urgent, isQueued := q.queued[key]; isQueued && !urgent {
			delete(q.queued, key)
			return key, true
		}
	}
	return "", false
}

// Done marks the work on a key as finished.
func (q *WorkQueue) Done(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.active, key)
	if urgent, again := q.again[key]; again {
		delete(q.again, key)
		q.push(key, urgent)
	}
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
		q.push(d.key, true)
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
