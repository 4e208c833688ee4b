package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that an Inventory uses.
type Store interface {
	View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error)
	Watch(ctx context.Context, opts storage.WatchOptions) (storage.Watcher, error)
}

// Inventory is an in-memory view of the stored clusters, their health and their units. It is safe for concurrent use,
// and empty before the first load.
type Inventory struct {
	store   Store
	logger  *slog.Logger
	metrics *inventoryMetrics

	current atomic.Pointer[snapshot]
	former  former
	ready   chan struct{}
	// included is the Raft log index up to which the current snapshot is complete and all subscribers have been called.
	included atomic.Uint64

	// mu guards the fields below.
	mu sync.Mutex
	// advanced is closed and replaced whenever the include method is called, to wake up WaitFor.
	advanced chan struct{}
	// interrupt cancels Run's wait for the next change, so that the store's watcher reports which log index it has
	// reached. It is nil while Run is not waiting. poked means that an interruption was requested, and makes the next
	// wait return at once.
	interrupt   context.CancelFunc
	poked       bool
	subscribers []*subscriber
}

// New creates an inventory. It does no I/O. logger and set may be nil.
func New(store Store, logger *slog.Logger, set *metrics.Set) *Inventory {
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	set = cmp.Or(set, metrics.NewSet())
	i := &Inventory{store: store, logger: logger, ready: make(chan struct{}), advanced: make(chan struct{})}
	i.current.Store(newSnapshot())
	i.metrics = newMetrics(set, i)
	return i
}

// Delays between attempts to follow a store that returns errors.
const (
	retryMin = 50 * time.Millisecond
	retryMax = 5 * time.Second
)

// Run loads the state and follows the store's changes until ctx ends. It returns ctx's error, or
// storage.ErrClosed if the store closes first. Call it only once. While the store is unavailable,
// the last known state stays.
func (i *Inventory) Run(ctx context.Context) error {
	for retries := 0; ; retries++ {
		loaded, err := i.follow(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, storage.ErrClosed) {
			return err
		}
		if compacted, ok := errors.AsType[*storage.CompactedError](err); ok {
			i.logger.Info("inventory fell behind the change history, reloading", "since", compacted.Since, "oldest", compacted.Oldest)
		} else {
			i.logger.Warn("inventory lost the stream of changes", "err", err)
		}
		i.metrics.reloads.Inc()
		if loaded {
			retries = 0
		}
		wait.For(ctx, wait.Backoff(retries, retryMin, retryMax))
	}
}

// Ready is closed when the first load is complete.
func (i *Inventory) Ready() <-chan struct{} { return i.ready }

// Includes reports whether the inventory includes everything up to index.
func (i *Inventory) Includes(index uint64) bool { return i.included.Load() >= index }

// WaitFor returns once the inventory includes everything up to index and all subscribers have been
// notified. It fails with unavailable if ctx ends first.
func (i *Inventory) WaitFor(ctx context.Context, index uint64) error {
	if i.Includes(index) {
		return nil
	}
	// Wait for the store first: the watcher cannot reach the index before the store does.
	_, err := i.store.View(ctx, storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(storage.Reader) error { return nil })
	if err != nil {
		return fmt.Errorf("wait for index %d: %w", index, err)
	}
	for {
		advanced, done := i.poke(index)
		if done {
			return nil
		}
		select {
		case <-advanced:
			// A store may serve a state a moment before its watchers get the changes. So Run may have checked too
			// early; pause, and try again.
			if i.included.Load() < index {
				wait.For(ctx, time.Millisecond)
			}
		case <-ctx.Done():
		}
		if ctx.Err() != nil && i.included.Load() < index {
			return &model.Error{
				Code:    model.CodeUnavailable,
				Message: fmt.Sprintf("the inventory is at index %d, not yet at %d", i.included.Load(), index),
				Err:     context.Cause(ctx),
			}
		}
	}
}

// poke makes Run check which log index the store's watcher has reached. It returns a channel that is closed after the
// check, or true if the inventory already includes index.
func (i *Inventory) poke(index uint64) (<-chan struct{}, bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.included.Load() >= index {
		return nil, true
	}
	i.poked = true
	if i.interrupt != nil {
		i.interrupt()
	}
	return i.advanced, false
}

// next waits for changes like the watcher's Next, but returns early, without changes, if poke is called.
func (i *Inventory) next(ctx context.Context, watcher storage.Watcher) ([]storage.Event, uint64, error) {
	waitCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	i.mu.Lock()
	if i.poked {
		cancel()
	}
	i.interrupt, i.poked = cancel, false
	i.mu.Unlock()
	events, index, err := watcher.Next(waitCtx)
	i.mu.Lock()
	i.interrupt = nil
	i.mu.Unlock()
	if err != nil && ctx.Err() == nil && waitCtx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	return events, index, err
}

// include announces that everything up to index is in the snapshot.
func (i *Inventory) include(index uint64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if index > i.included.Load() {
		i.included.Store(index)
	}
	close(i.advanced)
	i.advanced = make(chan struct{})
}
