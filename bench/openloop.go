package bench

import (
	"context"
	"time"
)

// An open loop starts operations at a fixed rate, regardless of the responses, as independent users
// do. Latency is measured from the scheduled start, so a stall counts against every operation that
// it delays.

// maxRate is the highest rate, in operations per second, that the pacer can resolve.
const maxRate = 1_000_000

// dueBuffer is how many operations may be due before the pacer waits for clients. Later operations
// keep their scheduled time, which follows from their number.
const dueBuffer = 1 << 12

// schedule determines when operations start.
type schedule struct {
	start time.Time
	rate  float64
	// count is the number of operations.
	count int64
	// due carries the numbers of the operations that are due.
	due chan int64
}

// newSchedule returns the schedule for a turn that starts now, including the warm-up.
func newSchedule(start time.Time, l Load) *schedule {
	return &schedule{
		start: start, rate: l.Rate,
		count: int64(l.Rate * (l.Warmup + l.Duration).Seconds()),
		due:   make(chan int64, dueBuffer),
	}
}

// at returns the scheduled start of operation number i.
func (s *schedule) at(i int64) time.Time {
	return s.start.Add(time.Duration(float64(i) / s.rate * float64(time.Second)))
}

// run hands each operation to the clients when it is due.
func (s *schedule) run(ctx context.Context) {
	defer close(s.due)
	for i := range s.count {
		if !PauseUntil(ctx, s.at(i)) {
			return
		}
		select {
		case s.due <- i:
		case <-ctx.Done():
			return
		}
	}
}

// runOpen runs due operations until there are no more. It skips operations that have not started
// long after the end of the turn, and records their wait so far as a lower bound on their latency.
func (w *worker) runOpen(ctx context.Context, s *schedule, cutoff time.Time) {
	defer w.session.Close()
	for i := range s.due {
		if ctx.Err() != nil {
			return
		}
		intended := s.at(i)
		counts := !intended.Before(w.begin)
		began := time.Now()
		if began.After(cutoff) {
			if counts {
				w.missed++
				w.latency.Record(began.Sub(intended))
			}
			continue
		}
		if err := w.session.Do(ctx, began); err != nil {
			if ctx.Err() != nil {
				return
			}
			w.tally.add(err)
			continue
		}
		if counts {
			w.done(intended)
		}
	}
}
