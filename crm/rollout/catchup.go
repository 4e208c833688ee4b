package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file says when a cluster that runs an older revision gets the good one, and what follows if that fails.

// catchesUp reports whether a cluster gets the good revision while its release has a hold. If the update is urgent or
// about to come, it may be the fix for the good revision.
func (r *round) catchesUp(c *Cluster, release Hold) bool {
	soon := []model.RolloutCause{model.CauseWave, model.CauseUnavailable, model.CauseModules, model.CauseUnprepared}
	isNext := slices.Contains(soon, release.Cause) && !r.optional[c]
	return r.Passed || !isNext && !r.LiftsWindows && !r.GoodIsProvisional
}

// isUnchecked reports whether a cluster has the good revision by a catch-up, and has yet to run and to pass its check.
func (r *round) isUnchecked(c *Cluster) bool {
	hasGood := c.Has == HasGood || c.Has == HasUpdate && (r.Passed || c.Unchanged)
	hasPassed := c.State == Running && (r.GoodCheck == nil || c.Check.Okay)
	return c.Unchecked && hasGood && !hasPassed && c.Excuse == ""
}

// checksCatchUp reports whether the good revision's check is to be called in a cluster.
func (r *round) checksCatchUp(c *Cluster) bool {
	return r.isUnchecked(c) && c.online() && c.State == Running
}

// failsGoodCheck reports whether that check has failed. A new leader has only the record.
func (r *round) failsGoodCheck(c *Cluster) bool {
	return r.checksCatchUp(c) && (c.Check.Failures >= model.CheckFailures || c.Unit != nil && c.Unit.FailsCheck)
}

// checkCatchUp completes a step with the check of a catch-up.
func (r *round) checkCatchUp(c *Cluster, step *Step) {
	if step.Begins != 0 || step.InWave {
		step.Unchecked = step.Begins == CatchUp
		return
	}
	step.Unchecked = r.isUnchecked(c)
	if r.checksCatchUp(c) {
		step.Checks, step.FailsCheck = true, r.failsGoodCheck(c)
	}
}

// stillBehind reports whether a complete rollout has left a cluster behind that has not caught up yet.
func (r *round) stillBehind(c *Cluster) bool {
	return r.wasBehind[c.Name] && (c.offline() || !c.runsUpdate() || c.aside)
}

// isCatchingUp reports whether a cluster that was behind has its unit, which does not run yet.
func (r *round) isCatchingUp(c *Cluster) bool {
	return r.wasBehind[c.Name] && c.changing() && c.Excuse == ""
}

// failsToCatchUp reports whether such a unit fails, is overdue, or fails its check. That is only reported: a site
// that returns after a week must not roll back a fleet.
func (r *round) failsToCatchUp(c *Cluster) bool {
	return r.isCatchingUp(c) && (c.fails() || c.For >= r.Deadline) || r.failsGoodCheck(c)
}

// catchUpFails stops the catch-ups in windows while one of them fails, because nobody is awake to do so. A failed
// check stops all of them.
func catchUpFails(r *round, c *Cluster, change Change) Hold {
	if stops := r.pace.catchUpFailsCheck || r.pace.catchUpFails && c.Window != nil; change != CatchUp || !stops {
		return Hold{}
	}
	return Hold{model.CauseStopped, "the catch-up of another cluster is failing", UntilFactsChange}
}

// failsInWindow reports whether the catch-up of a cluster with a window fails.
func (r *round) failsInWindow(c *Cluster) bool {
	isFailing := c.online() && c.State != Running && c.State != Starting
	fails := r.isUnchecked(c) && isFailing || !r.open && r.failsToCatchUp(c)
	return c.Window != nil && !c.Untried && fails
}
