package dispatch

import (
	"maps"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The times in records are only for display: the wall clock that wrote them may have been adjusted
// since, or may belong to another node. Waits use scope.clock, which is monotonic, and start when a
// leader run of this process first sees the recorded state. A recorded time only distinguishes one
// state from the next. So a leader change can lengthen a wait but never shorten it, and needs no
// write. A node that becomes leader again continues from what it saw before.

// seenState is a recorded state and when it was first seen.
type seenState struct {
	// recorded is when the state began, by the clock of the node that recorded it.
	recorded time.Time
	seen     time.Time
}

// of reports whether s belongs to the state that began at the given time.
func (s seenState) of(recorded time.Time) bool {
	return !s.seen.IsZero() && s.recorded.Equal(recorded)
}

// seenRollout is the seenState of a rollout in progress.
type seenRollout struct {
	generation, revision uint64
	seenState
}

func (s seenRollout) of(status model.RolloutStatus) bool {
	return s.generation == status.Generation && s.revision == status.Revision && s.seenState.of(status.Since)
}

// insight collects the insight for a decision about a deployment. units are its records, updated
// with the latest results.
func (r *run) insight(d model.Deployment, units []model.UnitStatus) decision.Insight {
	now := r.clock()
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(d.Key)
	r.trackRollout(k, d.Key, d.RolloutStatus, now)
	known := decision.Insight{Delays: k.delays(now), Preparing: r.preparations.ages(d.Key), Fetches: r.fetches.states(d.Key)}
	known.LongestDelay = k.longestDelay
	known.Replicated, known.Missing = r.replications.verdictOf(d.Key)
	if !k.rollout.seen.IsZero() {
		known.Stalled, known.Messages = now.Sub(k.rollout.seen), k.messages()
	}
	if d.Rollout == nil && d.RolloutStatus.BehindClusters() == nil {
		return known
	}
	known.InPhase, known.Checks = map[storage.UnitRef]time.Duration{}, r.checks.results(&d, units)
	known.Exams, known.SpotChecks = r.exams.results(&d, units), r.spotChecks.results(&d, units)
	for _, unit := range units {
		known.InPhase[storage.RefOf(unit)] = now.Sub(r.firstSeen(k, d.Key, unit, now).seen)
	}
	return known
}

// trackRollout tracks the recorded rollout, if one is in progress. The caller holds mu.
func (r *run) trackRollout(k *deploymentCache, key string, status *model.RolloutStatus, now time.Time) {
	k.looked = true
	switch {
	case status == nil || status.Phase != model.RolloutProgressing:
		k.rollout = seenRollout{}
		return
	case k.rollout.of(*status):
		return
	}
	k.longestDelay = 0
	for _, c := range k.changes {
		c.beforeProgress = c.delay(now)
	}
	if before := r.remembered[key].rollout; before.of(*status) {
		k.rollout = before
		return
	}
	k.rollout = seenRollout{status.Generation, status.Revision, seenState{status.Since, now}}
}

// recorded is called after a decision was recorded. The waits that the decision starts are measured
// from now.
func (r *run) recorded(key string, d decision.Decision) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trackRollout(r.cacheOf(key), key, d.Observed.RolloutStatus, r.clock())
}

// firstSeen returns when a unit was first seen in its recorded phase. The caller holds mu.
func (r *run) firstSeen(k *deploymentCache, key string, unit model.UnitStatus, now time.Time) seenState {
	if t, known := k.units[storage.RefOf(unit)]; known && t.began.of(unit.LastTransitionTime) {
		return t.began
	}
	if before := r.remembered[key].units[storage.RefOf(unit)]; before.of(unit.LastTransitionTime) {
		return before
	}
	return seenState{unit.LastTransitionTime, now}
}

// rolloutCache holds the seen states of a deployment between runs, as long as its rollout is in
// progress.
type rolloutCache struct {
	rollout seenRollout
	units   map[storage.UnitRef]seenState
	// looked is the end of the last run that reconciled the deployment.
	looked time.Time
}

// rememberedFor is how long seen states are kept if no run of this process refreshes them.
const rememberedFor = 24 * time.Hour

// remember returns the seen states to pass on to the next run of this process. This run must have
// ended.
func (r *run) remember() map[string]rolloutCache {
	now := time.Now()
	r.mu.Lock() // a caller may have obtained the run just before it ended
	defer r.mu.Unlock()
	kept := map[string]rolloutCache{}
	maps.Copy(kept, r.remembered)
	maps.DeleteFunc(kept, func(_ string, m rolloutCache) bool { return now.Sub(m.looked) > rememberedFor })
	for key, k := range r.deployments {
		if k.looked {
			delete(kept, key)
		}
		if k.rollout.seen.IsZero() {
			continue
		}
		m := rolloutCache{rollout: k.rollout, units: map[storage.UnitRef]seenState{}, looked: now}
		for ref, t := range k.units {
			if t.schedule.Phase() == model.UnitRunning {
				m.units[ref] = t.began
			}
		}
		kept[key] = m
	}
	return kept
}
