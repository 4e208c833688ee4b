package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// State is what a leader run remembers about the calls for one unit. In the zero value a call is due at once, so
// losing a State only costs a repeated call.
type State struct {
	// due is the earliest time of the next call.
	due time.Time
	// busy means that a call is queued or in flight. There is at most one, so calls cannot overtake each other.
	busy bool
	// phase is that of the record at the last reconcile, or empty if the record is gone.
	phase model.UnitPhase
	// failures counts the failed calls in a row, and polls the answers since the cluster accepted the unit. losses is
	// how often the cluster has lost the unit since it was last seen there.
	failures, polls, losses int
	deletion                deletion
	handover                handover
	watch                   watch
}

// deletion decides when a deletion is final.
type deletion struct {
	// uncertainUntil is how long a deploy call without an answer may still arrive, or a data grid that we cannot see
	// may still run. A deletion before that time is repeated.
	uncertainUntil time.Time
	// lingers means that the cluster has confirmed the deletion, but that we cannot see the data grid stop.
	lingers bool
	// confirmations counts the answers that were not final.
	confirmations int
}

// handover is the state of a unit that leaves its objects to successors in other clusters.
type handover struct {
	// compares means that the last call compared its objects with theirs. comparisons counts such calls.
	compares    bool
	comparisons int
	// copiedAt is when the successors were seen to receive objects. A deletion at deleteAt stops the data grid just
	// after a copy.
	copiedAt, deleteAt time.Time
	// isTimed means that the deletion needs no further comparison: its time was chosen, or none could be chosen.
	isTimed bool
}

// watch is the state of a unit whose pods are watched.
type watch struct {
	// isUnbroken means that the watch has been live since the last call began, and isHinted that it has reported a
	// change since then.
	isUnbroken, isHinted bool
	// idleLooks counts the looks in a row that found nothing to do. rests means that the unit is not polled.
	idleLooks int
	rests     bool
	// usedUntil is how far into the future the unit has used up its looks after hints.
	usedUntil time.Time
}

// Due returns the earliest time of the next call.
func (s *State) Due() time.Time { return s.due }

// IsBusy reports whether a call is queued or in flight.
func (s *State) IsBusy() bool { return s.busy }

// Phase returns the phase of the record at the last reconcile, or "" if the record is gone.
func (s *State) Phase() model.UnitPhase { return s.phase }

// HasWork reports whether the unit needs more than a routine look.
func (s *State) HasWork() bool { return s.phase != model.UnitRunning || s.failures > 0 }

// IsSlow reports whether the unit's calls fail, or the unit takes long.
func (s *State) IsSlow() bool { return s.failures > 0 || s.polls > eagerPolls }

// IsHinted reports whether a watch has reported a change since the last call began.
func (s *State) IsHinted() bool { return s.watch.isHinted }

// Rests reports whether the unit is looked at only after a hint, or after hours.
func (s *State) Rests() bool { return s.watch.rests }

// WasPolled reports whether the cluster has answered since it accepted the unit, or since the deletion began.
func (s *State) WasPolled() bool { return s.polls > 0 }

// Confirmations returns how often the cluster has confirmed a deletion that was not final.
func (s *State) Confirmations() int { return s.deletion.confirmations }

// Lingers reports whether the cluster has confirmed the deletion, although we cannot see the data grid stop.
func (s *State) Lingers() bool { return s.deletion.lingers }

// IsUncertain reports whether a deletion at the given time must be repeated.
func (s *State) IsUncertain(now time.Time) bool { return now.Before(s.deletion.uncertainUntil) }

// IsDeletionTimed reports whether a leaving unit may be deleted without a further comparison of its objects.
func (s *State) IsDeletionTimed() bool { return s.handover.isTimed }

// IsAboutToEnd reports whether the deletion of a leaving unit is timed, and has not started.
func (s *State) IsAboutToEnd() bool {
	return s.handover.isTimed && s.phase == model.UnitDeleting && s.polls == 0 && s.deletion.confirmations == 0
}
