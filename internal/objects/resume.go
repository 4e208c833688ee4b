package objects

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A site's agent connects to the control plane through a tunnel. A load balancer may close that tunnel as often as
// every 30 seconds, and the agent then reconnects at once. A transfer that takes longer must therefore continue where
// it was interrupted.

const (
	// resumeTimeout is how long calls are retried while they keep failing for lack of a connection. An agent tries to
	// connect at least every 30 seconds.
	resumeTimeout = time.Minute
	resumePause   = 500 * time.Millisecond
)

// isCut reports whether an error means that the connection to a data grid has ended, or could not be made.
func isCut(err error) bool { return err != nil && model.CodeOf(err) == model.CodeClusterUnavailable }

// RetryWhileDisconnected repeats a call for up to a minute, while it fails for lack of a connection.
func RetryWhileDisconnected(ctx context.Context, call func() error) error {
	return retryWhileDisconnectedUntil(ctx, time.Now().Add(resumeTimeout), call)
}

func retryWhileDisconnectedUntil(ctx context.Context, end time.Time, call func() error) error {
	for {
		if err := call(); !isCut(err) || !time.Now().Before(end) || !wait.For(ctx, resumePause) {
			return err
		}
	}
}

// NewReconnectingShard wraps first in a Shard that repeats a call on a new connection if the connection is lost. This
// is safe because all calls of a Shard are idempotent. reopen must fail if the data grid has restarted.
func NewReconnectingShard(first Shard, reopen func(context.Context) (Shard, error)) Shard {
	return &resuming{shard: first, reopen: reopen, retrySemaphore: make(chan struct{}, 1)}
}

type resuming struct {
	reopen func(context.Context) (Shard, error)
	// retrySemaphore lets only one call retry at a time. In parallel, large calls might never finish within the
	// lifetime of one connection.
	retrySemaphore chan struct{}

	// mu guards the fields below.
	mu    sync.Mutex
	shard Shard
	// isBroken means that the connection of shard has ended. giveUpAt is when to stop retrying; it is zero if the last
	// call got an answer.
	isBroken bool
	giveUpAt time.Time
}

func (r *resuming) do(ctx context.Context, call func(Shard) error) error {
	err := r.try(call)
	if !isCut(err) {
		return err
	}
	select {
	case r.retrySemaphore <- struct{}{}:
		defer func() { <-r.retrySemaphore }()
	case <-ctx.Done():
		return err
	}
	r.mu.Lock()
	if r.giveUpAt.IsZero() {
		r.giveUpAt = time.Now().Add(resumeTimeout)
	}
	end := r.giveUpAt
	r.mu.Unlock()
	return retryWhileDisconnectedUntil(ctx, end, func() error {
		if err := r.reconnect(ctx); err != nil {
			return err
		}
		return r.try(call)
	})
}

// try makes a call once, and records whether the connection was lost.
func (r *resuming) try(call func(Shard) error) error {
	shard, _ := r.current()
	err := call(shard)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !isCut(err) {
		r.giveUpAt = time.Time{}
	} else if r.shard == shard {
		r.isBroken = true
	}
	return err
}

func (r *resuming) current() (_ Shard, isBroken bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.shard, r.isBroken
}

// reconnect replaces the shard if its connection was lost. The caller must hold retrySemaphore.
func (r *resuming) reconnect(ctx context.Context) error {
	old, isBroken := r.current()
	if !isBroken {
		return nil
	}
	fresh, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	old.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shard, r.isBroken = fresh, false
	return nil
}

// List implements Shard.
func (r *resuming) List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error) {
	err = r.do(ctx, func(s Shard) (err error) {
		page, next, err = s.List(ctx, prefix, cursor, limit)
		return err
	})
	return page, next, err
}

// Get implements Shard.
func (r *resuming) Get(ctx context.Context, id string, maxBytes int) (o model.Object, found bool, err error) {
	err = r.do(ctx, func(s Shard) (err error) {
		o, found, err = s.Get(ctx, id, maxBytes)
		return err
	})
	return o, found, err
}

// Set implements Shard.
func (r *resuming) Set(ctx context.Context, o model.Object) error {
	return r.do(ctx, func(s Shard) error { return s.Set(ctx, o) })
}

// DeleteEntries implements Shard.
func (r *resuming) DeleteEntries(ctx context.Context, id string, keys []string) error {
	return r.do(ctx, func(s Shard) error { return s.DeleteEntries(ctx, id, keys) })
}

// Close implements Shard.
func (r *resuming) Close() {
	shard, _ := r.current()
	shard.Close()
}
