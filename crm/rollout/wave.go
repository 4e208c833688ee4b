package rollout

import (
	"cmp"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A wave is a set of clusters that get the update (the newest revision) together. It passes once its units have kept
// running for the soak time, and the check (a call of the method in rollout.check) has succeeded.
//
// The records of the units in the current wave have the flag InWave. The flag is written in the same command as the
// change itself, so no crash can separate the two. It is cleared only when the wave has passed.

// wave describes the progress of the current wave.
type wave struct {
	// blockers are the clusters whose unit must run before the wave can pass.
	blockers fleet
	// unconfirmed are the clusters from which an answer is still needed, because the update (the newest revision) may
	// have cut their network connection.
	unconfirmed fleet
	// soaked means that all units have run for the soak time. passed means that the check has succeeded too, so the
	// next wave may start. done means that the rollout need not wait for this wave: the wave has passed, or it is the
	// last one and has no check.
	soaked, passed, done bool
	// soakLeft is the remaining soak time. soakEnds is when the soak ends according to the recorded times, and is only
	// for display.
	soakLeft time.Duration
	soakEnds time.Time
	// trouble says what is wrong with the check, if anything, and reason is the kind of trouble.
	trouble string
	reason  model.RolloutReason
}

// isTested reports whether a cluster runs the update, and is in the current wave.
func isTested(c *Cluster) bool { return c.InWave && c.runsUpdate() && c.online() }

func (r *round) evaluateWave() wave {
	w := wave{blockers: r.members.where(r.blocks)}
	soak, tested := r.Soak.Value(), r.members.where(isTested)
	for _, c := range tested {
		w.soakLeft = max(w.soakLeft, soak-c.TimeInPhase)
		if c.Unit != nil && c.Unit.LastTransitionTime.Add(soak).After(w.soakEnds) {
			w.soakEnds = c.Unit.LastTransitionTime.Add(soak)
		}
	}
	w.unconfirmed = tested.where(r.isUnconfirmed)
	w.soaked = len(w.blockers) == 0 && w.soakLeft == 0 && len(w.unconfirmed) == 0
	if r.Check == nil {
		w.passed, w.done = w.soaked, w.soaked || len(w.blockers) == 0 && r.isLastWave() && !tested.any((*Cluster).isUnresponsive)
		return w
	}
	w.passed = w.soaked && !tested.any(func(c *Cluster) bool { return !c.Check.Okay || c.Check.Busy })
	w.done = w.passed
	w.reason, w.trouble = r.checkTrouble()
	return w
}

// isUnconfirmed reports whether a cluster is unresponsive, or has not answered since the end of its soak time. Sites
// are probed too rarely for elapsed time alone to prove that a site has survived a short soak.
func (r *round) isUnconfirmed(c *Cluster) bool {
	soak := r.Soak.Value()
	return c.isUnresponsive() || soak > 0 && c.TimeInPhase >= soak && c.TimeInPhase-soak < c.SinceLastAnswer
}

// isLastWave reports whether all clusters that answer have got the update, and no approval is pending.
func (r *round) isLastWave() bool { return !r.needsApproval && !r.members.any((*Cluster).waits) }

// blocks reports whether a cluster's unit must run before the next wave starts.
func (r *round) blocks(c *Cluster) bool {
	switch {
	case c.offline():
		return c.lost() && !r.absence.mayLose // it keeps its place, because the update may have killed it
	case !c.changing():
		return false
	case r.continues() && (c.State == Refused || r.isLate()):
		return false
	}
	return !r.Rollback || c.Revision == r.Revision // else the rollback has not changed it
}

// isLate reports whether the rollout has waited long enough for the units that do not run yet.
func (r *round) isLate() bool {
	asked := r.was(model.RolloutPaused) && r.previous.Reason.NeedsApproval()
	prepared := r.was(model.RolloutProgressing) && (r.previous.Cause == model.CausePreparing || r.previous.Cause == model.CauseModules)
	waitedAtGates := prepared || (r.hasWindows || r.BacksUpFirst) && r.wasFor(model.RolloutProgressing, model.RolloutWaiting)
	return asked || waitedAtGates || r.staysFailed() || r.stalled(model.RolloutChanging) >= r.Deadline
}

// checkTrouble returns the worst result of the check in the current wave, or "" if all is well. The text contains
// nothing of the method's response, because users with only the viewer role can read it.
func (r *round) checkTrouble() (reason model.RolloutReason, text string) {
	worst, unreached := &Cluster{}, &Cluster{}
	for _, c := range r.members {
		counts := c.online() || c.Check.Failures >= model.CheckFailures
		switch {
		case !c.InWave:
		case counts && c.Check.Failures > worst.Check.Failures:
			worst = c
		case isTested(c) && c.Check.UnreachedReason != "" && !c.Check.SiteUnreachable && unreached.Name == "":
			unreached = c
		}
	}
	method, failed := cmp.Or(worst.Check.Method, unreached.Check.Method, r.Check.Method), worst.Check
	switch {
	case failed.Failures >= model.CheckFailures:
		return model.RolloutCheckFailed, failed.FailureText(worst.Name, method)
	case failed.Failures > 0 && failed.UnreachedReason == "":
		return model.RolloutFailing, fmt.Sprintf("the check is failing in %s: method %s %s (%d of %d failures)", worst.Name, method, failed.Outcome, failed.Failures, model.CheckFailures)
	case failed.Failures > 0:
		unreached = worst
	case unreached.Name == "":
		return "", ""
	}
	return model.RolloutCheckUnreachable, fmt.Sprintf("the check can't call method %s in %s: %s; the rollout waits until a call succeeds, or rollout.check is removed",
		method, unreached.Name, unreached.Check.UnreachedReason)
}

// FailureText describes a check that has failed so often that the failure is final.
func (c Check) FailureText(cluster, method string) string {
	return fmt.Sprintf("the check failed in %s: method %s %s, %d times in a row; the call was %s", cluster, method, c.Outcome, model.CheckFailures, c.Command)
}

// callsCheck reports whether the check is to be called in a cluster. It is repeated throughout the soak.
func (r *round) callsCheck(c *Cluster) bool {
	needed := !r.wave.soaked || !c.Check.Okay
	answers := isTested(c) && !c.isUnresponsive()
	return r.Check != nil && answers && needed && r.isActive()
}

// staysInWave reports whether a cluster's unit of the update belongs to the current wave after a step.
func (r *round) staysInWave(c *Cluster, step Step) bool {
	switch {
	case !r.tests(), !r.open, r.completes, c.setAside, step.Due != DueUpdate:
		return false
	case step.Begins != 0:
		return true
	case !c.runsUpdate():
		return c.InWave || c.online() // a unit that stops must pass again
	}
	return c.InWave && (c.offline() || !r.wave.passed || r.needsResume())
}

// failsInWave reports whether the last call of the check failed in a cluster of the wave. The flag FailsCheck in the
// unit record counts too, because a new leader has no results yet, and makes no calls if the rollout has stopped.
func (r *round) failsInWave(c *Cluster, step Step) bool {
	stillFails := c.Unit != nil && c.Unit.FailsCheck && !c.Check.Okay && c.State == Running
	isChecked := r.Check != nil && step.InWave && step.Begins == 0
	return isChecked && (c.Check.Failures > 0 || stillFails)
}

// MaxRechecks limits how many of the clusters that have passed are checked again before a rollout continues after a
// long wait.
const MaxRechecks = 10

// reopensWave puts some clusters that have passed back into the wave, if the rollout is about to go on after a long
// wait. It reports whether it did. Their units have run for their soak, so only the check is repeated.
func (r *round) reopensWave() bool {
	if r.Check == nil || r.Passed || !r.hasWaitedLong() {
		return false
	}
	goesOn := r.completes
	for i, step := range r.steps {
		goesOn = goesOn || !r.optional[r.all[i]] && (step.Begins == Release || step.UpdateHold.isPreparation())
	}
	passed := r.members.where(func(c *Cluster) bool { return goesOn && c.hasTried() && c.online() && !c.InWave })
	for _, c := range passed[:min(len(passed), MaxRechecks)] {
		c.InWave, c.Check = true, Check{}
	}
	return len(passed) > 0
}

// hasWaitedLong reports whether the last decision left the rollout waiting for a cluster's maintenance window, or for a
// user who has now resumed or approved it.
func (r *round) hasWaitedLong() bool {
	was := &r.previous
	forWindow := was.Cause == model.CauseWindow || was.Cause == model.CauseFrozen || was.Cause == model.CauseOffline
	forPerson := was.Phase == model.RolloutPaused || was.Phase == model.RolloutFailed
	return was.Revision == r.Revision && (forWindow || forPerson && was.Generation != r.Generation)
}
