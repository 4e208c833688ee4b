package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file says whether a rollout is under way, which clusters it is judged by, and when it has passed.

// was reports whether the last decision left this rollout in a phase.
func (r *round) was(phase model.RolloutPhase) bool {
	return r.previous.Phase == phase && r.previous.Revision == r.Revision && r.previous.Generation == r.Generation
}

// wasFor is was with a reason.
func (r *round) wasFor(phase model.RolloutPhase, reason model.RolloutReason) bool {
	return r.was(phase) && r.previous.Reason == reason
}

// wasComplete reports whether the update has been rolled out. A new policy does not change that, and neither does
// a hold that has left no cluster to change.
func (r *round) wasComplete() bool {
	if !r.Passed || r.Rollback || r.previous.Revision != r.Revision {
		return false
	}
	wasHeld := r.previous.Cause == model.CauseUnverified || r.previous.Cause == model.CauseObjects
	return r.previous.Phase == model.RolloutComplete || wasHeld && !r.all.any((*Cluster).waits)
}

// isOpen reports whether the update is being rolled out. A complete rollout opens again if its units change
// without a new revision, as they do when their places change.
func (r *round) isOpen() bool {
	reopens := func(c *Cluster) bool {
		changes := c.Has == HasOther && !r.wasBehind[c.Name]
		return !c.Untried && (changes || c.Unverified && c.online())
	}
	isHeld := r.Differs != "" || r.HeldElsewhere
	return !r.Unplanned && (!r.wasComplete() || isHeld || r.all.any(reopens))
}

// isActive reports whether the rollout goes on by itself.
func (r *round) isActive() bool {
	waitsForUser := r.Paused || r.needsResume() || r.Differs != ""
	return r.open && !r.completes && !waitsForUser && !r.givesUp()
}

// findMembers sets members and optional.
func (r *round) findMembers() {
	r.members = r.all
	if !r.all.any(func(c *Cluster) bool { return c.Untried || c.aside }) {
		return
	}
	// The first revision needs all sites that answer, or it would be complete as soon as one runs it.
	othersProve := r.Good != 0 && r.all.any(func(c *Cluster) bool { return !c.Untried && c.online() })
	overdue := r.all.any((*Cluster).runsUpdate) && (r.was(model.RolloutFailed) || r.stalled(model.RolloutChanging) >= r.Deadline)
	othersMayRun := r.all.any(mayRun)
	r.optional = map[*Cluster]bool{}
	for _, c := range r.all {
		dispensable := !r.open || othersProve || overdue
		isNew := r.mayBeOptional(c) && (dispensable || othersMayRun && !mayRun(c))
		r.optional[c] = isNew || c.aside && r.open
	}
	r.members = r.all.where(func(c *Cluster) bool { return !r.optional[c] })
}

// mayBeOptional reports whether a site has nothing to protect, so that its failure says little about the update.
func (r *round) mayBeOptional(c *Cluster) bool { return c.Untried && !r.isCanary(c) }

// mayRun reports whether nothing is known to keep a cluster from running the update.
func mayRun(c *Cluster) bool {
	claimHolds := c.Unit != nil && c.Unit.Reason == model.ReasonObjectsAtStake
	return c.online() && !c.held() && !c.fails() && !claimHolds
}

// isCanary reports whether a cluster must pass before a user can approve the update.
func (r *round) isCanary(c *Cluster) bool { return c.Canary && r.Unapproved }

// findsApprovalNeeded reports whether the update needs an approval: it does from the moment at which it would
// reach more than its canaries, whichever clusters leave afterwards.
func (r *round) findsApprovalNeeded() bool {
	before := r.previous.Revision == r.Revision && (r.previous.Unapproved || r.previous.Reason.NeedsApproval())
	return r.Unapproved && (before || r.all.any(func(c *Cluster) bool { return !c.Canary && c.Has != HasUpdate }))
}

// mayPass reports whether nothing but its clusters' progress keeps the update from passing.
func (r *round) mayPass() bool {
	switch {
	case r.needsResume(), r.wasGivenUp(), r.Differs != "", r.needsApproval:
		return false
	case r.HeldElsewhere, !r.Passed && r.members.any((*Cluster).held):
		return false
	}
	return len(r.Unknown) == 0
}

// hasPassed reports whether the update has all that it needs to be complete.
func (r *round) hasPassed() bool {
	lacks := func(c *Cluster) bool { return c.online() && (!c.runsUpdate() && !c.skipped || c.Unverified) }
	if !r.mayPass() || r.members.any(lacks) || !r.absence.excused {
		return false
	}
	return !r.ranNowhere() && r.wave.done && !r.failure.isOfModule
}

// ranNowhere reports whether all clusters that could have tried the update are behind.
func (r *round) ranNowhere() bool {
	if r.Passed {
		return len(r.absence.behind) == len(r.members) && r.members.any(func(c *Cluster) bool { return !c.skipped })
	}
	skipsAChange := r.members.any(func(c *Cluster) bool { return c.behind() && !c.Unchanged })
	return len(r.absence.behind) == len(r.members) || skipsAChange && !r.members.any((*Cluster).hasTried)
}

// absence describes the offline clusters of an open rollout.
type absence struct {
	// behind are the skipped and the offline clusters that have not passed with the update. excused means that the
	// rollout need not wait for them.
	behind  fleet
	excused bool
	// mayLose is the same without the unprepared ones, which must not make a rollout fail.
	mayLose bool
	// lost lists the clusters that the rollout has left behind in the middle of their wave, even if
	// they are back. suspicious means that it has just grown beyond one, so the update may be the cause.
	lost       []string
	suspicious bool
}

func (r *round) findAbsence() absence {
	a := absence{behind: r.members.where((*Cluster).behind)}
	spare := r.MaxOffline.AtMost(len(r.members)) - len(a.behind) + a.behind.count((*Cluster).frozen)
	a.excused, a.mayLose = r.Rollback || spare >= 0, r.Rollback || spare+a.behind.count(isUnprepared) >= 0
	if r.previous.Revision == r.Revision {
		a.lost = slices.Clone(r.previous.LostClusters())
	}
	if r.Rollback || !a.mayLose {
		return a
	}
	for _, c := range a.behind {
		if c.lost() && !slices.Contains(a.lost, c.Name) {
			a.lost = append(a.lost, c.Name)
			a.suspicious = len(a.lost) > 1 && !r.Paused
		}
	}
	return a
}
