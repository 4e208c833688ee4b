package rollout

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// verdict is the phase of a rollout, and why it has it.
type verdict struct {
	phase   model.RolloutPhase
	reason  model.RolloutReason
	cause   model.RolloutCause
	message string
}

func progressing(reason model.RolloutReason, message string) verdict {
	return verdict{phase: model.RolloutProgressing, reason: reason, message: message}
}

func pausedFor(reason model.RolloutReason, cause model.RolloutCause, message string) verdict {
	return verdict{model.RolloutPaused, reason, cause, message}
}

// verdict determines the phase of the rollout. The first case that matches decides.
func (r *round) verdict() verdict {
	changing := slices.Concat(r.wave.blockers, r.beginning())
	failing := r.wave.blockers.where((*Cluster).fails)
	unverified := r.all.where(func(c *Cluster) bool { return c.Unverified && c.online() })
	forUser := r.firstWait(func(h Hold) bool { return h.Until == UntilUserActs })
	forFacts := r.firstWait(func(h Hold) bool { return h.IsReportable() && !h.LeavesClusterBehind() })
	prepares := r.firstWait(func(h Hold) bool { return h.IsReportable() && h.isPreparation() })
	next := r.firstWait(Hold.isPreparation)
	tooManyDown := r.firstWait(func(h Hold) bool { return h.Cause == model.CauseUnavailable })
	isQuiet := len(changing) == 0 && !r.members.any((*Cluster).changing)
	switch {
	case !r.open && forUser.Cause != "" && isQuiet:
		return pausedFor(model.RolloutHeld, forUser.Cause, forUser.Text)
	case !r.open && r.all.any(r.failsToCatchUp):
		text := fmt.Sprintf("revision %d is failing in %s, which was behind", r.Revision, r.all.where(r.failsToCatchUp))
		return verdict{phase: model.RolloutComplete, reason: model.RolloutFailing, message: text}
	case !r.open, r.completes:
		return verdict{phase: model.RolloutComplete, message: behindText(r.behind())}
	case r.MismatchMessage != "":
		return pausedFor(model.RolloutClustersDiffer, "", r.MismatchMessage)
	case r.givesUp():
		return r.givenUp()
	case r.absence.suspicious:
		lost := slices.Sorted(slices.Values(r.absence.lost))
		return pausedFor(model.RolloutClustersLost, "", model.NameList(lost)+" went offline after they began to change, and the revision may be the cause")
	case r.needsResume():
		return verdict{phase: r.previous.Phase, reason: r.previous.Reason, message: r.previous.Message}
	case r.Paused:
		return pausedFor(model.RolloutHeld, model.CausePaused, fmt.Sprintf("paused with %d of %d clusters done", r.all.count((*Cluster).runsUpdate), r.total()))
	case r.hasFailed():
		return verdict{phase: model.RolloutFailed, reason: r.failure.reason, message: r.failure.text}
	case len(failing) > 0:
		return progressing(model.RolloutFailing, "failing in "+failing.String())
	case r.wave.trouble != "":
		return progressing(r.wave.reason, r.wave.trouble)
	case len(r.wave.blockers) > 0 && !r.wave.blockers.any((*Cluster).online):
		return progressing(model.RolloutClustersOffline, waitsForOffline(changing, " in the middle of the wave"))
	case changing.any((*Cluster).queued):
		return verdict{model.RolloutProgressing, model.RolloutChanging, model.CauseQueued, queuedText(changing, r.UnknownTargets)}
	case len(changing) > 0:
		return progressing(model.RolloutChanging, waitsFor(changing, r.UnknownTargets))
	case !r.wave.done:
		return progressing(model.RolloutSoaking, r.soakText())
	case prepares.Cause != "":
		return verdict{model.RolloutProgressing, model.RolloutWaiting, prepares.Cause, prepares.String()}
	case next.Cause != "":
		return verdict{model.RolloutProgressing, model.RolloutChanging, next.Cause, "waiting for " + model.NameList(slices.Sorted(slices.Values(next.Clusters)))}
	case len(unverified) > 0:
		return verdict{model.RolloutProgressing, model.RolloutWaiting, model.CauseUnverified, "waiting for the first look at the units in " + unverified.String()}
	case tooManyDown.Cause != "":
		return verdict{model.RolloutProgressing, model.RolloutChanging, tooManyDown.Cause, "held: " + tooManyDown.Text}
	case r.needsApproval && !r.all.any(r.isAwaitedCanary):
		return r.askForApproval()
	case forUser.Cause != "":
		return pausedFor(model.RolloutHeld, forUser.Cause, forUser.Text)
	case r.LosesObjectsElsewhere:
		return pausedFor(model.RolloutHeld, objectsHold.Cause, objectsHold.Text)
	case forFacts.Cause != "":
		return verdict{model.RolloutProgressing, model.RolloutWaiting, forFacts.Cause, forFacts.String()}
	}
	return r.remainingVerdict()
}

// remainingVerdict continues the cases of verdict, for a rollout whose remaining clusters cannot change now.
func (r *round) remainingVerdict() verdict {
	if v, waits := r.windowVerdict(); waits {
		return v
	}
	switch unsaved := r.firstWait(Hold.IsReportable); {
	case unsaved.Cause != "":
		return verdict{model.RolloutProgressing, model.RolloutWaiting, unsaved.Cause, unsaved.String()}
	case len(r.absence.behind) > 0:
		return progressing(model.RolloutClustersOffline, waitsForOffline(r.absence.behind.where((*Cluster).offline), ""))
	case r.total() == 0:
		return progressing(model.RolloutChanging, "waiting for a cluster that matches")
	}
	return progressing(model.RolloutChanging, waitsFor(r.members.where((*Cluster).waits), r.UnknownTargets))
}

// isAwaitedCanary reports whether a cluster is a canary that answers, and that is still to get the update (the newest
// revision) once its turn comes or its maintenance window opens.
func (r *round) isAwaitedCanary(c *Cluster) bool {
	isLeftOut := c.frozen() || c.awaitsHealthyPeer || r.isSetBack(c) || c.followsDependency()
	return c.Canary && c.online() && c.Has != HasUpdate && !isLeftOut
}

// firstWait returns the first Hold (a reason to wait) that satisfies a predicate and keeps the update from a cluster,
// together with all clusters that have the same Hold. It ignores the sites whose results do not count for the rollout
// (r.optional), and also offline clusters once the rollout is complete.
func (r *round) firstWait(is func(Hold) bool) (first HeldClusters) {
	for i, c := range r.all {
		switch wait := r.steps[i].UpdateHold; {
		case r.optional[c], c.offline() && !r.open:
		case first.Cause == "" && is(wait), first.Cause != "" && wait == first.Hold:
			first = HeldClusters{wait, append(first.Clusters, c.Name)}
		}
	}
	return first
}

// givenUp returns the phase and the message for an update (the newest revision) that has failed and is given up.
func (r *round) givenUp() verdict {
	v := verdict{model.RolloutRolledBack, r.previous.Reason, r.previous.Cause, r.previous.Message}
	if !r.wasGivenUp() {
		v = verdict{phase: model.RolloutRolledBack, reason: r.failure.reason, message: r.Name + " was given up: " + r.failure.text}
	}
	if !r.abandoned() {
		if r.Fallback != FallbackRestore {
			v.cause = model.CauseNoGoodRevision
		}
		return v
	}
	if v.cause != model.CauseRollbackHindered {
		v.message += "; " + r.Hindrance
	}
	return verdict{model.RolloutFailed, v.reason, model.CauseRollbackHindered, v.message}
}

// askForApproval returns the phase and the message for a rollout that needs an approval, once each canary has passed or
// cannot run the revision.
func (r *round) askForApproval() verdict {
	const rest = "; the other clusters wait for an approval"
	var passed, unchanged, absent fleet
	for _, c := range r.all {
		switch {
		case !c.Canary:
		case c.Unchanged:
			unchanged = append(unchanged, c)
		case c.runsUpdate() && !c.behind():
			passed = append(passed, c)
		default:
			absent = append(absent, c)
		}
	}
	switch {
	case len(passed) > 0 && len(absent) > 0:
		return pausedFor(model.RolloutAwaitingApproval, "", fmt.Sprintf("it has passed in %s, and does not run in %s%s", passed, absent, rest))
	case len(passed) > 0:
		return pausedFor(model.RolloutAwaitingApproval, "", "it has passed in "+passed.String()+rest)
	case absent.any((*Cluster).frozen):
		return pausedFor(model.RolloutNoCanary, "", "no canary can run the revision: it is frozen, offline or failing in "+absent.String()+rest)
	case len(absent) > 0:
		return pausedFor(model.RolloutNoCanary, "", "no canary can run the revision: it is offline or failing in "+absent.String()+rest)
	case len(unchanged) > 0:
		return pausedFor(model.RolloutNoCanary, "", "no canary has tried the revision: it changes nothing in "+unchanged.String()+rest)
	}
	return pausedFor(model.RolloutNoCanary, "", "no canary can run the revision: no selected cluster is in "+model.NameList(r.Canaries())+rest)
}

func (r *round) total() int { return len(r.all) + len(r.UnknownTargets) }

// behind returns the clusters that the rollout goes on without: those that it skips, those that were failing before the
// update and still are (setAside), and those that are or were offline.
func (r *round) behind() fleet {
	if r.open {
		return r.all.where(func(c *Cluster) bool { return c.setAside || c.behind() && !r.optional[c] })
	}
	return r.all.where(func(c *Cluster) bool { return r.stillBehind(c) && (c.setAside || !r.optional[c]) })
}

// status returns the status to record.
func (r *round) status() model.RolloutStatus {
	v := r.verdict()
	s := model.RolloutStatus{
		Phase: v.phase, Reason: v.reason, Cause: v.cause, Message: v.message, Waits: r.waitsText(v),
		Generation: r.Generation, Revision: r.Revision, Group: r.Group, Members: listOf(r.Members), Total: uint32(r.total()),
		Updated: uint32(r.all.count((*Cluster).runsUpdate) - r.behind().count((*Cluster).runsUpdate)),
		Behind:  listOf(r.behind().names()),
		Missed:  listOf(r.all.where(hasMissed).names()), BackupFailed: listOf(r.all.where(hasFailedBackup).names()), Windows: r.windows,
		Unprepared: listOf(r.all.where(isUnprepared).names()), Excused: listOf(r.all.where(isExcused).names()),
		Unapproved: r.needsApproval, Proven: r.isProven(), Since: r.Now,
	}
	switch v.phase {
	case model.RolloutComplete:
	case model.RolloutRolledBack:
		s.Return = r.Fallback == FallbackRestore
	default:
		s.Return, s.Lost = r.Rollback, listOf(r.absence.lost)
	}
	if r.was(v.phase) && !r.showsProgress(s) {
		s.Since = r.previous.Since
	}
	return s
}

// showsProgress reports whether a status shows progress, which restarts the deadline.
func (r *round) showsProgress(s model.RolloutStatus) bool {
	moves := r.Progressed || s.Updated > r.previous.Updated || len(r.beginning()) > 0
	return s.Phase == model.RolloutProgressing && (moves || r.restartsDeadline(s.Reason))
}

// listOf converts names to the form of the lists in model.RolloutStatus: a pointer, which is nil for an empty list.
func listOf(names []string) *[]string {
	if len(names) == 0 {
		return nil
	}
	return &names
}
