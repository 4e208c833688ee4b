// Package lag measures how long this process was ready to run but did not, because it was overloaded, its CPU was
// throttled, or it was suspended. The leader does not count that time toward a cluster's timeouts.
package lag

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// grace is how late a wake-up may be without counting. Go lets a goroutine run for 10 to 20 ms at a time.
	grace = 25 * time.Millisecond
	// These constants set how often a Meter wakes up. Normally the pause is 250 ms (rarely), which costs an idle node
	// little. For one second (alertFor) after a late wake-up, the pause is 10 ms (often).
	rarely, often, alertFor = 250 * time.Millisecond, 10 * time.Millisecond, time.Second
)

// Meter measures lag by sleeping repeatedly, and adding up how late it wakes up. The zero value is ready for use, and
// is safe for concurrent use.
type Meter struct {
	// mu guards the other fields. due is the time of the next wake-up, or zero outside Run.
	mu            sync.Mutex
	total         time.Duration
	due, lastLate time.Time
}

// Total returns the lag so far. It never decreases, and never grows faster than time passes. It includes a wake-up that
// is overdue, because after the process was suspended, the caller's timer may fire before the Meter's.
func (m *Meter) Total() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total + m.overdue()
}

func (m *Meter) overdue() time.Duration {
	if m.due.IsZero() {
		return 0
	}
	return max(0, time.Since(m.due)-grace)
}

// Run measures until ctx ends. Runs must not overlap.
func (m *Meter) Run(ctx context.Context) {
	defer m.plan(0)
	for wait.For(ctx, m.plan(rarely)) {
		// Yield, so that the time in the Go scheduler's run queue is measured too. A goroutine that a timer wakes, like
		// this one, runs before all other runnable goroutines, but one that reads a network response must queue behind
		// them.
		runtime.Gosched()
	}
}

// plan adds the lateness of the last wake-up to the total, and returns the time until the next wake-up, which is at
// most pause. A pause of 0 schedules none.
func (m *Meter) plan(pause time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if late := m.overdue(); late > 0 {
		m.total, m.lastLate = m.total+late, time.Now()
	}
	if time.Since(m.lastLate) < alertFor {
		pause = min(pause, often)
	}
	if m.due = (time.Time{}); pause > 0 {
		m.due = time.Now().Add(pause)
	}
	return pause
}
