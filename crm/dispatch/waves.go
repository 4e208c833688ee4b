package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// nextWave starts the next wave once the current one has passed. Otherwise it says what the rollout
// waits for.
func (r rollout) nextWave(p *progress, wave waveState, away absence) {
	approval, blockers := r.awaitsApproval(), r.blockers(away)
	// Without old units there is nothing for waves to protect.
	unprotected := r.count(stageStale) == 0 && (wave.passed || !slices.ContainsFunc(r.clusters, func(c clusterState) bool { return c.inWave }))
	held := ""
	switch {
	case !approval && (r.parallel() || unprotected):
		r.startAll(p)
	case len(blockers) == 0 && wave.passed:
		held = r.pick(p, away)
	}
	changing := slices.Concat(namesOf(blockers), p.started(r.clusters))
	slices.Sort(changing)
	failing := slices.DeleteFunc(slices.Clone(blockers), func(c clusterState) bool { return !c.fails() })
	switch {
	case len(failing) > 0:
		p.say(model.RolloutProgressing, model.RolloutFailing, "failing in "+model.NameList(namesOf(failing)))
	case wave.trouble != "":
		p.say(model.RolloutProgressing, wave.reason, wave.trouble)
	case len(blockers) > 0 && !slices.ContainsFunc(blockers, func(c clusterState) bool { return !c.offline }):
		p.say(model.RolloutProgressing, model.RolloutClustersOffline, fmt.Sprintf("waiting for %s: offline in the middle of the wave", model.NameList(changing)))
	case len(changing) > 0:
		p.say(model.RolloutProgressing, model.RolloutChanging, waitsFor(changing, r.unknown))
	case !wave.done:
		p.say(model.RolloutProgressing, model.RolloutSoaking, r.soakText(wave))
	case held != "":
		p.say(model.RolloutProgressing, model.RolloutChanging, held)
	case approval && !slices.ContainsFunc(r.clusters, func(c clusterState) bool { return c.canary && c.waits() }):
		r.askForApproval(p)
	case len(away.behind) > 0 && !r.runsEverywhere(away):
		p.say(model.RolloutProgressing, model.RolloutClustersOffline, fmt.Sprintf("waiting for %s: offline", model.NameList(away.behind)))
	default:
		p.say(model.RolloutProgressing, model.RolloutChanging, waitsFor(nil, r.unknown))
	}
}

// pick starts the next wave. While max_unavailable clusters have no running unit, it leaves those
// alone that have one, and returns a text that says so.
func (r rollout) pick(p *progress, away absence) (held string) {
	approval, down := r.awaitsApproval(), 0
	for _, place := range r.clusters {
		// Only canaries can be mended before the approval, so no other cluster may hold them up.
		if !place.serves && !place.untouched && !(place.offline && away.excused) && (place.canary || !approval) {
			down++
		}
	}
	cautious := !r.returning && !r.parallel() && down >= r.spec.MaxUnavailable.Of(len(r.clusters), 1, 1)
	if cautious {
		held = fmt.Sprintf("held: %d of %d clusters have no running unit", down, len(r.clusters))
	}
	for _, cluster := range r.coming(func(c clusterState) bool { return (c.canary || !approval) && !(cautious && c.serves) }) {
		p.start[cluster] = true
	}
	return held
}

// coming returns the clusters of the next wave, from among the waiting ones that may start.
func (r rollout) coming(may func(clusterState) bool) []string {
	var waiting []plan.WaitingCluster
	for _, c := range r.clusters {
		if c.waits() && !c.held && may(c) {
			waiting = append(waiting, plan.WaitingCluster{Name: c.cluster, Canary: c.canary, Failing: !c.reachable, Revision: c.oldRevision, Serves: c.serves})
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	return plan.Waves(&r.spec, waiting, len(r.clusters), false, r.returning)[0].Clusters
}

// awaitsApproval reports whether some cluster may get the revision only after a user's approval.
func (r rollout) awaitsApproval() bool {
	return r.unapproved && slices.ContainsFunc(r.clusters, func(c clusterState) bool {
		return !c.canary && (c.stage == stageStale || c.stage == stageEmpty)
	})
}

// askForApproval pauses a rollout whose canaries have done what they can.
func (r rollout) askForApproval(p *progress) {
	var passed, absent []string
	for _, c := range r.clusters {
		switch {
		case !c.canary:
		case c.stage == stageFresh && !c.behind():
			passed = append(passed, c.cluster)
		default:
			absent = append(absent, c.cluster)
		}
	}
	reason, text := model.RolloutNoCanary, "no canary can run the revision: "
	switch {
	case len(passed) > 0:
		reason, text = model.RolloutAwaitingApproval, "it has passed in "+model.NameList(passed)
		if len(absent) > 0 {
			text += ", and does not run in " + model.NameList(absent)
		}
	case len(absent) > 0:
		text += "it is offline or failing in " + model.NameList(absent)
	default:
		text += "no selected cluster is in " + model.NameList(r.spec.Canaries())
	}
	p.say(model.RolloutPaused, reason, text+"; the other clusters wait for an approval")
}

// soakText says which clusters have changed, which come next, and when.
func (r rollout) soakText(wave waveState) string {
	changed := slices.DeleteFunc(slices.Clone(r.clusters), func(c clusterState) bool { return c.stage != stageFresh || c.unit.Revision != r.revision && !c.inWave })
	text := "changed: " + model.NameList(namesOf(changed))
	if wave.soakLeft > 0 {
		text += fmt.Sprintf("; soaking for %s, until %s at the earliest", span(r.spec.Soak.Value()), wave.soakEnds.UTC().Format(time.RFC3339))
	}
	if r.spec.Check != nil {
		text += "; checking method " + r.spec.Check.Method
	}
	approval := r.awaitsApproval()
	switch next := r.coming(func(c clusterState) bool { return c.canary || !approval }); {
	case len(next) > 0:
		text += "; next: " + model.NameList(next)
	case approval:
		text += "; next: an approval"
	}
	return text
}
