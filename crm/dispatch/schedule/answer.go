package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
)

// Answered says that a call has ended.
type Answered struct {
	// Record is the one that the call was made for.
	Record *model.UnitStatus
	Result *decision.Result
	// IsOutdated means that the desired state has changed during the call.
	IsOutdated bool
	// IsGridUnseen means that we cannot see when the unit's data grid stops.
	IsGridUnseen bool
	// VerdictAge is for how long the record has had its verdict on the unit's modules.
	VerdictAge time.Duration
	// Interval is as in Hinted.
	Interval time.Duration
}

// outcome sorts the answers by what they mean for the next call.
type outcome uint8

const (
	revoked outcome = iota
	refused
	fenced
	pending
	lost
	failed
	accepted
	deleted
	looked
)

func (a Answered) outcome() outcome {
	switch o, class := a.Result, crm.ClassOf(a.Result.Err); {
	case o.Revoked:
		return revoked
	case crm.Refused(o.Err):
		return refused
	case class == crm.ClassFenced:
		return fenced
	case class == crm.ClassPending:
		return pending
	case class == crm.ClassNotFound:
		return lost
	case class != crm.ClassOK:
		return failed
	case o.Call == decision.CallDeploy, o.Call == decision.CallChange:
		return accepted
	case o.Call == decision.CallDelete:
		return deleted
	}
	return looked
}

// next first counts the answer, and then takes the delay from the counts.
func (a Answered) next(t *Timing, s State, m Moment) State {
	s.busy = false
	a.count(t, &s, m.Now)
	a.countIdleLook(&s, m.Now)
	a.followHandover(t, &s.handover, m.Now)
	s.due = m.Now.Add(a.delay(t, &s, m))
	return s
}

const (
	// fencedMax limits the backoff of a call that was refused as coming from a former leader. The store says that this
	// node is the leader, so an operator has to fix something, and will then expect progress soon.
	fencedMax = time.Minute
	// eagerComparisons is the number of comparisons of a leaving unit after which their interval doubles.
	eagerComparisons = 10
)

// delay returns the time until the next call. The first case that holds decides.
func (a Answered) delay(t *Timing, s *State, m Moment) time.Duration {
	switch outcome := a.outcome(); {
	case a.IsOutdated, outcome == revoked:
		return 0
	case outcome == refused && a.Result.Call == decision.CallChange:
		// Only this call finds out whether the unit still serves.
		return m.jitter(min(t.RefusedRetryInterval, t.SettledPollInterval), 0.1)
	case outcome == refused:
		return m.jitter(t.RefusedRetryInterval, 0.1)
	case outcome == fenced:
		return min(t.RetryDelay(s.failures, m), fencedMax)
	case outcome == failed:
		return t.RetryDelay(s.failures, m)
	case outcome == lost && s.losses == 1:
		return 0
	case outcome == lost:
		return t.RetryDelay(s.losses, m) // a CRM that keeps losing the unit counts as failing
	case outcome == accepted && s.losses > 0:
		return t.PollMin + t.RetryDelay(s.losses, m)/2
	case outcome == accepted:
		return t.PollMin
	case outcome == deleted:
		return max(0, s.deletion.uncertainUntil.Sub(m.Now))
	case !a.hasSettled():
		return t.pollDelay(s.polls, m)
	case s.watch.rests:
		return m.jitter(t.WatchedPollInterval, 0.2)
	case s.watch.isHinted:
		return min(a.settledDelay(t, s, m), t.hintDelay(s.watch, a.Interval, m.Now))
	}
	return a.settledDelay(t, s, m)
}

// settledDelay returns the time until a unit is polled that runs or is down.
func (a Answered) settledDelay(t *Timing, s *State, m Moment) time.Duration {
	switch {
	case a.Result.Phase == model.UnitDown:
		return m.jitter(Doubled(t.PollMin, t.SettledPollInterval, s.polls), 0.2)
	case a.awaitsOldPods():
		return m.jitter(t.PollMax/3, 0.1)
	case s.handover.compares:
		return m.jitter(Doubled(t.PollMax/2, t.SettledPollInterval, s.handover.comparisons/eagerComparisons), 0.1)
	}
	return m.jitter(a.Interval, 0.2)
}

// hasSettled reports whether the call has seen the unit run, or seen that it is down.
func (a Answered) hasSettled() bool {
	return a.Result.Err == nil && (a.Result.Phase == model.UnitRunning || a.Result.Phase == model.UnitDown)
}

// awaitsOldPods reports whether a rollout waits for the old pods of a running unit to stop.
func (a Answered) awaitsOldPods() bool {
	return a.Result.OldPods && (a.Record.OldPods || a.Record.Phase != model.UnitRunning)
}

// count updates the numbers of failures, polls and losses.
func (a Answered) count(t *Timing, s *State, now time.Time) {
	switch a.outcome() {
	case revoked, accepted:
		s.failures, s.polls = 0, 0
	case refused, fenced:
		s.failures++
	case failed:
		s.failures++
		if a.Result.Call == decision.CallDeploy && crm.MayArrive(a.Result.Err) {
			s.deletion.uncertainUntil = now.Add(t.UncertainPeriod)
		}
	case pending:
		s.polls++
	case lost:
		s.losses++
	case deleted:
		s.failures = 0
		a.confirm(t, &s.deletion, now)
	case looked:
		s.failures, s.losses, s.polls = 0, 0, a.pollsBefore(t, s.polls)+1
		if s.handover.compares && a.Result.Phase == model.UnitRunning && !a.awaitsOldPods() {
			s.handover.comparisons++
		}
	}
}

// pollsBefore returns how many of the earlier polls still slow the next one down.
func (a Answered) pollsBefore(t *Timing, polls int) int {
	switch o := a.Result; {
	case o.Replaced, o.Modules.State == model.ModulesFailed && o.Modules != a.Record.Modules:
		return 0
	case a.Record.Phase == model.UnitRunning:
		return 0 // a repair takes several calls, however long the unit has run
	case o.Modules.State == model.ModulesCompiling && a.VerdictAge < t.ProgressDeadline:
		return min(polls, eagerPolls-1) // minutes are normal here, and somebody waits for the end
	}
	return polls
}

// confirm counts a deletion that the cluster has confirmed.
func (a Answered) confirm(t *Timing, d *deletion, now time.Time) {
	if a.IsGridUnseen && !d.lingers {
		// A second data grid beside this one would confuse the gateways.
		d.lingers, d.uncertainUntil = true, now.Add(max(t.GridEnd, d.uncertainUntil.Sub(now)))
	}
	if now.Before(d.uncertainUntil) {
		d.confirmations++
	}
}

// idleLooksToRest is 2 because the ClassRuntime is not watched: the CRM updates it after the pods.
const idleLooksToRest = 2

// countIdleLook lets a unit rest once a watch can take the place of its polls.
func (a Answered) countIdleLook(s *State, now time.Time) {
	w := &s.watch
	isIdle := a.Result.AtRest && w.isUnbroken && !w.isHinted && !s.handover.compares
	if isIdle {
		w.idleLooks++
	} else {
		w.idleLooks = 0
	}
	w.rests = w.idleLooks >= idleLooksToRest
	if w.isHinted && a.hasSettled() {
		w.useLook(a.Interval, now)
	}
}

// followHandover times the deletion of a leaving unit, once its successors have its objects.
func (a Answered) followHandover(t *Timing, h *handover, now time.Time) {
	o := a.Result
	if o.Err != nil && a.outcome() != pending {
		h.isTimed = false // the chosen time has passed, and the successors may have lost objects since
	}
	if !o.Copied.IsZero() {
		h.copiedAt = o.Copied
	}
	if o.Carried && !h.copiedAt.IsZero() {
		h.deleteAt, h.isTimed = t.endAfterCopy(h.copiedAt, now), true
	}
}
