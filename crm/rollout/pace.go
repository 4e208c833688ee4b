package rollout

import "time"

// pace holds the figures that limit how many clusters change together.
type pace struct {
	// allAtOnce means that releases need no waves.
	allAtOnce bool
	// size is that of a wave. begun counts the changes that this decision has admitted so far, by kind.
	size  int
	begun [CatchUp + 1]int
	// isUnprepared means that some cluster of the next wave of that kind is not prepared yet.
	isUnprepared [CatchUp + 1]bool
	// down counts the clusters without a running unit, and mostDown is the limit.
	down, mostDown int
	// left is how long the returns and catch-ups that are under way may still hold up the next ones.
	left time.Duration
	// awaitsCheck means that the check has yet to succeed in some cluster that runs the update.
	awaitsCheck bool
	// catchUpFails means that some cluster failsInWindow, and catchUpFailsCheck that some cluster failsGoodCheck.
	catchUpFails, catchUpFailsCheck bool
}

func (r *round) findPace() pace {
	total := len(r.all)
	p := pace{size: total, mostDown: total + 1, down: r.members.count(r.isDown)}
	p.catchUpFails, p.catchUpFailsCheck = r.hasWindows && r.all.any(r.failsInWindow), r.all.any(r.failsGoodCheck)
	if !r.parallel() {
		p.size, p.mostDown = r.Wave.Of(total, 1, 1), r.MaxUnavailable.Of(total, 1, 1)
		for _, c := range r.all.where(r.getsGood) {
			p.left = max(p.left, r.Deadline-c.For)
		}
	}
	hasPassed := func(c *Cluster) bool { return c.hasTried() && (!c.InWave || r.wave.passed) }
	needsFirst := r.OneFirst && r.Revision > 1 && !r.members.any(hasPassed)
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

// isDown reports whether a cluster counts against max_unavailable. It does not if a release could not mend
// it, because it would then hold up all others for ever.
func (r *round) isDown(c *Cluster) bool {
	isReached := !c.held() && !c.closed && c.Restoring == 0 && !c.skipped
	mendable := isReached && (c.Canary || !r.needsApproval)
	return c.online() && !c.Serves && mendable && !c.excused
}

func (r *round) tooManyDown() bool { return r.pace.down >= r.pace.mostDown }

// getsGood reports whether a cluster is on its way to the good revision. A unit that fails is not, so that it
// keeps no rejected revision in the other clusters.
func (r *round) getsGood(c *Cluster) bool {
	hasGood := c.Has == HasGood || c.Has == HasUpdate && r.Passed
	starts := c.Link == Online && c.State == Starting && !c.Untried && c.Excuse == ""
	isChecked := r.checksCatchUp(c) && c.Check.Unreached == "" && !r.failsGoodCheck(c)
	return hasGood && (starts || isChecked) && c.Revision == r.Good
}

// catchesUpInWaves reports whether a change is a catch-up that takes turns. A cluster that was offline catches
// up at once, since it may soon be gone again, unless it has a window.
func (r *round) catchesUpInWaves(c *Cluster, change Change) bool {
	return change == CatchUp && (!r.wasBehind[c.Name] || c.Window != nil)
}
