package schedule

import (
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
)

// CallEnded is the event that a call for the unit has ended, successfully or not.
type CallEnded struct {
	// Record is the unit record that the call was made for.
	Record *model.UnitStatus
	Result *decision.Result
	// IsOutdated means that the desired state has changed during the call.
	IsOutdated bool
	// CannotSeeGridStop means that we cannot see when the unit's data grid stops.
	CannotSeeGridStop bool
	// ModuleStatusAge is how long the recorded result of loading the unit's modules has been unchanged.
	ModuleStatusAge time.Duration
	// PollInterval is the time between polls of a running unit in this cluster if no watch is active.
	PollInterval time.Duration
}

// outcome classifies the result of a call by what it means for the next call.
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
	statusRead
)

func (a CallEnded) outcome() outcome {
	switch o, class := a.Result, crm.ClassOf(a.Result.Err); {
	case o.Revoked:
		return revoked
	case crm.IsRejection(o.Err):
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
	return statusRead
}

// next first updates the counters of failures and polls with the call's result, and then computes the delay until the
// next call from those counters.
func (a CallEnded) next(t *Timing, s State, m TimeAndJitter) State {
	s.busy = false
	a.count(t, &s, m.Now)
	a.countIdlePoll(&s, m.Now)
	a.followHandover(t, &s.handover, m.Now)
	s.due = m.Now.Add(a.delay(t, &s, m))
	return s
}

const (
	// fencedMax limits the backoff of a call that the CRM refused as coming from a former leader. This node really is
	// the leader, so such a refusal lasts until an operator fixes its cause. The operator then expects the call to be
	// retried soon.
	fencedMax = time.Minute
	// eagerComparisons applies to a unit whose objects move to its successors, the units that take over in other
	// clusters. It is how many times their objects are compared before the interval between comparisons doubles.
	eagerComparisons = 10
)

// delay returns the time until the next call. The first matching case decides.
func (a CallEnded) delay(t *Timing, s *State, m TimeAndJitter) time.Duration {
	switch outcome := a.outcome(); {
	case a.IsOutdated, outcome == revoked:
		return 0
	case outcome == refused && a.Result.Call == decision.CallChange:
		// Retry a refused change at least as often as a unit is polled. A unit gets no polls while its change is
		// pending, so only the change call finds out whether it still serves.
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
	case s.watch.replacesPolling:
		return m.jitter(t.WatchedPollInterval, 0.2)
	case s.watch.hasEvent:
		return min(a.settledDelay(t, s, m), t.watchEventDelay(s.watch, a.PollInterval, m.Now))
	}
	return a.settledDelay(t, s, m)
}

// settledDelay returns the time until the next poll of a unit that is running or down.
func (a CallEnded) settledDelay(t *Timing, s *State, m TimeAndJitter) time.Duration {
	switch {
	case a.Result.Phase == model.UnitDown:
		return m.jitter(ExponentialDelay(t.PollMin, t.SettledPollInterval, s.polls), 0.2)
	case a.awaitsOldPods():
		return m.jitter(t.PollMax/3, 0.1)
	case s.handover.compares:
		return m.jitter(ExponentialDelay(t.PollMax/2, t.SettledPollInterval, s.handover.comparisons/eagerComparisons), 0.1)
	}
	return m.jitter(a.PollInterval, 0.2)
}

// hasSettled reports whether the call has seen the unit run, or seen that it is down.
func (a CallEnded) hasSettled() bool {
	return a.Result.Err == nil && (a.Result.Phase == model.UnitRunning || a.Result.Phase == model.UnitDown)
}

// awaitsOldPods reports whether a rollout waits for the old pods of a running unit to stop.
func (a CallEnded) awaitsOldPods() bool {
	return a.Result.OldPods && (a.Record.OldPods || a.Record.Phase != model.UnitRunning)
}

// count updates the numbers of failed calls, of polls, and of times that the cluster has lost the unit.
func (a CallEnded) count(t *Timing, s *State, now time.Time) {
	switch a.outcome() {
	case revoked, accepted:
		s.failures, s.polls = 0, 0
	case refused, fenced:
		s.failures++
	case failed:
		s.failures++
		if a.Result.Call == decision.CallDeploy && crm.MayStillTakeEffect(a.Result.Err) {
			s.deletion.uncertainUntil = now.Add(t.LateDeployPeriod)
		}
	case pending:
		s.polls++
	case lost:
		s.losses++
	case deleted:
		s.failures = 0
		a.confirm(t, &s.deletion, now)
	case statusRead:
		s.failures, s.losses, s.polls = 0, 0, a.pollsBefore(t, s.polls)+1
		if s.handover.compares && a.Result.Phase == model.UnitRunning && !a.awaitsOldPods() {
			s.handover.comparisons++
		}
	}
}

// pollsBefore returns how many of the earlier polls still count toward the backoff of the next poll.
func (a CallEnded) pollsBefore(t *Timing, polls int) int {
	switch o := a.Result; {
	case o.GridPodReplaced, o.Modules.State == model.ModulesFailed && o.Modules != a.Record.Modules:
		return 0
	case a.Record.Phase == model.UnitRunning:
		return 0 // a repair takes several calls, however long the unit has run
	case o.Modules.State == model.ModulesCompiling && a.ModuleStatusAge < t.ProgressDeadline:
		return min(polls, eagerPolls-1) // minutes are normal here, and somebody waits for the end
	}
	return polls
}

// confirm counts a deletion that the cluster has confirmed.
func (a CallEnded) confirm(t *Timing, d *deletion, now time.Time) {
	if a.CannotSeeGridStop && !d.lingers {
		// Wait until the deleted data grid must have stopped, because a second data grid beside it would confuse the
		// cluster's gateways.
		d.lingers, d.uncertainUntil = true, now.Add(max(t.GridShutdownTime, d.uncertainUntil.Sub(now)))
	}
	if now.Before(d.uncertainUntil) {
		d.confirmations++
	}
}

// idlePollsBeforeWatchOnly is how many polls in a row must find nothing to do before a Kubernetes watch replaces
// polling. One is not enough: the unit's ClassRuntime resource is not watched, and the CRM updates it only after the
// pods have changed.
const idlePollsBeforeWatchOnly = 2

// countIdlePoll counts the polls that found nothing to do, and stops regular polling once the watch can replace it.
func (a CallEnded) countIdlePoll(s *State, now time.Time) {
	w := &s.watch
	isIdle := a.Result.Stable && w.isUnbroken && !w.hasEvent && !s.handover.compares
	if isIdle {
		w.idlePolls++
	} else {
		w.idlePolls = 0
	}
	w.replacesPolling = w.idlePolls >= idlePollsBeforeWatchOnly
	if w.hasEvent && a.hasSettled() {
		w.chargePoll(a.PollInterval, now)
	}
}

// followHandover schedules the deletion of a unit whose objects move to other clusters, once its successors there have
// all the objects.
func (a CallEnded) followHandover(t *Timing, h *handover, now time.Time) {
	o := a.Result
	if o.Err != nil && a.outcome() != pending {
		h.isTimed = false // the chosen time has passed, and the successors may have lost objects since
	}
	if !o.CopiedAt.IsZero() {
		h.copiedAt = o.CopiedAt
	}
	if o.ObjectsCopied && !h.copiedAt.IsZero() {
		h.deleteAt, h.isTimed = t.endAfterCopy(h.copiedAt, now), true
	}
}
