package grids

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A large object is held in memory in full, and in several encodings. So a node limits how many requests handle large
// objects at once (I10).
const (
	// SmallObjectBytes is the largest model.Object.Size of an object or a batch that a request may handle without a
	// LargeObjectPermit.
	SmallObjectBytes = 4 << 20
	// LargeObjectsPerNode is how many requests on a node can hold a LargeObjectPermit at once.
	LargeObjectsPerNode = 2
	// LargeTransferTimeout limits the transfer of a large object, so that a slow client cannot hold its permit forever.
	LargeTransferTimeout = 10 * time.Minute
)

// LargeObjectLimiter limits how many requests on a node handle large objects at once. Each project can hold only one
// permit at a time, so that its slow readers don't block other projects.
type LargeObjectLimiter struct {
	// node is the node-wide semaphore, with one element for each permit that is held.
	node chan struct{}
	// projects maps each project that has asked for a permit to its own semaphore, a channel of capacity one.
	projects sync.Map
}

// NewPermit returns a permit for one request of a project. The permit is not acquired yet.
func (p *LargeObjectLimiter) NewPermit(project string) *LargeObjectPermit {
	own, _ := p.projects.LoadOrStore(project, make(chan struct{}, 1))
	return &LargeObjectPermit{semaphores: []chan struct{}{own.(chan struct{}), p.node}}
}

// InUse returns how many requests hold a permit.
func (p *LargeObjectLimiter) InUse() int { return len(p.node) }

// LargeObjectPermit is one request's permission to hold a large object in memory. It can be acquired and released
// repeatedly.
type LargeObjectPermit struct {
	// semaphores lists the semaphores that Acquire must take, in order.
	semaphores []chan struct{}

	// mu guards until, which is the deadline of the acquired permit, or zero if the permit is not held. mu stays locked
	// while Acquire waits, so that the goroutines of a request share one permit.
	mu    sync.Mutex
	until time.Time
}

// Acquire waits for the permit, unless the request already holds it.
func (t *LargeObjectPermit) Acquire(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.until.IsZero() {
		return nil
	}
	for i, place := range t.semaphores {
		select {
		case place <- struct{}{}:
		case <-ctx.Done():
			releaseSemaphores(t.semaphores[:i])
			return model.Errorf(model.CodeThrottled, "this node is busy with other large objects; try again")
		}
	}
	t.until = time.Now().Add(LargeTransferTimeout)
	return nil
}

// admit acquires the permit if bytes exceeds SmallObjectBytes.
func (t *LargeObjectPermit) admit(ctx context.Context, bytes int) error {
	if bytes > SmallObjectBytes {
		return t.Acquire(ctx)
	}
	return nil
}

func releaseSemaphores(places []chan struct{}) {
	for _, place := range places {
		<-place
	}
}

// Deadline returns the deadline for the next piece of a transfer: patience from now or, if the permit is held and
// expires earlier, its expiry.
func (t *LargeObjectPermit) Deadline(patience time.Duration) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.until.IsZero() {
		return time.Now().Add(patience)
	}
	return time.Now().Add(min(patience, time.Until(t.until)))
}

// Release releases the permit, if the request holds it.
func (t *LargeObjectPermit) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.until.IsZero() {
		t.until = time.Time{}
		releaseSemaphores(t.semaphores)
	}
}

// boundedShard is a shard that acquires the request's LargeObjectPermit before it reads a large object.
type boundedShard struct {
	objects.Shard
	permit *LargeObjectPermit
}

// Get implements objects.Shard.
func (s boundedShard) Get(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
	o, found, err := s.Shard.Get(ctx, id, min(maxBytes, SmallObjectBytes))
	if maxBytes <= SmallObjectBytes || model.CodeOf(err) != model.CodeTooLarge {
		return o, found, err
	}
	if err := s.permit.Acquire(ctx); err != nil {
		return o, false, err
	}
	return s.Shard.Get(ctx, id, maxBytes)
}
