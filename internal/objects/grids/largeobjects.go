package grids

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A large object is in memory whole, and in several forms. So the requests of a node take turns with
// them (I10).
const (
	// SmallObjectBytes is the model.Object.Size of an object, or of a batch, that needs no turn.
	SmallObjectBytes = 4 << 20
	// LargeObjectsPerNode is how many requests can have a turn.
	LargeObjectsPerNode = 2
	// LargeTransferTimeout limits the transfer of a large object, so that a slow client ends its turn.
	LargeTransferTimeout = 10 * time.Minute
)

// LargePlaces holds the turns of a node. A project gets one of them at a time, so that its slow readers
// don't block the others.
type LargePlaces struct {
	// node has an element for each request that has a turn.
	node chan struct{}
	// projects holds a channel like node for each project that has asked, with room for one element.
	projects sync.Map
}

// Turn returns a turn that is not taken yet.
func (p *LargePlaces) Turn(project string) *LargeTurn {
	own, _ := p.projects.LoadOrStore(project, make(chan struct{}, 1))
	return &LargeTurn{places: []chan struct{}{own.(chan struct{}), p.node}}
}

// Taken returns how many requests have a turn.
func (p *LargePlaces) Taken() int { return len(p.node) }

// LargeTurn is one request's turn with large objects.
type LargeTurn struct {
	// places are the channels in which it needs an element.
	places []chan struct{}

	// mu guards until, which is zero without a turn. It is held during the wait, so that the
	// goroutines of a request share one turn.
	mu    sync.Mutex
	until time.Time
}

// Take waits for the turn, unless the request has it.
func (t *LargeTurn) Take(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.until.IsZero() {
		return nil
	}
	for i, place := range t.places {
		select {
		case place <- struct{}{}:
		case <-ctx.Done():
			leavePlaces(t.places[:i])
			return model.Errorf(model.CodeThrottled, "this node is busy with other large objects; try again")
		}
	}
	t.until = time.Now().Add(LargeTransferTimeout)
	return nil
}

// admit takes the turn if so many bytes need it.
func (t *LargeTurn) admit(ctx context.Context, bytes int) error {
	if bytes > SmallObjectBytes {
		return t.Take(ctx)
	}
	return nil
}

func leavePlaces(places []chan struct{}) {
	for _, place := range places {
		<-place
	}
}

// Deadline returns when the next piece of a transfer must be through.
func (t *LargeTurn) Deadline(patience time.Duration) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.until.IsZero() {
		return time.Now().Add(patience)
	}
	return time.Now().Add(min(patience, time.Until(t.until)))
}

// End ends the turn, if the request has it.
func (t *LargeTurn) End() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.until.IsZero() {
		t.until = time.Time{}
		leavePlaces(t.places)
	}
}

// boundedShard is a shard that takes the turn before it reads a large object.
type boundedShard struct {
	objects.Shard
	turn *LargeTurn
}

// Get implements objects.Shard.
func (s boundedShard) Get(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
	o, found, err := s.Shard.Get(ctx, id, min(maxBytes, SmallObjectBytes))
	if maxBytes <= SmallObjectBytes || model.CodeOf(err) != model.CodeTooLarge {
		return o, found, err
	}
	if err := s.turn.Take(ctx); err != nil {
		return o, false, err
	}
	return s.Shard.Get(ctx, id, maxBytes)
}
