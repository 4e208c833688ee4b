package rollout

import (
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// A gate returns why a cluster must not begin a change now, or the zero Hold.
type gate func(r *round, c *Cluster, change Change) Hold

// gates are asked in this order, and the first objection is the one that users see.
var gates = []gate{
	unverified, planned, offline, paused, stopped, discord, approval, restoring, setBack, backupFailed, unprepared, window,
	catchUpFails, unjudged, previousWave, maxUnavailable, prepared,
}

// Hold is the objection of a gate.
type Hold struct {
	// Cause is for programs, and Text for people. Text does not name the cluster, and must not change while
	// the facts stay the same, because each change of the status is a write.
	Cause model.RolloutCause
	Text  string
	Until Until
}

// Until says how a Hold ends, and so how the status shows it.
type Until uint8

const (
	// UntilFactsChange leaves the rollout Progressing. If nothing else is left, its reason is Waiting, which
	// has no deadline.
	UntilFactsChange Until = iota
	// UntilUserActs pauses the rollout with the reason Held, if nothing else is left.
	UntilUserActs
	// UntilItsTurn is the rollout's own order, which the phase and its message describe anyway.
	UntilItsTurn
)

// IsNotable reports whether the hold is more than a wait for the cluster's turn.
func (h Hold) IsNotable() bool { return h.Cause != "" && h.Until != UntilItsTurn }

// LeavesBehind reports whether the rollout goes on without the cluster, while the leader keeps preparing that.
func (h Hold) LeavesBehind() bool {
	return h.Cause == model.CauseBackupFailed || h.Cause == model.CauseUnprepared
}

func (r *round) firstHold(c *Cluster, change Change) Hold {
	if c.parts != nil && (change == Return || change == Repair) {
		c = c.withFactsOf(r.freestPart(c, change))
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

// unverified holds all changes until we know what the cluster runs.
func unverified(r *round, c *Cluster, _ Change) Hold {
	switch {
	case r.Differs != "":
		return Hold{model.CauseUnverified, "the clusters run something else than is recorded", UntilItsTurn}
	case c.Unverified:
		return Hold{model.CauseUnverified, "its units have yet to be compared with their records", UntilItsTurn}
	}
	return Hold{}
}

// planned passes on the objection of the plan that the cluster would get: objects at stake, or missing access.
func planned(_ *round, c *Cluster, change Change) Hold {
	if change == Release {
		return c.UpdateHold
	}
	return c.GoodHold
}

const fullText = "its volume is or was full, so it counts as offline"

var faltering = Hold{model.CauseOffline, "it does not answer at the moment", UntilItsTurn}

// offline holds the changes of an offline or faltering cluster, because a recorded change would reach it on its return,
// whatever was learned by then. The exception is a change that nothing else guards. A volume that was full
// allows no exception: the change would arrive at once, and may restart the data grid.
func offline(r *round, c *Cluster, change Change) Hold {
	protectsUnit := c.Has != HasNone && (r.Check != nil || c.Window != nil || r.needsBackup(c, change))
	unguarded := change == Repair || r.pace.allAtOnce && !protectsUnit
	switch {
	case c.Link == Online, unguarded && r.MaxOffline == nil && c.Full != model.FullEarlier:
		return Hold{}
	case c.Link == Faltering:
		return faltering
	case c.Broken && c.Full == "" && (change == Return || change == Repair):
		return Hold{} // the rejected revision must not be the one that starts after the repair
	case c.Broken:
		return Hold{model.CauseOffline, "its machine or its volume is down, so it counts as offline", UntilItsTurn}
	case c.Full != "":
		return Hold{model.CauseOffline, fullText, UntilItsTurn}
	}
	return Hold{model.CauseOffline, "it is offline", UntilItsTurn}
}

// paused lets only repairs through. A rollback lifts a pause, so one that holds a return was given later.
func paused(r *round, _ *Cluster, change Change) Hold {
	if !r.Paused || change == Repair {
		return Hold{}
	}
	return Hold{model.CausePaused, "the deployment is paused", UntilFactsChange}
}

// stopped holds the releases of a rollout that has failed. It also holds all changes for the moment in which
// another revision becomes the good one.
func stopped(r *round, c *Cluster, change Change) Hold {
	switch {
	case r.completes, r.givesUp() && r.Fallback != FallbackHindered:
		return Hold{model.CauseStopped, "the rollout is ending", UntilItsTurn}
	case change != Release, r.goesOnIn(c):
		return Hold{}
	}
	return Hold{model.CauseStopped, "the rollout has stopped", UntilItsTurn}
}

// discord holds the releases of a group until a user makes its members agree.
func discord(r *round, _ *Cluster, change Change) Hold {
	if change != Release {
		return Hold{}
	}
	return r.Discord
}

// approval lets only canaries have an update that needs an approval.
func approval(r *round, c *Cluster, change Change) Hold {
	if change != Release || !r.needsApproval || c.Canary {
		return Hold{}
	}
	return Hold{model.CauseApproval, "it waits for an approval", UntilItsTurn}
}

// previousWave starts a wave when the one before it has passed, and limits its size. Releases have waves of
// their own, so that a cluster that can't return holds up no newer revision.
func previousWave(r *round, c *Cluster, change Change) Hold {
	var waits bool
	switch {
	case change == Release && !r.pace.allAtOnce:
		// A wave would not wait for an optional site, so the site runs the good revision first.
		waits = !r.wave.passed || r.optional[c] || r.pace.begun[Release] >= r.pace.size
	case change == Release:
		// Its window has opened later, or it was offline. A hold would cancel a preparation that has begun.
		waits = r.pace.awaitsCheck && c.Has != HasNone && !c.Turn.Begun && !c.Backup.Begun
	case change == Return, r.catchesUpInWaves(c, change):
		waits = !r.parallel() && (r.pace.left > 0 || r.pace.begun[Return]+r.pace.begun[CatchUp] >= r.pace.size)
	}
	if !waits {
		return Hold{}
	}
	return Hold{model.CauseWave, "it waits for its wave", UntilItsTurn}
}

// maxUnavailable leaves a cluster that serves alone while too many others don't.
func maxUnavailable(r *round, c *Cluster, change Change) Hold {
	limited := change == Release && !r.pace.allAtOnce || change == CatchUp && !r.wasBehind[c.Name]
	if !limited || !c.Serves || !r.tooManyDown() {
		return Hold{}
	}
	return Hold{model.CauseUnavailable, fmt.Sprintf("%d of %d clusters have no running unit", r.pace.down, len(r.members)), UntilItsTurn}
}
