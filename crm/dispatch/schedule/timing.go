package schedule

import "time"

// Timing holds the intervals of a schedule. dispatch.Config describes each of them.
type Timing struct {
	PollMin, PollMax                                                 time.Duration
	SettledPollInterval, WatchedPollInterval                         time.Duration
	BackoffMin, BackoffMax, BackoffLong                              time.Duration
	RefusedRetryInterval                                             time.Duration
	LateDeployPeriod, CopyPeriod, GridShutdownTime, ProgressDeadline time.Duration
}

// TimeAndJitter holds the current time and a random number. The caller supplies both, so that this package stays pure.
type TimeAndJitter struct {
	// Now comes from a monotonic clock.
	Now time.Time
	// Random is a random number from 0 to 1, which is used for jitter. It keeps units that failed together from being
	// retried together.
	Random float64
}

// jitter returns a random duration that differs from d by at most the fraction share.
func (m TimeAndJitter) jitter(d time.Duration, share float64) time.Duration {
	return d + time.Duration((2*m.Random-1)*share*float64(d))
}

// within returns a random duration from 0 to d.
func (m TimeAndJitter) within(d time.Duration) time.Duration {
	return time.Duration(m.Random * float64(d))
}

// maxShortBackoffRetries is how many failures in a row are retried with the short backoff.
const maxShortBackoffRetries = 10

// RetryDelay returns the delay before a retry, given the number of failures in a row. The delay doubles with each
// failure, up to a limit.
func (t *Timing) RetryDelay(failures int, m TimeAndJitter) time.Duration {
	delay := ExponentialDelay(t.BackoffMin, t.BackoffMax, failures-1)
	if failures > maxShortBackoffRetries {
		delay = ExponentialDelay(t.BackoffMax, t.BackoffLong, failures-maxShortBackoffRetries)
	}
	return m.jitter(delay, 0.3)
}

// eagerPolls is how many status calls are made in quick succession for a unit in transition. A unit that takes longer
// is polled less often.
const eagerPolls = 30

// pollDelay returns the delay before the next poll of a unit in transition, given the number of polls so far.
func (t *Timing) pollDelay(polls int, m TimeAndJitter) time.Duration {
	delay := ExponentialDelay(t.PollMin, t.PollMax, polls)
	if polls > eagerPolls {
		delay = ExponentialDelay(t.PollMax, max(t.PollMax, t.SettledPollInterval), polls-eagerPolls)
	}
	return m.jitter(delay, 0.1)
}

// ExponentialDelay doubles low the given number of times, up to high.
func ExponentialDelay(low, high time.Duration, times int) time.Duration {
	for range times {
		if low >= high/2 {
			return high
		}
		low *= 2
	}
	return low
}

// endDelay is the time from the delete call until the data grid has stopped. Kubernetes gives a pod at least two
// seconds to terminate.
const endDelay = 2100 * time.Millisecond

// endAfterCopy returns when to make the delete call for a data grid that copies its objects to other clusters every
// CopyPeriod, so that it stops right after a copy. copied is the time of an observed copy. If it is zero, the call is
// due at once.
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
