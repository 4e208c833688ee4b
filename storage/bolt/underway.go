package bolt

import (
	"sync/atomic"
	"time"
)

// epoch is the base for monotonic times, so that a clock change does not look like a stalled disk.
var epoch = time.Now()

// Underway lets another goroutine see how long the current write has taken. Begin and Done are for
// one writer at a time, and cost one clock read.
type Underway struct {
	// since is when the write began, relative to epoch; 0 if there is none.
	since atomic.Int64
}

// Begin marks a write; Done ends it.
func (u *Underway) Begin() { u.since.Store(int64(time.Since(epoch)) + 1) }

// Done ends the write, if there is one.
func (u *Underway) Done() { u.since.Store(0) }

// Age returns how long the current write has taken, or 0 if there is none.
func (u *Underway) Age() time.Duration {
	since := u.since.Load()
	if since == 0 {
		return 0
	}
	return time.Since(epoch) - time.Duration(since-1)
}
