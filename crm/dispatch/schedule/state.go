package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// State is what the leader remembers in memory about the calls for one unit. In the zero value a call is due at once,
// so losing a State only costs a repeated call.
type State struct {
	// due is the earliest time of the next call.
	due time.Time
	// busy means that a call is queued or in flight. There is at most one, so calls cannot overtake each other.
	busy bool
	// phase is the phase of the unit's record at the last reconcile, or empty if the record is gone.
	phase model.UnitPhase
	// failures counts the failed calls in a row. polls counts the cluster's answers since it accepted the unit. losses
	// counts how often the cluster has reported the unit as missing since the last successful status call.
	failures, polls, losses int
	deletion                deletion
	handover                handover
	watch                   watch
}

// deletion holds the state that determines when the deletion of a unit is final.
type deletion struct {
	// uncertainUntil is the time until which an unanswered deploy call may still reach the CRM, or a data grid that we
	// cannot see may still run. A delete call before that time is repeated.
	uncertainUntil time.Time
	// lingers means that the cluster has confirmed the deletion, but that we cannot see the data grid stop.
	lingers bool
	// confirmations counts the delete calls that succeeded before uncertainUntil, and so were not final.
	confirmations int
}

// handover is the state of a unit whose objects are being copied to its successors in other clusters before it is
// deleted.
type handover struct {
	// compares means that the last call compared the unit's objects with those of its successors. comparisons counts
	// such calls.
	compares    bool
	comparisons int
	// copiedAt is when the successors were seen to receive objects, in one of the data grids' periodic copies. A
	// deletion at deleteAt stops the unit's data grid just after such a copy.
	copiedAt, deleteAt time.Time
	// isTimed means that the unit may be deleted without comparing its objects again. Either the time of the deletion
	// was chosen, or no copy was observed to choose it by.
	isTimed bool
}

// watch is the state of a unit whose pods are watched.
type watch struct {
	// isUnbroken means that the watch has been active since the last call began. hasEvent means that the watch has
	// reported a change since then.
	isUnbroken, hasEvent bool
	// idlePolls counts the polls in a row that found nothing to do. replacesPolling means that the unit relies on the
	// watch, and gets no regular polls.
	idlePolls       int
	replacesPolling bool
	// usedUntil is the state of the rate limit for polls after watch events. Each such poll moves it one poll interval
	// further into the future.
	usedUntil time.Time
}

// Due returns the earliest time of the next call.
func (s *State) Due() time.Time { return s.due }

// IsBusy reports whether a call is queued or in flight.
func (s *State) IsBusy() bool { return s.busy }

// Phase returns the phase of the record at the last reconcile, or "" if the record is gone.
func (s *State) Phase() model.UnitPhase { return s.phase }

// HasWork reports whether the unit needs more than routine polls: it is not running, or its last call failed.
func (s *State) HasWork() bool { return s.phase != model.UnitRunning || s.failures > 0 }

// IsSlow reports whether the unit's calls are failing, or the unit has been polled many times since the cluster
// accepted it.
func (s *State) IsSlow() bool { return s.failures > 0 || s.polls > eagerPolls }

// HasWatchEvent reports whether a watch has reported a change since the last call began.
func (s *State) HasWatchEvent() bool { return s.watch.hasEvent }

// ReliesOnWatch reports whether the unit is polled only after a watch event, or after WatchedPollInterval.
func (s *State) ReliesOnWatch() bool { return s.watch.replacesPolling }

// WasPolled reports whether the cluster has answered a call for the unit since it accepted the unit, or since the
// unit's deletion began.
func (s *State) WasPolled() bool { return s.polls > 0 }

// DeleteConfirmations returns how often the cluster has confirmed a deletion that was not final.
func (s *State) DeleteConfirmations() int { return s.deletion.confirmations }

// GridMayStillRun reports whether the cluster has confirmed the deletion, although we cannot see the data grid stop.
func (s *State) GridMayStillRun() bool { return s.deletion.lingers }

// IsDeletionUncertain reports whether a delete call at the given time is not final and must be repeated later.
func (s *State) IsDeletionUncertain(now time.Time) bool { return now.Before(s.deletion.uncertainUntil) }

// IsDeletionScheduled reports whether a unit whose objects move to other clusters may be deleted without comparing its
// objects again.
func (s *State) IsDeletionScheduled() bool { return s.handover.isTimed }

// AwaitsScheduledDeletion reports whether the unit's deletion is scheduled to follow a copy of its objects, and has not
// started yet.
func (s *State) AwaitsScheduledDeletion() bool {
	return s.handover.isTimed && s.phase == model.UnitDeleting && s.polls == 0 && s.deletion.confirmations == 0
}
