package objects

import (
	"context"
	"sync"
)

// maxSlowTransfers is how many transfers per Semaphore may have yielded their slots to wait for slow sites. Each such
// transfer holds about 6 MiB.
const maxSlowTransfers = 32

// Semaphore limits how many transfers keep the leader busy at once. A transfer that mostly waits for its site can yield
// its slot and keep running, so that slow sites do not delay the others. Waiters are served in order.
type Semaphore struct{ working, waiting chan struct{} }

// NewSemaphore returns a Semaphore with count free slots.
func NewSemaphore(count int) Semaphore {
	return Semaphore{make(chan struct{}, count), make(chan struct{}, maxSlowTransfers)}
}

// IsFull reports whether Acquire would have to wait.
func (t Semaphore) IsFull() bool { return len(t.working) == cap(t.working) }

// Acquire waits for a free slot. It returns nil if ctx ends first.
func (t Semaphore) Acquire(ctx context.Context) *Permit {
	select {
	case t.working <- struct{}{}:
		return &Permit{of: t, place: t.working}
	case <-ctx.Done():
		return nil
	}
}

// Permit is one transfer's right to run, acquired from a Semaphore. Its methods may run concurrently.
type Permit struct {
	of Semaphore
	// mu guards place, which is the semaphore's channel (working or waiting) in which this permit occupies a slot until
	// it is released.
	mu    sync.Mutex
	place chan struct{}
}

// YieldSlot moves a slow transfer from the working slots to the waiting slots, so that the next transfer can begin. It
// returns false if the permit holds no working slot, or if all waiting slots are taken.
func (t *Permit) YieldSlot() bool {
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

// Release frees the permit's slot. It must be called exactly once.
func (t *Permit) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	<-t.place
	t.place = nil
}
