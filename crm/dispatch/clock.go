package dispatch

import (
	"maps"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The times in records are only for display: the wall clock that wrote them may have been adjusted since, or may belong
// to another node. Waits, such as a rollout's deadline or its pause between batches of clusters, use the monotonic
// scope.clock. A wait starts when this process, as the leader, first sees the recorded state. A recorded time only
// distinguishes one state from the next. So a leader change can lengthen a wait but never shorten it, and needs no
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

// leaderStateOf collects what the leader knows about a deployment only in memory, as input for a decision. units are
// the deployment's records, updated with the latest results.
func (r *run) leaderStateOf(d model.Deployment, units []model.UnitStatus) decision.LeaderState {
	now := r.clock()
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(d.Key)
	r.trackRollout(k, d.Key, d.RolloutStatus, now)
	known := decision.LeaderState{QueueDelays: k.delays(now), TimePreparing: r.preparations.ages(d.Key), ModuleFetches: r.fetches.states(d.Key)}
	known.MaxQueueDelay = k.maxQueueDelay
	known.Replicated, known.MissingObjects = r.replications.verdictOf(d.Key)
	if !k.rollout.seen.IsZero() {
		known.SinceProgress, known.Messages = now.Sub(k.rollout.seen), k.messages()
	}
	if d.Rollout == nil && d.RolloutStatus.BehindClusters() == nil {
		return known
	}
	known.TimeInPhase, known.Checks = map[storage.UnitRef]time.Duration{}, r.checks.results(&d, units)
	known.PreChecks, known.SpotChecks = r.preChecks.results(&d, units), r.spotChecks.results(&d, units)
	for _, unit := range units {
		known.TimeInPhase[storage.RefOf(unit)] = now.Sub(r.firstSeen(k, d.Key, unit, now).seen)
	}
	return known
}

// trackRollout remembers when this node first saw the recorded rollout status, if a rollout is in progress. The
// progress deadline is measured from that time. The caller holds mu.
func (r *run) trackRollout(k *deploymentCache, key string, status *model.RolloutStatus, now time.Time) {
	k.rolloutTracked = true
	switch {
	case status == nil || status.Phase != model.RolloutProgressing:
		k.rollout = seenRollout{}
		return
	case k.rollout.of(*status):
		return
	}
	k.maxQueueDelay = 0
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

// rolloutCache holds when this node first saw a deployment's rollout and unit states. It passes these times from one
// period of leadership to the next, as long as the rollout is in progress.
type rolloutCache struct {
	rollout seenRollout
	units   map[storage.UnitRef]seenState
	// looked is the end of the last period of leadership in which this process reconciled the deployment.
	looked time.Time
}

// rememberedFor is how long a rolloutCache is kept if this process does not reconcile its deployment again.
const rememberedFor = 24 * time.Hour

// remember returns the first-seen times of rollouts in progress, for the next time that this process becomes the
// leader. r, the dispatcher's work in one term as leader, must have ended.
func (r *run) remember() map[string]rolloutCache {
	now := time.Now()
	r.mu.Lock() // a caller may have obtained the run just before it ended
	defer r.mu.Unlock()
	kept := map[string]rolloutCache{}
	maps.Copy(kept, r.remembered)
	maps.DeleteFunc(kept, func(_ string, m rolloutCache) bool { return now.Sub(m.looked) > rememberedFor })
	for key, k := range r.deployments {
		if k.rolloutTracked {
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
