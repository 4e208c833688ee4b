package changefeed

import (
	"slices"
	"time"
)

// A leader whose clock is fast would claim writes that have not happened yet. It can't know that by itself, but it knows
// the clocks of the sites. If most of them agree on an earlier time, the feed takes that time.

const (
	// minClocks is how many sites it takes to outvote the leader.
	minClocks = 3
	// clockTolerance is how far two clocks may differ and still agree. A site's clock is measured to a few seconds.
	clockTolerance = 15 * time.Second
)

// LeaderAhead returns how far the leader's clock is ahead of the time on which most sites agree, in whole seconds. It
// returns 0 if there is no such time, or if it is not earlier. sitesAhead says how far each site's clock is ahead of the
// leader's, and is sorted in place.
//
// The sites must agree with each other, because machines without a clock battery are often all behind, each by another
// amount.
func LeaderAhead(sitesAhead []time.Duration) time.Duration {
	if len(sitesAhead) < minClocks {
		return 0
	}
	slices.Sort(sitesAhead)
	median, agreeing := sitesAhead[len(sitesAhead)/2], 0
	for _, ahead := range sitesAhead {
		if (ahead - median).Abs() <= clockTolerance {
			agreeing++
		}
	}
	if 2*agreeing <= len(sitesAhead) || median >= -clockTolerance {
		return 0
	}
	return -median.Round(time.Second)
}

// agreed converts a time of the leader's clock to the time on which the sites agree.
func (s *Subject) agreed(at time.Time) time.Time { return at.Add(-s.LeaderAhead) }

// complete notes that the feed has every write of an epoch before a time of the leader's clock.
func (s *Subject) complete(e *EpochRecord, until time.Time) {
	e.CompleteUntil, e.LeaderAheadSeconds = s.agreed(until).UTC().Truncate(time.Second), int64(s.LeaderAhead/time.Second)
}

// Complete notes that the feed has every write of an epoch before a time of the leader's clock, such as that of a backup.
func (j *Step) Complete(e *EpochRecord, until time.Time) { j.subject.complete(e, until) }

// LastRead returns CompleteUntil as the leader's clock has shown it. Only that can be compared with the time of a backup.
func (e EpochRecord) LastRead() time.Time {
	return e.CompleteUntil.Add(time.Duration(e.LeaderAheadSeconds) * time.Second)
}
