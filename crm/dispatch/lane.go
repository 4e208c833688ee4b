package dispatch

import (
	"context"
	"sync"
)

// lane queues the calls to one cluster in order, with at most limit in flight. Each cluster has its
// own lane, so a hung cluster blocks no other. Calls that change something go before read-only
// calls.
//
// A lane's goroutines exist only while there are calls. They are counted in wg, which belongs to
// the leader run.
type lane struct {
	limit func() int
	wg    *sync.WaitGroup

	// mu guards the queues and running.
	mu      sync.Mutex
	changes fifo
	looks   fifo
	running int
}

// fifo is a queue of calls.
type fifo []func(ctx context.Context)

func (f *fifo) pop() func(ctx context.Context) {
	call := (*f)[0]
	(*f)[0] = nil
	if *f = (*f)[1:]; len(*f) == 0 {
		*f = nil // release the backing array
	}
	return call
}

// laneKey names a lane: that of a cluster's CRM, or that of the checks in the cluster.
type laneKey struct {
	cluster string
	checks  bool
}

// laneOf returns a lane, and creates it if needed.
func (r *run) laneOf(key laneKey) *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	l, exists := r.lanes[key]
	if !exists {
		l = &lane{limit: func() int { return max(1, r.deps.Fleet.Concurrency(key.cluster)) }, wg: &r.wg}
		r.lanes[key] = l
	}
	return l
}

// submit queues a call; look marks it as read-only. It never blocks. If ctx ends while a call is
// queued, the call is still made, with the canceled ctx, so that it can clean up.
func (l *lane) submit(ctx context.Context, look bool, call func(ctx context.Context)) {
	limit := l.limit()
	l.mu.Lock()
	defer l.mu.Unlock()
	if look {
		l.looks = append(l.looks, call)
	} else {
		l.changes = append(l.changes, call)
	}
	if l.running < limit {
		l.running++
		l.wg.Go(func() { l.drain(ctx) })
	}
}

// drain makes calls until the queues are empty.
func (l *lane) drain(ctx context.Context) {
	for {
		call, ok := l.take()
		if !ok {
			return
		}
		call(ctx)
	}
}

func (l *lane) take() (call func(ctx context.Context), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(l.changes) > 0:
		return l.changes.pop(), true
	case len(l.looks) > 0:
		return l.looks.pop(), true
	}
	l.running--
	return nil, false
}
