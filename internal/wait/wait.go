// Package wait provides what every loop needs: waits that a context can cancel, wake-ups,
// and jitter, so that many loops do not act at the same moment.
//
// It starts no goroutines and holds no locks.
package wait

import (
	"context"
	"math/rand/v2"
	"time"
)

// For waits for d, and returns false if ctx ends first. If d is zero or negative, it only checks
// ctx.
func For(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// On waits until c delivers a value or is closed, and returns false if ctx ends first.
func On[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// Wake signals on c without blocking. If c is full, its reader has been woken already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Jitter returns a uniformly random duration within plus or minus share of d. share is between 0,
// which leaves d unchanged, and 1.
func Jitter(d time.Duration, share float64) time.Duration {
	return d + time.Duration((2*rand.Float64()-1)*share*float64(d))
}

// Backoff returns the delay before a retry. The delay starts at first and doubles with each failed retry, up to limit.
func Backoff(failedRetries int, first, limit time.Duration) time.Duration {
	failedRetries = max(failedRetries, 0)
	if first > limit>>failedRetries { // also where the doubled pause would overflow
		return limit
	}
	return first << failedRetries
}
