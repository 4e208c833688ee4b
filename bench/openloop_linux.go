package bench

import (
	"context"
	"syscall"
	"time"
)

// pauseStep bounds how long a pause outlives its context.
const pauseStep = 20 * time.Millisecond

// PauseUntil waits until t and reports whether ctx is still active. A runtime timer in an idle
// process may fire a millisecond late, which would be charged to the server. A thread that sleeps
// in the kernel is only tens of microseconds late.
func PauseUntil(ctx context.Context, t time.Time) bool {
	for {
		left := time.Until(t)
		if ctx.Err() != nil || left <= 0 {
			return ctx.Err() == nil
		}
		step := syscall.NsecToTimespec(int64(min(left, pauseStep)))
		_ = syscall.Nanosleep(&step, nil) // If a signal interrupts it, the loop continues.
	}
}
