package rollout

import (
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// A gate returns why a cluster must not begin a change now, or the zero Hold.
type gate func(r *round, c *Cluster, change Change) Hold

// gates lists the gates in the order in which they are evaluated. Users see the first Hold that a gate returns.
var gates = []gate{
	unverified, planned, offline, paused, stopped, groupConflict, approval, restoring, setBack, backupFailed, unprepared,
	dependency, window, catchUpFails, healthyPeerFirst, previousWave, maxUnavailable, prepared,
}

// Hold is a reason why a cluster must wait before it changes. The zero value means that the cluster need not wait.
type Hold struct {
	// Cause is for programs, and Text for people. Text does not name the cluster, and must not change while
	// the facts stay the same, because each change of the status is a write.
	Cause model.RolloutCause
	Text  string
	// Until says what ends the wait.
	Until HoldEnd
}

// HoldEnd says what ends a Hold. That determines how the status shows the Hold.
type HoldEnd uint8

const (
	// UntilFactsChange is a wait that ends without a user's action, and leaves the rollout Progressing. If the rollout
	// has nothing else to do, the reason in its status is Waiting, which has no deadline.
	UntilFactsChange HoldEnd = iota
	// UntilUserActs needs a user's action. If the rollout has nothing else to do, it pauses with the reason Held.
	UntilUserActs
	// UntilItsTurn is an ordinary wait in the order of the rollout. The phase and its message already describe it, so
	// the status does not list it.
	UntilItsTurn
)

// IsReportable reports whether the status should list the Hold, because it is more than an ordinary wait for the
// cluster's turn.
func (h Hold) IsReportable() bool { return h.Cause != "" && h.Until != UntilItsTurn }

// LeavesClusterBehind reports whether the rollout goes on without the cluster, while the leader keeps preparing the
// cluster for its change.
func (h Hold) LeavesClusterBehind() bool {
	return h.Cause == model.CauseBackupFailed || h.Cause == model.CauseUnprepared
}

func (r *round) firstHold(c *Cluster, change Change) Hold {
	if c.parts != nil && (change == ReturnToGood || change == Repair) {
		c = c.withFactsOf(r.leastBlockedPart(c, change))
	}
	return r.firstOf(gates, c, change)
}

func (r *round) firstOf(asked []gate, c *Cluster, change Change) Hold {
	for _, objects := range asked {
		if hold := objects(r, c, change); hold != (Hold{}) {
			return hold
		}
	}
	return Hold{}
}

// unverified blocks all changes until we know what the cluster runs.
func unverified(r *round, c *Cluster, _ Change) Hold {
	switch {
	case r.MismatchMessage != "":
		return Hold{model.CauseUnverified, "the clusters run something else than is recorded", UntilItsTurn}
	case c.Unverified:
		return Hold{model.CauseUnverified, "its units have yet to be compared with their records", UntilItsTurn}
	}
	return Hold{}
}

// planned blocks a change if the plan of the revision that the cluster would get cannot be applied there, because
// objects would be lost or access to Kubernetes is missing.
func planned(_ *round, c *Cluster, change Change) Hold {
	if change == Release {
		return c.UpdateHold
	}
	return c.GoodHold
}

const fullText = "its volume is or was full, so it counts as offline"

var unresponsiveHold = Hold{model.CauseOffline, "it does not answer at the moment", UntilItsTurn}

// offline blocks the changes of an offline or unresponsive cluster. A change that is recorded now would reach the
// cluster when it comes back, even if the revision had turned out bad by then. A change is allowed all the same if the
// rollout takes no precautions for it: no waves, check, window, backup or max_offline. That exception does not apply to
// a cluster that counts as offline because its volume was full. Such a cluster answers, so the change would arrive at
// once and might restart the data grid.
func offline(r *round, c *Cluster, change Change) Hold {
	protectsUnit := c.Has != HasNone && (r.Check != nil || c.Window != nil || r.needsBackup(c, change))
	unguarded := change == Repair || r.pace.allAtOnce && !protectsUnit
	switch {
	case c.Link == Online, unguarded && r.MaxOffline == nil && c.VolumeFull != model.FullEarlier:
		return Hold{}
	case c.Link == Unresponsive:
		return unresponsiveHold
	case c.InfrastructureDown && c.VolumeFull == "" && (change == ReturnToGood || change == Repair):
		return Hold{} // the rejected revision must not be the one that starts after the repair
	case c.InfrastructureDown:
		return Hold{model.CauseOffline, "its machine or its volume is down, so it counts as offline", UntilItsTurn}
	case c.VolumeFull != "":
		return Hold{model.CauseOffline, fullText, UntilItsTurn}
	}
	return Hold{model.CauseOffline, "it is offline", UntilItsTurn}
}

// paused blocks all changes of a paused deployment, except repairs of missing units. It blocks a rollback too.
// Requesting a rollback lifts the pause, so if the deployment is paused during a rollback, the user has paused it again
// on purpose.
func paused(r *round, _ *Cluster, change Change) Hold {
	if !r.Paused || change == Repair {
		return Hold{}
	}
	return Hold{model.CausePaused, "the deployment is paused", UntilFactsChange}
}

// stopped blocks the releases of a rollout that has failed. It also blocks all changes in the decision that completes
// or gives up the rollout, because the good revision (the newest one that has passed) is about to be a different one.
func stopped(r *round, c *Cluster, change Change) Hold {
	switch {
	case r.completes, r.givesUp() && r.Fallback != FallbackHindered:
		return Hold{model.CauseStopped, "the rollout is ending", UntilItsTurn}
	case change != Release, r.goesOnIn(c):
		return Hold{}
	}
	return Hold{model.CauseStopped, "the rollout has stopped", UntilItsTurn}
}

// groupConflict blocks the releases of a group of deployments that share one rollout, if their settings conflict. A
// user must resolve the conflict.
func groupConflict(r *round, _ *Cluster, change Change) Hold {
	if change != Release {
		return Hold{}
	}
	return r.ConflictHold
}

// approval lets only the canary clusters get a revision that still needs a user's approval.
func approval(r *round, c *Cluster, change Change) Hold {
	if change != Release || !r.needsApproval || c.Canary {
		return Hold{}
	}
	return Hold{model.CauseApproval, "it waits for an approval", UntilItsTurn}
}

// previousWave starts a wave (a set of clusters that change together) only when the previous wave has passed, and
// limits the size of the wave. Releases of the newest revision are counted apart from changes to the good revision, so
// that a cluster that cannot roll back does not delay a newer revision.
func previousWave(r *round, c *Cluster, change Change) Hold {
	var waits bool
	switch {
	case change == Release && !r.pace.allAtOnce:
		// A wave would not wait for an optional site (see round.optional), so such a site gets the good revision first.
		waits = !r.wave.passed || r.optional[c] || r.pace.begun[Release] >= r.pace.size
	case change == Release:
		// In a rollout without waves, a cluster changes later than the others only if its window opened later, or if it
		// was offline. Such a cluster waits until the check has succeeded in the clusters that have already changed. It
		// does not wait if its preparation has begun, because waiting would cancel the preparation.
		waits = r.pace.awaitsCheck && c.Has != HasNone && !c.Preparation.Begun && !c.Backup.Begun
	case change == ReturnToGood, r.catchesUpInWaves(c, change):
		waits = !r.parallel() && (r.pace.left > 0 || r.pace.begun[ReturnToGood]+r.pace.begun[CatchUp] >= r.pace.size)
	}
	if !waits {
		return Hold{}
	}
	return Hold{model.CauseWave, "it waits for its wave", UntilItsTurn}
}

// maxUnavailable blocks the change of a serving cluster while too many other clusters have no running unit.
func maxUnavailable(r *round, c *Cluster, change Change) Hold {
	limited := change == Release && !r.pace.allAtOnce || change == CatchUp && !r.wasBehind[c.Name]
	if !limited || !c.Serves || !r.tooManyDown() {
		return Hold{}
	}
	return Hold{model.CauseUnavailable, fmt.Sprintf("%d of %d clusters have no running unit", r.pace.down, len(r.members)), UntilItsTurn}
}
