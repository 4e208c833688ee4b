package objects

import (
	"context"
	"sync"
)

// mostWaiting is how many transfers of one kind may wait for slow sites. Each holds about 6 MiB.
const mostWaiting = 32

// Turns limits the transfers that keep the leader busy. A transfer that mostly waits for its site steps aside, so that
// slow sites hold up no others. Waiters are served in order.
type Turns struct{ working, waiting chan struct{} }

// NewTurns returns so many free turns.
func NewTurns(count int) Turns {
	return Turns{make(chan struct{}, count), make(chan struct{}, mostWaiting)}
}

// AreTaken reports whether Take would wait.
func (t Turns) AreTaken() bool { return len(t.working) == cap(t.working) }

// Take waits for a turn, and returns nil if ctx ends first.
func (t Turns) Take(ctx context.Context) *Turn {
	select {
	case t.working <- struct{}{}:
		return &Turn{of: t, place: t.working}
	case <-ctx.Done():
		return nil
	}
}

// Turn belongs to one transfer. Its methods may run concurrently.
type Turn struct {
	of Turns
	// mu guards place, in which the turn has an element until it ends.
	mu    sync.Mutex
	place chan struct{}
}

// StepAside lets the next transfer begin, and reports whether this call has done so.
func (t *Turn) StepAside() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.place != t.of.working {
		return false
	}
	select {
	case t.of.waiting <- struct{}{}:
		<-t.place
		t.place = t.of.waiting
		return true
	default:
		return false
	}
}

// End must be called once.
func (t *Turn) End() {
	t.mu.Lock()
	defer t.mu.Unlock()
	<-t.place
	t.place = nil
}
