package dispatch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// rollout holds the inputs that decide how far a rollout may go.
type rollout struct {
	spec model.Rollout
	// before is the last recorded rollout status.
	before *model.RolloutStatus
	// generation and revision identify what is being rolled out.
	generation, revision uint64
	// name is the revision's display name.
	name     string
	clusters []clusterState
	// unknown lists the targets that have no place.
	unknown []string
	// noAccess is plan.Plan.NoAccess.
	noAccess string
	// partial means that a revision is abandoned unless it comes up everywhere.
	partial bool
	// deadline applies if the spec sets none.
	deadline time.Duration
	// rollback is the target of a rollback.
	rollback rollbackTarget
	// stood is how long before has been unchanged; now is the time to record.
	stood time.Duration
	now   time.Time
	// returning means that this is a rollback to a good revision. spec then has no soak, canary or check.
	returning bool
	// unapproved means that only canaries may get the revision, see plan.NeedsApproval.
	unapproved bool
	// key is the deployment's key, for the commands that messages suggest.
	key string
	// opened means that a data grid that compiles has opened another shard, which is progress.
	opened bool
	// good means that the deployment runs everywhere, and that the revision has completed a rollout.
	good bool
}

// rollbackTarget says whether there is a revision to roll back to.
type rollbackTarget int

const (
	// rollbackUnknown: the revisions have not been read yet.
	rollbackUnknown rollbackTarget = iota
	// rollbackNone: no revision ever ran everywhere.
	rollbackNone
	// rollbackToCurrent: the last good revision is the one being rolled out.
	rollbackToCurrent
	// rollbackToEarlier: the last good revision is a different one.
	rollbackToEarlier
	// rollbackInexact: the last good revision is a different one, but its class is unknown or can't be
	// pinned yet.
	rollbackInexact
)

func (t rollbackTarget) isEarlier() bool { return t == rollbackToEarlier || t == rollbackInexact }

// progress is how far a rollout may go now.
type progress struct {
	status model.RolloutStatus
	// start holds the clusters in which the desired unit may be created.
	start map[string]bool
	// passed means that the current wave has passed. calls holds the units in which its check is to
	// be called.
	passed bool
	calls  []model.UnitStatus
	// again is the time until the result may change without an outside event; 0 means never.
	again time.Duration
	// asksRollbackTarget means that the rollback target must be known before deciding.
	asksRollbackTarget bool
}

// advance decides how far the rollout may go. It is pure.
func (r rollout) advance() progress {
	p := progress{start: map[string]bool{}}
	if r.carried(model.RolloutRolledBack) {
		p.status = *r.before
		return p
	}
	p.status = model.RolloutStatus{Generation: r.generation, Revision: r.revision, Total: uint32(len(r.clusters) + len(r.unknown))}
	if r.staysComplete() {
		r.catchUp(&p)
	} else {
		r.proceed(&p)
	}
	for _, place := range r.clusters {
		if place.stage == stageFresh && !slices.Contains(p.status.BehindClusters(), place.cluster) {
			p.status.Updated++
		}
	}
	p.status.Return = r.returning && p.status.Phase != model.RolloutComplete
	r.hold(&p)
	r.date(&p)
	return p
}

// proceed advances a rollout that is not complete yet.
func (r rollout) proceed(p *progress) {
	away := r.absence()
	p.status.Behind, p.status.Lost = listOf(away.behind), listOf(away.lost)
	wave := r.currentWave(away)
	p.passed = wave.passed
	switch {
	case r.stopped(model.RolloutFailed, model.RolloutCheckFailed), r.stopped(model.RolloutPaused, model.RolloutClustersLost):
		p.say(r.before.Phase, r.before.Reason, r.before.Message)
		p.passed = false
	case away.again && !r.spec.Paused:
		p.say(model.RolloutPaused, model.RolloutClustersLost, fmt.Sprintf("%s went offline after they began to change, and the revision may be the cause", model.NameList(away.lost)))
	case r.runsEverywhere(away) && wave.done && !r.awaitsApproval():
		p.say(model.RolloutComplete, "", behindText(away.behind))
		p.status.Lost = nil
	case r.spec.Paused:
		p.say(model.RolloutPaused, model.RolloutHeld, fmt.Sprintf("paused with %d of %d clusters done", r.count(stageFresh), p.status.Total))
	default:
		p.calls = wave.calls
		p.sooner(wave.soakLeft)
		r.goOn(p, wave, away)
		if p.status.Phase == model.RolloutProgressing && len(p.started(r.clusters)) > 0 {
			p.sooner(r.limit()) // check at the deadline, in case no response ever arrives
		}
	}
}

// runsEverywhere reports whether all clusters have the revision, except those that may stay behind.
// At least one must prove it.
func (r rollout) runsEverywhere(away absence) bool {
	lacking := func(place clusterState) bool { return place.stage != stageFresh && !place.offline }
	return len(r.unknown) == 0 && away.excused && !slices.ContainsFunc(r.clusters, lacking) &&
		(len(away.behind) == 0 || len(away.behind) < len(r.clusters))
}

// hold prevents held places from starting. If there is nothing else to wait for, it reports this in
// the status, and a user must decide how to continue.
func (r rollout) hold(p *progress) {
	held := 0
	var blocked []string
	for _, place := range r.clusters {
		if place.held {
			delete(p.start, place.cluster)
		}
		if !place.held || place.offline && p.status.Phase == model.RolloutComplete {
			continue
		}
		if held++; place.blocked {
			blocked = append(blocked, place.cluster)
		}
	}
	moving := slices.ContainsFunc(r.clusters, func(place clusterState) bool { return place.stage == stageMoving && !place.untouched })
	if held == 0 || moving || len(p.calls) > 0 || len(p.started(r.clusters)) > 0 {
		return
	}
	switch {
	case p.status.Phase != model.RolloutProgressing && p.status.Phase != model.RolloutComplete:
	case held > len(blocked):
		p.say(model.RolloutPaused, model.RolloutHeld, "objects would be lost")
	case r.noAccess != "":
		p.say(model.RolloutPaused, model.RolloutHeld, r.noAccess)
	default:
		p.status.Message = awaitingText(blocked)
	}
}

// goOn advances a rollout that is neither finished nor paused.
func (r rollout) goOn(p *progress, wave waveState, away absence) {
	reason, failure := r.failure(p, wave, away)
	wasFailed := r.staysFailed(away)
	if wasFailed && reason != model.RolloutCheckFailed {
		reason, failure = cmp.Or(r.before.Reason, model.RolloutNotRunning), r.before.Message
	}
	continues := r.continues() && reason != model.RolloutCheckFailed
	switch {
	case failure == "":
		r.nextWave(p, wave, away)
	case !wasFailed && !r.returning && (r.partial || r.spec.OnFailure == model.OnFailureRollback):
		r.giveUp(p, reason, failure)
	case continues && !wasFailed:
		r.nextWave(p, wave, away)
		over := !slices.ContainsFunc(r.clusters, clusterState.waits) && len(r.blockers(away)) == 0 && wave.done
		if over && p.status.Phase == model.RolloutProgressing || r.overdue(away) {
			p.say(model.RolloutFailed, reason, failure)
		}
	default:
		if continues || r.parallel() && reason != model.RolloutCheckFailed {
			r.nextWave(p, wave, away)
		}
		p.say(model.RolloutFailed, reason, failure)
	}
}

// continues reports whether the rollout goes on without the clusters in which it fails. A rollback
// does, or one broken cluster would keep the bad revision in the others.
func (r rollout) continues() bool { return r.returning || r.spec.OnFailure == model.OnFailureContinue }

// giveUp turns a failure into a rollback. If the rollback target is the revision that just failed,
// the rollout simply fails.
func (r rollout) giveUp(p *progress, reason model.RolloutReason, failure string) {
	switch r.rollback {
	case rollbackUnknown:
		p.asksRollbackTarget = true
		p.status.Phase = model.RolloutProgressing
	case rollbackToCurrent, rollbackInexact:
		p.say(model.RolloutFailed, reason, failure)
	default:
		p.say(model.RolloutRolledBack, reason, fmt.Sprintf("%s was given up: %s", r.name, failure))
	}
}

// date sets the time since which the status has been unchanged.
func (r rollout) date(p *progress) {
	p.status.Since = r.now
	if r.before == nil || !r.carried(p.status.Phase) {
		return
	}
	gotOn := p.status.Phase == model.RolloutProgressing &&
		(r.opened || p.status.Updated > r.before.Updated || len(p.started(r.clusters)) > 0 || r.restartsDeadline(p.status.Reason))
	if !gotOn {
		p.status.Since = r.before.Since
	}
}

// carried reports whether the rollout was in the given phase at the last reconcile.
func (r rollout) carried(phase model.RolloutPhase) bool {
	return r.before != nil && r.before.Generation == r.generation && r.before.Revision == r.revision && r.before.Phase == phase
}

// stopped reports whether the last reconcile left the rollout in a phase for a reason.
func (r rollout) stopped(phase model.RolloutPhase, reason model.RolloutReason) bool {
	return r.carried(phase) && r.before.Reason == reason
}

// parallel reports whether the size of a wave has no limit.
func (r rollout) parallel() bool { return r.spec.Way() == model.RolloutParallel }

func (r rollout) count(state rolloutStage) (n int) {
	for _, place := range r.clusters {
		if place.stage == state {
			n++
		}
	}
	return n
}

// say sets the phase, with its reason and message.
func (p *progress) say(phase model.RolloutPhase, reason model.RolloutReason, message string) {
	p.status.Phase, p.status.Reason, p.status.Message = phase, reason, message
}

// startAll starts all places. A change that is recorded for an offline cluster reaches it on its return,
// whatever was learned by then. So it is recorded only if no wave, check or max_offline has a say.
func (r rollout) startAll(p *progress) {
	for _, place := range r.clusters {
		unguarded := r.spec.MaxOffline == nil && (place.stage == stageEmpty || r.parallel() && r.spec.Check == nil)
		if !place.offline || unguarded {
			p.start[place.cluster] = true
		}
	}
}

// started returns the clusters that start now.
func (p *progress) started(places []clusterState) (clusters []string) {
	for _, place := range places {
		if p.start[place.cluster] && (place.stage == stageEmpty || place.stage == stageStale) {
			clusters = append(clusters, place.cluster)
		}
	}
	return clusters
}

func (p *progress) sooner(wait time.Duration) { p.again = sooner(p.again, wait) }

// sooner returns the shorter of two waits; 0 means forever.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

func waitsFor(clusters, unknown []string) string {
	var parts []string
	if len(clusters) > 0 {
		parts = append(parts, "waiting for "+model.NameList(clusters))
	}
	if len(unknown) > 0 {
		parts = append(parts, unknownMessage(unknown))
	}
	return strings.Join(parts, "; ")
}
