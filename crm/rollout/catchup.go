package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// A catch-up gives the good revision (the newest one that has passed) to a cluster that runs an older one, for example
// because the cluster was offline during the rollout. Afterwards the good revision's check, a method call that must
// succeed, is made there. This file decides when a catch-up begins, and what follows if it fails.

// catchesUp reports whether a cluster gets the good revision while it waits for the update (the newest revision).
// release is why the cluster waits. There is no catch-up if the update is urgent or about to arrive, because the update
// may fix a fault of the good revision.
func (r *round) catchesUp(c *Cluster, release Hold) bool {
	soon := []model.RolloutCause{model.CauseWave, model.CauseUnavailable, model.CauseModules, model.CauseUnprepared}
	isNext := slices.Contains(soon, release.Cause) && !r.optional[c]
	return r.Passed || !isNext && !r.LiftsWindows && !r.GoodIsProvisional
}

// isUnchecked reports whether a cluster got the good revision by a catch-up, and its unit has yet to run and to pass
// the check.
func (r *round) isUnchecked(c *Cluster) bool {
	hasGood := c.Has == HasGood || c.Has == HasUpdate && (r.Passed || c.Unchanged)
	hasPassed := c.State == Running && (r.GoodCheck == nil || c.Check.Okay)
	return c.Unchecked && hasGood && !hasPassed && c.PriorSickness == ""
}

// checksCatchUp reports whether the good revision's check is to be called in a cluster.
func (r *round) checksCatchUp(c *Cluster) bool {
	return r.isUnchecked(c) && c.online() && c.State == Running
}

// failsGoodCheck reports whether the good revision's check has failed in a cluster that is catching up. A new leader
// has no check results yet, so the flag in the unit record counts too.
func (r *round) failsGoodCheck(c *Cluster) bool {
	return r.checksCatchUp(c) && (c.Check.Failures >= model.CheckFailures || c.Unit != nil && c.Unit.FailsCheck)
}

// checkCatchUp sets the fields of a step that track the check after a catch-up.
func (r *round) checkCatchUp(c *Cluster, step *Step) {
	if step.Begins != 0 || step.InWave {
		step.Unchecked = step.Begins == CatchUp
		return
	}
	step.Unchecked = r.isUnchecked(c)
	if r.checksCatchUp(c) {
		step.CallsCheck, step.FailsCheck = true, r.failsGoodCheck(c)
	}
}

// stillBehind reports whether a complete rollout has left a cluster behind, and the cluster has not caught up yet.
func (r *round) stillBehind(c *Cluster) bool {
	return r.wasBehind[c.Name] && (c.offline() || !c.runsUpdate() || c.setAside)
}

// isCatchingUp reports whether a cluster that was left behind has received its new unit, and that unit does not run
// yet.
func (r *round) isCatchingUp(c *Cluster) bool {
	return r.wasBehind[c.Name] && c.changing() && c.PriorSickness == ""
}

// failsToCatchUp reports whether the unit of a catch-up fails, misses the deadline, or fails its check. Such a failure
// is only reported: a site that comes back after a week must not roll back the whole fleet.
func (r *round) failsToCatchUp(c *Cluster) bool {
	return r.isCatchingUp(c) && (c.fails() || c.TimeInPhase >= r.Deadline) || r.failsGoodCheck(c)
}

// catchUpFails is the gate (see gates.go) that stops further catch-ups while one is failing. A failure in a cluster
// with a maintenance window stops the catch-ups of all clusters with such windows, because windows are usually at
// night, when nobody can intervene. A failed check stops all catch-ups.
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
	return c.Window != nil && !c.NeverRanHere && fails
}
