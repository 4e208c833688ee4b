package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Event is something that happens to a unit: a Need, an Answered, or one of the types in this file.
type Event interface {
	next(t *Timing, s State, m Moment) State
}

// Next returns the state of a unit after an event. If it brings State.Due forward outside a reconcile, the caller must
// queue the unit's deployment for that time.
func (t *Timing) Next(s State, e Event, m Moment) State {
	return e.next(t, s, m)
}

// Entered says that the unit's record has a phase. An empty phase means that the record is gone.
type Entered struct{ Phase model.UnitPhase }

// next lets no unit wait out the delays of its previous phase, if it is to be deleted or is wanted again.
func (e Entered) next(_ *Timing, s State, _ Moment) State {
	if e.Phase == s.phase {
		return s
	}
	if e.Phase == model.UnitDeleting || s.phase == model.UnitDeleting {
		s.due, s.handover.deleteAt = s.handover.deleteAt, time.Time{}
		s.failures, s.polls, s.losses, s.handover.comparisons = 0, 0, 0, 0
		s.deletion = deletion{uncertainUntil: s.deletion.uncertainUntil}
		s.watch.rests = false
	}
	if e.Phase != model.UnitDeleting {
		s.handover.copiedAt, s.handover.isTimed = time.Time{}, false
	}
	s.phase = e.Phase
	return s
}

// Inherited says that an earlier leader run has written the unit's record.
type Inherited struct {
	// Before is the record as that run left it, and Record is today's.
	Before, Record *model.UnitStatus
	// WallClock is the time that Record.NextRetryAt is compared with.
	WallClock time.Time
}

func (e Inherited) next(t *Timing, s State, m Moment) State {
	record := e.Record
	if record.NextRetryAt != nil {
		// Wait no longer than our own backoff, whatever the previous leader's clock said.
		s.failures = int(record.Attempts)
		latest := t.RetryDelay(max(1, s.failures), m)
		if plan.IsRefused(*record) {
			latest = t.RefusedRetryInterval
		}
		s.due = m.Now.Add(min(record.NextRetryAt.Sub(e.WallClock), latest))
	}
	if decision.IsSettled(*record) && !record.OldPods && record.Verification.State != model.Unverified {
		s.due = m.Now.Add(m.within(t.SettledPollInterval)) // a new leader must not poll all units at once
	}
	if !decision.IsSettled(*e.Before) {
		// The last call of that run may have been a deploy that can still arrive. This includes a unit that was
		// accepted, then marked for deletion, and then wanted again.
		s.deletion.uncertainUntil = m.Now.Add(t.UncertainPeriod)
	}
	return s
}

// ChangeBegan says that the unit is to get other content. That does not wait for its next poll.
type ChangeBegan struct{}

func (ChangeBegan) next(_ *Timing, s State, _ Moment) State {
	s.due, s.failures = time.Time{}, 0
	return s
}

// Lost says that the unit is missing from its cluster's records. It is deployed again without delay.
type Lost struct{}

func (Lost) next(_ *Timing, s State, _ Moment) State {
	s.due = time.Time{}
	return s
}

// ClusterReturned says that the unit's cluster may be called again. A running unit keeps its time, because package
// drift detects what has happened to it meanwhile.
type ClusterReturned struct{}

func (ClusterReturned) next(_ *Timing, s State, _ Moment) State {
	if s.HasWork() {
		s.due, s.failures = time.Time{}, 0
	}
	return s
}

// Queued says that a call was queued for its turn.
type Queued struct {
	// Compares is that of the Need. IsWatched means that a live watch reports each change of the unit from now on.
	Compares, IsWatched bool
}

func (e Queued) next(_ *Timing, s State, _ Moment) State {
	s.busy, s.handover.compares = true, e.Compares
	s.watch.isUnbroken, s.watch.isHinted, s.watch.rests = e.IsWatched, false, false
	return s
}

// Withdrawn says that the queued call was not made. The unit stays due.
type Withdrawn struct{}

func (Withdrawn) next(_ *Timing, s State, _ Moment) State {
	s.busy = false
	return s
}

// DeletionTimed says that the successors of a leaving unit have all its objects.
type DeletionTimed struct {
	// CopiedAt is when they were seen to receive some, or zero.
	CopiedAt time.Time
}

func (e DeletionTimed) next(t *Timing, s State, m Moment) State {
	s.busy, s.handover.isTimed, s.due = false, true, t.endAfterCopy(e.CopiedAt, m.Now)
	return s
}

// DeletionMissed says that a timed deletion got its turn too late, and was not made. The objects are compared again.
type DeletionMissed struct{}

func (DeletionMissed) next(_ *Timing, s State, _ Moment) State {
	s.busy, s.handover.isTimed = false, false
	return s
}

// Hinted says that a watch has reported a change of the unit.
type Hinted struct {
	// Interval is the time between looks at a running unit in this cluster, if no watch is live.
	Interval time.Duration
}

// next has the unit looked at soon, unless it is polled or retried anyway.
func (e Hinted) next(t *Timing, s State, m Moment) State {
	if s.watch.isHinted {
		return s
	}
	s.watch.isHinted, s.watch.idleLooks = true, 0
	hasSettled := s.phase == model.UnitRunning || s.phase == model.UnitDown || s.watch.rests
	if s.busy || s.failures > 0 || !hasSettled {
		return s
	}
	s.watch.useLook(e.Interval, m.Now)
	return lookBy(s, m.Now.Add(t.hintDelay(s.watch, e.Interval, m.Now)))
}

// WatchChanged says that the watch of the unit's cluster has begun or ended. Hints may have been lost, so a resting
// unit is polled again.
type WatchChanged struct {
	// Interval is as in Hinted.
	Interval time.Duration
}

func (e WatchChanged) next(_ *Timing, s State, m Moment) State {
	s.watch.isUnbroken = false
	if !s.watch.rests {
		return s
	}
	return lookBy(s, m.Now.Add(m.within(e.Interval)))
}

// lookBy brings the next look forward.
func lookBy(s State, due time.Time) State {
	s.watch.rests = false
	if due.Before(s.due) {
		s.due = due
	}
	return s
}

// hintBurst is how many hints are followed at once. Later ones get one look in each poll interval, so a crash loop
// costs no more than polling.
const hintBurst = 5

// useLook counts a look after a hint.
func (w *watch) useLook(interval time.Duration, now time.Time) {
	ahead := min(max(w.usedUntil.Sub(now), 0), hintBurst*interval)
	w.usedUntil = now.Add(ahead + interval)
}

// hintDelay returns the time until the look that was counted last. One change causes several hints, so it is never 0.
func (t *Timing) hintDelay(w watch, interval time.Duration, now time.Time) time.Duration {
	return max(t.PollMin, w.usedUntil.Sub(now)-hintBurst*interval)
}
