package kube

import (
	"context"
	"sync"
	"time"
)

// recentFor is how long a fact about a whole cluster is reused. The classes of one apply then share a request.
const recentFor = 10 * time.Second

// recent holds the last answer to a question about a whole cluster. The zero value is ready for use.
type recent[T any] struct {
	once sync.Once
	// asking has one slot, whose holder owns answer and at.
	asking chan struct{}
	answer T
	at     time.Time
}

// get returns a recent answer, or else asks. A failure is not kept.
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
