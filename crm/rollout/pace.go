package rollout

import "time"

// pace holds the figures that limit how many clusters change together. A set of clusters that change together is a
// wave.
type pace struct {
	// allAtOnce means that releases need no waves.
	allAtOnce bool
	// size is the size of a wave. begun counts the changes that this decision has started so far, by kind of change.
	size  int
	begun [CatchUp + 1]int
	// isUnprepared says, for each kind of change, whether some cluster of the next wave is not prepared yet.
	isUnprepared [CatchUp + 1]bool
	// down counts the clusters without a running unit, and maxDown is the limit from max_unavailable.
	down, maxDown int
	// left is how much longer the next wave of changes to the good revision (the newest one that has passed) may have
	// to wait for such changes that are in progress.
	left time.Duration
	// awaitsCheck means that the check has yet to succeed in some cluster that runs the update (the newest revision).
	awaitsCheck bool
	// These fields concern catch-ups, which give the good revision to a cluster that runs an older one. catchUpFails
	// means that the catch-up of some cluster with a maintenance window is failing. catchUpFailsCheck means that some
	// cluster has caught up and fails the good revision's check.
	catchUpFails, catchUpFailsCheck bool
}

func (r *round) findPace() pace {
	total := len(r.all)
	p := pace{size: total, maxDown: total + 1, down: r.members.count(r.isDown)}
	p.catchUpFails, p.catchUpFailsCheck = r.hasWindows && r.all.any(r.failsInWindow), r.all.any(r.failsGoodCheck)
	if !r.parallel() {
		p.size, p.maxDown = r.Wave.Of(total, 1, 1), r.MaxUnavailable.Of(total, 1, 1)
		for _, c := range r.all.where(r.getsGood) {
			p.left = max(p.left, r.Deadline-c.TimeInPhase)
		}
	}
	hasPassed := func(c *Cluster) bool { return c.hasTried() && (!c.InWave || r.wave.passed) }
	needsFirst := r.OneSiteFirst && r.Revision > 1 && !r.members.any(hasPassed)
	if needsFirst {
		p.size = 1
	}
	p.awaitsCheck = r.Check != nil && r.members.any(func(c *Cluster) bool { return isTested(c) && !c.Check.Okay })
	p.allAtOnce = !r.needsApproval && (r.parallel() && !needsFirst || r.protectsNothing())
	return p
}

// protectsNothing reports whether no cluster has an old unit, and no wave is being tested.
func (r *round) protectsNothing() bool {
	hasOld := func(c *Cluster) bool { return c.Has != HasNone && c.Has != HasUpdate }
	inWave := func(c *Cluster) bool { return c.InWave }
	return !r.all.any(hasOld) && (r.wave.passed || !r.members.any(inWave))
}

// isDown reports whether a cluster counts against max_unavailable. A cluster that the release cannot reach, and so
// cannot fix, does not count, because it would block all other clusters for ever.
func (r *round) isDown(c *Cluster) bool {
	isReached := !c.held() && !c.closed && c.Restoring == 0 && !c.skipped
	mendable := isReached && !c.awaitsDependency() && (c.Canary || !r.needsApproval)
	return c.online() && !c.Serves && mendable && !c.excused
}

func (r *round) tooManyDown() bool { return r.pace.down >= r.pace.maxDown }

// getsGood reports whether a cluster is in the middle of changing to the good revision. A failing unit does not count,
// so that it does not keep other clusters on a rejected revision.
func (r *round) getsGood(c *Cluster) bool {
	hasGood := c.Has == HasGood || c.Has == HasUpdate && r.Passed
	starts := c.Link == Online && c.State == Starting && !c.NeverRanHere && c.PriorSickness == ""
	isChecked := r.checksCatchUp(c) && c.Check.UnreachedReason == "" && !r.failsGoodCheck(c)
	return hasGood && (starts || isChecked) && c.Revision == r.Good
}

// catchesUpInWaves reports whether a change is a catch-up that must wait for its wave. If a cluster was left behind
// while it was offline, and has no maintenance window, it catches up at once, because it may soon be offline again.
func (r *round) catchesUpInWaves(c *Cluster, change Change) bool {
	return change == CatchUp && (!r.wasBehind[c.Name] || c.Window != nil)
}
