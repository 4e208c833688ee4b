package schedule

import "time"

// Timing holds the intervals of a schedule. dispatch.Config describes each of them.
type Timing struct {
	PollMin, PollMax                                       time.Duration
	SettledPollInterval, WatchedPollInterval               time.Duration
	BackoffMin, BackoffMax, BackoffLong                    time.Duration
	RefusedRetryInterval                                   time.Duration
	UncertainPeriod, CopyPeriod, GridEnd, ProgressDeadline time.Duration
}

// Moment is all that a decision knows beside the unit.
type Moment struct {
	// Now comes from a monotonic clock.
	Now time.Time
	// Chance is a random number from 0 to 1. It keeps units that failed together from being called together.
	Chance float64
}

// jitter returns a duration within plus or minus share of d.
func (m Moment) jitter(d time.Duration, share float64) time.Duration {
	return d + time.Duration((2*m.Chance-1)*share*float64(d))
}

// within returns a duration from 0 to d.
func (m Moment) within(d time.Duration) time.Duration {
	return time.Duration(m.Chance * float64(d))
}

// patientAfter is how many failures in a row are retried with the short backoff.
const patientAfter = 10

// RetryDelay returns the delay after some failures in a row. It doubles up to a limit.
func (t *Timing) RetryDelay(failures int, m Moment) time.Duration {
	delay := Doubled(t.BackoffMin, t.BackoffMax, failures-1)
	if failures > patientAfter {
		delay = Doubled(t.BackoffMax, t.BackoffLong, failures-patientAfter)
	}
	return m.jitter(delay, 0.3)
}

// eagerPolls is how many status calls are made in quick succession for a unit in transition. A unit that takes longer
// is polled less often.
const eagerPolls = 30

// pollDelay returns the delay after some polls of a unit in transition.
func (t *Timing) pollDelay(polls int, m Moment) time.Duration {
	delay := Doubled(t.PollMin, t.PollMax, polls)
	if polls > eagerPolls {
		delay = Doubled(t.PollMax, max(t.PollMax, t.SettledPollInterval), polls-eagerPolls)
	}
	return m.jitter(delay, 0.1)
}

// Doubled doubles low the given number of times, up to high.
func Doubled(low, high time.Duration, times int) time.Duration {
	for range times {
		if low >= high/2 {
			return high
		}
		low *= 2
	}
	return low
}

// endDelay is the time from the delete call until the data grid has stopped: Kubernetes gives every pod two seconds.
const endDelay = 2100 * time.Millisecond

// endAfterCopy returns when to make the delete call so that a data grid stops right after a copy. copied is the time
// of an observed copy. If it is zero, the call is due at once.
func (t *Timing) endAfterCopy(copied, now time.Time) time.Time {
	if copied.IsZero() || t.CopyPeriod <= 0 {
		return now
	}
	call := copied.Add(-endDelay)
	if call.Before(now) {
		call = call.Add(now.Sub(call).Truncate(t.CopyPeriod))
	}
	if call.Before(now) {
		call = call.Add(t.CopyPeriod)
	}
	return call
}
