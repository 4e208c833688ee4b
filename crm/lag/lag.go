// Package lag measures how long this process was ready to run, but did not: it had too much to do, its
// processor time was limited, or it was stopped. A leader does not count that time against a cluster.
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
	// A Meter wakes up rarely, which costs an idle node little. For a while after a late wake-up, it wakes up often.
	rarely, often, alertFor = 250 * time.Millisecond, 10 * time.Millisecond, time.Second
)

// Meter adds up how late its wake-ups are. The zero value is ready for use, and is safe for concurrent use.
type Meter struct {
	// mu guards the other fields. due is the time of the next wake-up, or zero outside Run.
	mu            sync.Mutex
	total         time.Duration
	due, lastLate time.Time
}

// Total returns the lag so far. It never decreases, and never grows faster than time passes. It includes a
// wake-up that is overdue, because after a stop all timers fire together, in any order.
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
		// A timer puts its goroutine before all others, but an answer from the network waits behind them.
		runtime.Gosched()
	}
}

// plan counts the last wake-up, and returns the time until the next one, which is pause at most. 0 means never.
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
