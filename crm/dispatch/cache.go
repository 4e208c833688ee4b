package dispatch

import (
	"maps"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inspection"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// deploymentCache is the leader's in-memory state for a deployment: calls in flight, their results, retry times and
// pending requests. Losing it only costs a repeated call or request. It belongs to a run, the dispatcher's work in one
// term as leader, and is guarded by run.mu.
type deploymentCache struct {
	units  map[storage.UnitRef]*unitCache
	phases map[model.UnitPhase]int
	// failures counts consecutive failed reads or writes of the store.
	failures int
	// rollout is when this node first saw the rollout that is in progress. rolloutTracked means that trackRollout has
	// been called for the deployment.
	rollout        seenRollout
	rolloutTracked bool
	// reports holds the observations of units that did not come from the units' own calls, such as findings of drift
	// detection, until they are recorded.
	reports map[storage.UnitRef]decision.Result
	// evictions holds the requests that the deployment leave a cluster, by cluster. A nil entry lets the deployment use
	// that cluster again.
	evictions map[string]*decision.Eviction
	// stuck lists clusters that the deployment could not leave because no other cluster was
	// eligible.
	stuck []string
	// changes holds the changes that are under way, by cluster.
	changes map[string]*clusterChange
	// maxQueueDelay is the longest time that any entry of changes has spent in the call queue since the rollout's last
	// progress. A change that begins later, because a unit has stopped running, starts with this delay. Otherwise the
	// time in the queue would count against the rollout's progress deadline.
	maxQueueDelay time.Duration
}

// unitCache is the in-memory state of one unit.
type unitCache struct {
	// schedule says when the unit is next called. Only run.advance sets it.
	schedule schedule.State
	// queued is the unit's call while it waits in the call queue, and otherwise nil.
	queued *queuedCall
	// result is what the last call returned. No new call starts until it is recorded.
	result *decision.Result
	// began holds when the unit entered its recorded phase, and when this node first saw it in that phase.
	began    seenState
	messages unitMessages
	// ran identifies the content (the configuration of the unit) that the unit was last seen to run. corrected
	// identifies the content that was sent again because the unit was running something else.
	ran, corrected string
	// verdict is the recorded result of loading the unit's WebAssembly modules, and verdictSince is when this leader
	// first saw that result.
	verdict      model.UnitModules
	verdictSince time.Time
	// expected is the desired state that the last call compared the unit with.
	expected expectation
}

// advance passes an event to the schedule of a unit, and returns the time of that event. The caller holds mu.
func (r *run) advance(t *unitCache, e schedule.Event) time.Time {
	m := moment()
	t.schedule = r.timing.Next(t.schedule, e, m)
	return m.Now
}

// cacheOf returns the in-memory state of a deployment. The caller holds mu.
func (r *run) cacheOf(key string) *deploymentCache {
	k, exists := r.deployments[key]
	if !exists {
		k = &deploymentCache{units: map[storage.UnitRef]*unitCache{}}
		r.deployments[key] = k
	}
	return k
}

// messages returns the clusters' latest messages about units that are not running. The caller holds
// mu.
func (k *deploymentCache) messages() map[storage.UnitRef]string {
	var texts map[storage.UnitRef]string
	for ref, t := range k.units {
		if phase := t.schedule.Phase(); t.messages.latest == "" || phase != model.UnitDeploying && phase != model.UnitDown {
			continue
		}
		if texts == nil {
			texts = map[storage.UnitRef]string{}
		}
		texts[ref] = t.messages.latest
	}
	return texts
}

// forgetUnits drops the cache of a deployment that no longer exists.
func (r *run) forgetUnits(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if k, exists := r.deployments[key]; exists {
		r.count(k, nil)
		for ref, t := range k.units {
			r.advance(t, schedule.PhaseEntered{}) // cancels a call that is about to start, as in run.syncUnitCaches
			r.withdraw(t)
			r.inspector.Forget(inspection.UnitKey{Deployment: key, UnitRef: ref})
		}
	}
	delete(r.deployments, key)
	delete(r.wanting, key)
}

// count replaces a deployment's contribution to the number of units per phase. The caller holds mu.
func (r *run) count(k *deploymentCache, phases map[model.UnitPhase]int) {
	for phase, n := range k.phases {
		r.phases[phase] -= n
	}
	for phase, n := range phases {
		r.phases[phase] += n
	}
	k.phases = phases
}

// takePending returns a copy of a deployment's call results, reports and eviction requests that are not recorded yet.
// settle drops them once they are recorded.
func (r *run) takePending(key string) decision.Pending {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	p := decision.Pending{
		Results: map[storage.UnitRef]decision.Result{},
		Reports: map[storage.UnitRef]decision.Result{}, Evictions: map[string]*decision.Eviction{}, CannotLeave: k.stuck, ClaimCluster: r.searches.claimOf(key),
	}
	for ref, t := range k.units {
		if t.result != nil {
			p.Results[ref] = *t.result
		}
	}
	maps.Copy(p.Reports, k.reports)
	maps.Copy(p.Evictions, k.evictions)
	return p
}

// settle drops the pending results, reports and eviction requests in p, which a reconcile has recorded. It keeps a
// report or request that a newer one has replaced meanwhile. A result cannot have been replaced, because no call starts
// while a result is pending.
func (r *run) settle(key string, p decision.Pending, desired status.Desired) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	k.failures = 0
	for ref := range p.Results {
		k.units[ref].result = nil
	}
	for ref, o := range p.Reports {
		if k.reports[ref] == o {
			delete(k.reports, ref)
		}
		if t, exists := k.units[ref]; exists && o.Err != nil {
			r.advance(t, schedule.UnitLost{})
		}
	}
	for cluster, wanted := range p.Evictions {
		if k.evictions[cluster] == wanted {
			delete(k.evictions, cluster)
		}
	}
	k.stuck = desired.Stuck
}

// syncUnitCaches aligns a deployment's in-memory state with its records and returns the cache of each record.
// loaded are the records from before this reconcile changed them. The caller holds mu.
func (r *run) syncUnitCaches(key string, loaded, units []model.UnitStatus, now time.Time) []*unitCache {
	k, clock := r.cacheOf(key), r.clock()
	caches := make([]*unitCache, len(units))
	phases := map[model.UnitPhase]int{}
	present := make(map[storage.UnitRef]bool, len(units))
	for i, unit := range units {
		ref := storage.RefOf(unit)
		present[ref] = true
		phases[unit.Phase]++
		t, exists := k.units[ref]
		if !exists {
			t = &unitCache{}
			k.units[ref] = t
		}
		if t.schedule.Phase() != unit.Phase {
			r.advance(t, schedule.PhaseEntered{Phase: unit.Phase})
		}
		if !exists {
			r.inherit(t, loaded, &units[i])
		}
		if !t.began.of(unit.LastTransitionTime) {
			t.began, t.messages = r.firstSeen(k, key, unit, clock), unitMessages{recordedAt: now}
			if c := k.changes[unit.Cluster]; c != nil {
				c.beforePhase = c.delay(clock)
			}
			if unit.Runs != "" {
				r.advance(t, schedule.ChangeBegan{})
			}
		}
		if unit.Phase == model.UnitRunning {
			t.ran = unit.Content()
		}
		if unit.IsCutOff() {
			phases[gatewayFailing]++
		}
		if unit.Fullness() != "" {
			phases[volumeFullPhase]++
		}
		caches[i] = t
	}
	r.count(k, phases)
	for ref, t := range k.units {
		if present[ref] {
			continue
		}
		r.withdraw(t)
		if t.schedule.IsBusy() {
			r.advance(t, schedule.PhaseEntered{}) // this cancels a call that is about to start
			continue
		}
		delete(k.units, ref)
		r.inspector.Forget(inspection.UnitKey{Deployment: key, UnitRef: ref})
	}
	return caches
}

// inherit resumes a unit's retry and poll schedule from its stored record, if an earlier leader wrote that record.
// loaded are the records as this reconcile read them from the store. The caller holds mu.
func (r *run) inherit(t *unitCache, loaded []model.UnitStatus, record *model.UnitStatus) {
	if before, isInherited := storage.FindUnit(loaded, storage.RefOf(*record)); isInherited {
		r.advance(t, schedule.RecordInherited{Before: &before, Record: record, WallClock: r.now()})
	}
}
