package kube

import (
	"context"
	"sync"
	"time"
)

// recentFor is how long a fact about a whole cluster is cached. So classes that a user applies together share one
// request.
const recentFor = 10 * time.Second

// recent caches the result of a request about a whole cluster for recentFor. The zero value is ready for use.
type recent[T any] struct {
	once sync.Once
	// asking is a lock in the form of a channel with one slot. It guards answer and at.
	asking chan struct{}
	answer T
	at     time.Time
}

// get returns the cached result if it is recent enough, and otherwise calls ask. Errors are not cached.
func (r *recent[T]) get(ctx context.Context, ask func(context.Context) (T, error)) (answer T, err error) {
	r.once.Do(func() { r.asking = make(chan struct{}, 1) })
	select {
	case r.asking <- struct{}{}:
		defer func() { <-r.asking }()
	case <-ctx.Done():
		return ask(ctx) // it fails at once, in its own words
	}
	if time.Since(r.at) < recentFor {
		return r.answer, nil
	}
	if answer, err = ask(ctx); err == nil {
		r.answer, r.at = answer, time.Now()
	}
	return answer, err
}
