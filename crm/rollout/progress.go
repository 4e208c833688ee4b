package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file decides whether a rollout is in progress, which clusters count for its result, and when the update (the
// newest revision) has passed.

// was reports whether the last decision left this rollout in the given phase.
func (r *round) was(phase model.RolloutPhase) bool {
	return r.previous.Phase == phase && r.previous.Revision == r.Revision && r.previous.Generation == r.Generation
}

// wasFor reports whether the last decision left this rollout in the given phase for the given reason.
func (r *round) wasFor(phase model.RolloutPhase, reason model.RolloutReason) bool {
	return r.was(phase) && r.previous.Reason == reason
}

// wasComplete reports whether the update has already been rolled out. A change of the rollout settings does not reopen
// the rollout. If no cluster is left to change, the update also counts as rolled out while the status shows a wait for
// units to be compared with their records, or a wait because objects would be lost.
func (r *round) wasComplete() bool {
	if !r.Passed || r.Rollback || r.previous.Revision != r.Revision {
		return false
	}
	wasHeld := r.previous.Cause == model.CauseUnverified || r.previous.Cause == model.CauseObjects
	return r.previous.Phase == model.RolloutComplete || wasHeld && !r.all.any((*Cluster).waits)
}

// isOpen reports whether the update is being rolled out. A complete rollout opens again if its units change without a
// new revision, as they do after a change of placement.
func (r *round) isOpen() bool {
	reopens := func(c *Cluster) bool {
		changes := c.Has == HasOther && !r.wasBehind[c.Name]
		return !c.NeverRanHere && (changes || c.Unverified && c.online())
	}
	isHeld := r.MismatchMessage != "" || r.LosesObjectsElsewhere
	return !r.Unplanned && (!r.wasComplete() || isHeld || r.all.any(reopens))
}

// isActive reports whether the rollout goes on by itself.
func (r *round) isActive() bool {
	waitsForUser := r.Paused || r.needsResume() || r.MismatchMessage != ""
	return r.open && !r.completes && !waitsForUser && !r.givesUp()
}

// findMembers splits the clusters into those whose results count for the update (r.members) and those whose results do
// not (r.optional).
func (r *round) findMembers() {
	r.members = r.all
	if !r.all.any(func(c *Cluster) bool { return c.NeverRanHere || c.setAside }) {
		return
	}
	// For the first revision, all sites that answer must count. Otherwise its rollout would be complete as soon as one
	// site runs it.
	othersProve := r.Good != 0 && r.all.any(func(c *Cluster) bool { return !c.NeverRanHere && c.online() })
	overdue := r.all.any((*Cluster).runsUpdate) && (r.was(model.RolloutFailed) || r.stalled(model.RolloutChanging) >= r.Deadline)
	othersMayRun := r.all.any(mayRun)
	r.optional = map[*Cluster]bool{}
	for _, c := range r.all {
		dispensable := !r.open || othersProve || overdue
		isNew := r.mayBeOptional(c) && (dispensable || othersMayRun && !mayRun(c))
		r.optional[c] = isNew || c.setAside && r.open
	}
	r.members = r.all.where(func(c *Cluster) bool { return !r.optional[c] })
}

// mayBeOptional reports whether a site may be left out of the rollout's result. That is so if the site is no canary and
// has never run the deployment: it has nothing to lose, and its failure says little about the update.
func (r *round) mayBeOptional(c *Cluster) bool { return c.NeverRanHere && !r.isCanary(c) }

// mayRun reports whether nothing is known to keep a cluster from running the update.
func mayRun(c *Cluster) bool {
	claimHolds := c.Unit != nil && c.Unit.Reason == model.ReasonObjectsAtStake
	isHeld := c.held() || c.awaitsDependency() || claimHolds
	return c.online() && !c.fails() && !isHeld
}

// isCanary reports whether a cluster must pass before a user can approve the update.
func (r *round) isCanary(c *Cluster) bool { return c.Canary && r.Unapproved }

// findsApprovalNeeded reports whether the update needs a user's approval. An unapproved update needs one as soon as
// some selected cluster that is no canary lacks it. The need then remains, even if that cluster is no longer selected
// later.
func (r *round) findsApprovalNeeded() bool {
	before := r.previous.Revision == r.Revision && (r.previous.Unapproved || r.previous.Reason.NeedsApproval())
	return r.Unapproved && (before || r.all.any(func(c *Cluster) bool { return !c.Canary && c.Has != HasUpdate }))
}

// mayPass reports whether the update needs nothing but progress in its clusters to pass.
func (r *round) mayPass() bool {
	switch {
	case r.needsResume(), r.wasGivenUp(), r.MismatchMessage != "", r.needsApproval:
		return false
	case r.LosesObjectsElsewhere, !r.Passed && r.members.any((*Cluster).held):
		return false
	}
	return len(r.UnknownTargets) == 0
}

// hasPassed reports whether the update has all that it needs to be complete.
func (r *round) hasPassed() bool {
	lacks := func(c *Cluster) bool { return c.online() && (!c.runsUpdate() && !c.skipped || c.Unverified) }
	if !r.mayPass() || r.members.any(lacks) || !r.absence.excused {
		return false
	}
	return !r.ranNowhere() && r.wave.done && !r.failure.isOfModule
}

// ranNowhere reports whether the rollout has left behind all clusters that could have tried the update.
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
	// rollout need not wait for them, because max_offline allows that many or because it is a rollback.
	behind  fleet
	excused bool
	// mayLose is like excused, but does not count the clusters whose preparation is late, because they must not make a
	// rollout fail.
	mayLose bool
	// lost lists the clusters that went offline while the update was being started or tested there, even if they are
	// back. suspicious means that this list has just grown and has more than one entry, so the update may be the cause.
	lost       []string
	suspicious bool
}

func (r *round) findAbsence() absence {
	a := absence{behind: r.members.where((*Cluster).behind)}
	isExempt := func(c *Cluster) bool { return c.frozen() || c.followsDependency() }
	spare := r.MaxOffline.AtMost(len(r.members)) - len(a.behind) + a.behind.count(isExempt)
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
