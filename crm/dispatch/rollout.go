package dispatch

import (
	"fmt"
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
	// opened means that a data grid that compiles has opened another shard, which is progress.
	opened bool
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
)

// progress is how far a rollout may go now.
type progress struct {
	status model.RolloutStatus
	// start holds the clusters in which the desired unit may be created.
	start map[string]bool
	// again is the time until the result may change without an outside event; 0 means never.
	again time.Duration
	// asksRollbackTarget means that the rollback target must be known before deciding.
	asksRollbackTarget bool
}

// advance decides how far the rollout may go. It is pure.
func (r rollout) advance() progress {
	p := progress{start: map[string]bool{}}
	p.status = model.RolloutStatus{
		Generation: r.generation, Revision: r.revision,
		Updated: uint32(r.count(stageFresh)), Total: uint32(len(r.clusters) + len(r.unknown)),
	}
	switch {
	case r.carried(model.RolloutRolledBack):
		p.status = *r.before
		return p
	case p.status.Updated == p.status.Total:
		p.status.Phase = model.RolloutComplete
	case r.carried(model.RolloutComplete) && (r.parallel() || r.count(stageStale) == 0):
		// Any missing unit was lost or has moved, and is restored at once.
		p.status.Phase = model.RolloutComplete
		p.startAll(r.clusters)
	case r.spec.Paused:
		p.status.Phase = model.RolloutPaused
		p.status.Message = fmt.Sprintf("paused with %d of %d clusters done", p.status.Updated, p.status.Total)
	default:
		r.goOn(&p)
		if p.status.Phase == model.RolloutProgressing && len(p.started(r.clusters)) > 0 {
			p.sooner(r.limit()) // check at the deadline, in case no response ever arrives
		}
	}
	r.hold(&p)
	r.date(&p)
	return p
}

// hold prevents held places from starting. If there is nothing else to wait for, it reports this in
// the status, and a user must decide how to continue.
func (r rollout) hold(p *progress) {
	held := 0
	var blocked []string
	for _, place := range r.clusters {
		if place.held {
			held++
			delete(p.start, place.cluster)
		}
		if place.blocked {
			blocked = append(blocked, place.cluster)
		}
	}
	if held == 0 || r.count(stageMoving) > 0 || len(p.started(r.clusters)) > 0 {
		return
	}
	switch {
	case p.status.Phase != model.RolloutProgressing && p.status.Phase != model.RolloutComplete:
	case held > len(blocked):
		p.status.Phase, p.status.Message = model.RolloutPaused, "objects would be lost"
	case r.noAccess != "":
		p.status.Phase, p.status.Message = model.RolloutPaused, r.noAccess
	default:
		p.status.Message = awaitingText(blocked)
	}
}

// goOn advances a rollout that is neither finished nor paused.
func (r rollout) goOn(p *progress) {
	p.status.Phase = model.RolloutProgressing
	failure := r.failure(p)
	action := r.spec.OnFailure
	wasFailed := r.carried(model.RolloutFailed)
	if wasFailed {
		failure = r.before.Message
	}
	switch {
	case failure == "":
		r.nextWave(p)
	case !wasFailed && (r.partial || action == model.OnFailureRollback):
		r.giveUp(p, failure)
	case action == model.OnFailureContinue && !wasFailed:
		r.nextWave(p)
		if r.count(stageStale)+r.count(stageEmpty) == 0 && len(r.blocked()) == 0 {
			p.status.Phase, p.status.Message = model.RolloutFailed, failure
		}
	default:
		p.status.Phase, p.status.Message = model.RolloutFailed, failure
		if r.parallel() || action == model.OnFailureContinue {
			p.startAll(r.clusters)
		}
	}
}

// giveUp turns a failure into a rollback. If the rollback target is the revision that just failed,
// the rollout simply fails.
func (r rollout) giveUp(p *progress, failure string) {
	switch r.rollback {
	case rollbackUnknown:
		p.asksRollbackTarget = true
	case rollbackToCurrent:
		p.status.Phase, p.status.Message = model.RolloutFailed, failure
	default:
		p.status.Phase = model.RolloutRolledBack
		p.status.Message = fmt.Sprintf("%s was given up: %s", r.name, failure)
	}
}

// nextWave starts the next wave once the previous one is running and has soaked.
func (r rollout) nextWave(p *progress) {
	if r.parallel() || r.count(stageStale) == 0 {
		// Without old units there is nothing for waves to protect.
		p.startAll(r.clusters)
		p.status.Message = waitsFor(r.blocked(), r.unknown)
		return
	}
	if blocked := r.blocked(); len(blocked) > 0 {
		p.status.Message = waitsFor(blocked, nil)
		return
	}
	soak := r.spec.Soak.Value()
	if left := soak - r.youngest(); soak > 0 && left > 0 {
		p.status.Message = fmt.Sprintf("the last wave runs and soaks for %s", span(soak))
		p.sooner(left)
		return
	}
	r.pick(p)
	switch {
	case len(p.start) > 0:
		p.status.Message = waitsFor(p.started(r.clusters), nil)
	case p.status.Message == "":
		p.status.Message = waitsFor(nil, r.unknown)
	}
}

// pick chooses the places of the next wave, in plan order: reachable, serving places first, then
// the rest. It skips serving places while too many places are down.
func (r rollout) pick(p *progress) {
	total := len(r.clusters)
	size := r.spec.Wave.Of(total, 1, 1)
	spare := r.spec.MaxUnavailable.Of(total, 1, 1)
	down := 0
	for _, place := range r.clusters {
		if !place.serves {
			down++
		}
	}
	for _, wanted := range []struct{ reachable, serves bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		for _, place := range r.clusters {
			open := place.stage == stageStale || place.stage == stageEmpty
			if !open || place.held || place.reachable != wanted.reachable || place.serves != wanted.serves || len(p.start) >= size {
				continue
			}
			if place.serves && down >= spare {
				p.status.Message = fmt.Sprintf("held: %d of %d clusters have no running unit", down, total)
				continue
			}
			p.start[place.cluster] = true
		}
	}
}

// date sets the time since which the status has been unchanged.
func (r rollout) date(p *progress) {
	p.status.Since = r.now
	if r.before == nil || !r.carried(p.status.Phase) {
		return
	}
	gotOn := p.status.Phase == model.RolloutProgressing &&
		(r.opened || p.status.Updated > r.before.Updated || len(p.started(r.clusters)) > 0)
	if !gotOn {
		p.status.Since = r.before.Since
	}
}

// carried reports whether the rollout was in the given phase at the last reconcile.
func (r rollout) carried(phase model.RolloutPhase) bool {
	return r.before != nil && r.before.Generation == r.generation && r.before.Revision == r.revision && r.before.Phase == phase
}

// parallel reports whether all clusters change at once. Any wave setting implies waves.
func (r rollout) parallel() bool {
	switch r.spec.Strategy {
	case model.RolloutWaves:
		return false
	case model.RolloutParallel:
		return true
	}
	return r.spec.Wave == nil && r.spec.MaxUnavailable == nil && r.spec.Soak == nil
}

func (r rollout) count(state rolloutStage) (n int) {
	for _, place := range r.clusters {
		if place.stage == state {
			n++
		}
	}
	return n
}

func (p *progress) startAll(places []clusterState) {
	for _, place := range places {
		p.start[place.cluster] = true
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
