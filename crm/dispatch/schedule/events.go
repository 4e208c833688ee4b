package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Event is something that happens to a unit and may change its schedule: a NeededCall, a CallEnded, or one of the types
// in this file.
type Event interface {
	next(t *Timing, s State, m TimeAndJitter) State
}

// Next returns the state of a unit after an event. If an event outside a reconcile makes State.Due earlier, the caller
// must queue the unit's deployment for the new time.
func (t *Timing) Next(s State, e Event, m TimeAndJitter) State {
	return e.next(t, s, m)
}

// PhaseEntered is the event that the unit's record has entered Phase. An empty phase means that the record is gone.
type PhaseEntered struct{ Phase model.UnitPhase }

// next resets the unit's delays when it enters or leaves the phase Deleting, so that the backoff of the previous phase
// does not delay the next call.
func (e PhaseEntered) next(_ *Timing, s State, _ TimeAndJitter) State {
	if e.Phase == s.phase {
		return s
	}
	if e.Phase == model.UnitDeleting || s.phase == model.UnitDeleting {
		s.due, s.handover.deleteAt = s.handover.deleteAt, time.Time{}
		s.failures, s.polls, s.losses, s.handover.comparisons = 0, 0, 0, 0
		s.deletion = deletion{uncertainUntil: s.deletion.uncertainUntil}
		s.watch.replacesPolling = false
	}
	if e.Phase != model.UnitDeleting {
		s.handover.copiedAt, s.handover.isTimed = time.Time{}, false
	}
	s.phase = e.Phase
	return s
}

// RecordInherited is the event that this leader has first loaded a unit record that an earlier leader wrote.
type RecordInherited struct {
	// Before is the record as the earlier leader left it, and Record is the current record.
	Before, Record *model.UnitStatus
	// WallClock is the time that Record.NextRetryAt is compared with.
	WallClock time.Time
}

func (e RecordInherited) next(t *Timing, s State, m TimeAndJitter) State {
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
		// The earlier leader's last call may have been a deploy call that can still reach the CRM. This holds even for
		// a unit that the CRM has already accepted, because such a unit is deployed again if it was marked for deletion
		// and then wanted again.
		s.deletion.uncertainUntil = m.Now.Add(t.LateDeployPeriod)
	}
	return s
}

// ChangeBegan is the event that the unit must be changed in place. The change call is due at once, and does not wait
// for the next poll.
type ChangeBegan struct{}

func (ChangeBegan) next(_ *Timing, s State, _ TimeAndJitter) State {
	s.due, s.failures = time.Time{}, 0
	return s
}

// UnitLost says that the unit is missing from its cluster's records. It is deployed again without delay.
type UnitLost struct{}

func (UnitLost) next(_ *Timing, s State, _ TimeAndJitter) State {
	s.due = time.Time{}
	return s
}

// ClusterReturned is the event that the unit's cluster may be called again. The next poll of a running unit is not
// moved forward, because package drift detects what has happened to the unit meanwhile.
type ClusterReturned struct{}

func (ClusterReturned) next(_ *Timing, s State, _ TimeAndJitter) State {
	if s.HasWork() {
		s.due, s.failures = time.Time{}, 0
	}
	return s
}

// CallQueued is the event that a call for the unit was put into the call queue.
type CallQueued struct {
	// ComparesObjects means that the call compares the unit's objects with those of its successors, the units that take
	// over in other clusters. IsWatched means that an active Kubernetes watch reports each change of the unit from now
	// on.
	ComparesObjects, IsWatched bool
}

func (e CallQueued) next(_ *Timing, s State, _ TimeAndJitter) State {
	s.busy, s.handover.compares = true, e.ComparesObjects
	s.watch.isUnbroken, s.watch.hasEvent, s.watch.replacesPolling = e.IsWatched, false, false
	return s
}

// CallWithdrawn is the event that the queued call was not made. The unit's next call stays due.
type CallWithdrawn struct{}

func (CallWithdrawn) next(_ *Timing, s State, _ TimeAndJitter) State {
	s.busy = false
	return s
}

// DeletionScheduled is the event that the unit's successors in other clusters have all its objects. Data grids copy new
// objects to each other periodically, so the deletion is scheduled such that the unit's data grid stops right after
// such a copy.
type DeletionScheduled struct {
	// CopiedAt is when the successors were seen to receive new objects, or zero if they were not.
	CopiedAt time.Time
}

func (e DeletionScheduled) next(t *Timing, s State, m TimeAndJitter) State {
	s.busy, s.handover.isTimed, s.due = false, true, t.endAfterCopy(e.CopiedAt, m.Now)
	return s
}

// DeletionMissed is the event that a scheduled delete call waited too long in the call queue, and was not made. The
// objects are then compared again.
type DeletionMissed struct{}

func (DeletionMissed) next(_ *Timing, s State, _ TimeAndJitter) State {
	s.busy, s.handover.isTimed = false, false
	return s
}

// WatchEvent is the event that a Kubernetes watch has reported a change of the unit.
type WatchEvent struct {
	// PollInterval is the time between polls of a running unit in this cluster if no watch is active.
	PollInterval time.Duration
}

// next schedules an early poll of the unit, unless a call is in flight, or the unit is in transition or being retried
// anyway.
func (e WatchEvent) next(t *Timing, s State, m TimeAndJitter) State {
	if s.watch.hasEvent {
		return s
	}
	s.watch.hasEvent, s.watch.idlePolls = true, 0
	hasSettled := s.phase == model.UnitRunning || s.phase == model.UnitDown || s.watch.replacesPolling
	if s.busy || s.failures > 0 || !hasSettled {
		return s
	}
	s.watch.chargePoll(e.PollInterval, m.Now)
	return pollBy(s, m.Now.Add(t.watchEventDelay(s.watch, e.PollInterval, m.Now)))
}

// WatchChanged is the event that the watch of the unit's cluster has begun or ended. Watch events may have been lost,
// so a unit that relied on the watch is polled again.
type WatchChanged struct {
	// PollInterval is the time between polls of a running unit in this cluster if no watch is active.
	PollInterval time.Duration
}

func (e WatchChanged) next(_ *Timing, s State, m TimeAndJitter) State {
	s.watch.isUnbroken = false
	if !s.watch.replacesPolling {
		return s
	}
	return pollBy(s, m.Now.Add(m.within(e.PollInterval)))
}

// pollBy resumes regular polling, and makes the next poll happen no later than due.
func pollBy(s State, due time.Time) State {
	s.watch.replacesPolling = false
	if due.Before(s.due) {
		s.due = due
	}
	return s
}

// watchEventBurst is how many watch events in quick succession each trigger a poll at once. Further events cause only
// one poll per poll interval, so a crash loop costs no more than regular polling.
const watchEventBurst = 5

// chargePoll counts a poll that a watch event has triggered against the rate limit; see watchEventBurst.
func (w *watch) chargePoll(interval time.Duration, now time.Time) {
	ahead := min(max(w.usedUntil.Sub(now), 0), watchEventBurst*interval)
	w.usedUntil = now.Add(ahead + interval)
}

// watchEventDelay returns how long the rate limit delays the poll that chargePoll counted last. The delay is never 0,
// so that the several watch events of one change share one poll.
func (t *Timing) watchEventDelay(w watch, interval time.Duration, now time.Time) time.Duration {
	return max(t.PollMin, w.usedUntil.Sub(now)-watchEventBurst*interval)
}
