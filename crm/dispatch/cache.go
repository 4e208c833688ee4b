package dispatch

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// deploymentCache is a leader run's in-memory state for a deployment: calls in flight, their
// results, retry times and pending requests. Losing it only costs a repeated call or request. It is
// guarded by run.mu.
type deploymentCache struct {
	units  map[storage.UnitRef]*unitCache
	phases map[model.UnitPhase]int
	// failures counts consecutive failed reads or writes of the store.
	failures int
	// rollout is when the rollout in progress was first seen; looked means that it has been
	// checked.
	rollout seenRollout
	looked  bool
	// reports holds outside observations of units until they are recorded.
	reports map[storage.UnitRef]decision.Result
	// evictions holds the requests to leave clusters. A nil entry readmits the cluster.
	evictions map[string]*decision.Eviction
	// stuck lists clusters that the deployment could not leave because no other cluster was
	// eligible.
	stuck []string
	// changes holds the changes that are under way, by cluster.
	changes map[string]*clusterChange
	// longestDelay is the longest of their waits since the rollout's last progress. A unit that stops later inherits
	// it, or the deadline would count the wait after all.
	longestDelay time.Duration
}

// unitCache is the in-memory state of one unit.
type unitCache struct {
	// busy means that a call is queued or in flight. There is at most one, so calls for a unit
	// cannot overtake each other.
	busy bool
	// queued is that call while it waits for its turn.
	queued *queuedCall
	// ran is the content with which the unit was last seen to run.
	ran string
	// result is what the last call returned. No new call starts until it is recorded.
	result *decision.Result
	// phase is the record's phase when last seen, or empty if the record is gone; began is when the
	// phase started. No call is made before due.
	phase model.UnitPhase
	began seenState
	due   time.Time
	// leaves means that the successors were checked for the unit's objects. copied is when they were
	// seen to receive some. The unit is deleted at ends; aimed means that this time was chosen, or
	// that none could be chosen.
	leaves       bool
	copied, ends time.Time
	aimed        bool
	// compared counts those checks. corrected is the content that was sent again because the unit
	// was running something else. ended means that the cluster confirmed the deletion, but we
	// cannot see the data grid stop. confirmed counts the confirmations that were not final because
	// a deploy call could still arrive.
	compared  int
	corrected string
	ended     bool
	confirmed int
	// failures counts consecutive failed calls, and polls the status calls since the unit was
	// accepted. lost is how often the cluster lost the unit since it was last seen there.
	failures, polls, lost int
	// failed is the kind of the last failure, or "" after a success.
	failed string
	// heard is the cluster's latest message about the unit. told is when a message was last
	// recorded, or when the phase began. retold counts how often a message replaced another.
	heard  string
	told   time.Time
	retold int
	// verdict is the recorded verdict on the unit's modules, and verdictSince is when this run first
	// saw it.
	verdict      model.UnitModules
	verdictSince time.Time
	// uncertainUntil is set when a deploy call of this run or an earlier one got no response. The
	// CRM may still act on the call until then.
	uncertainUntil time.Time
	hints          unitHints
	inspection     unitInspection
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
		if t.heard == "" || t.phase != model.UnitDeploying && t.phase != model.UnitDown {
			continue
		}
		if texts == nil {
			texts = map[storage.UnitRef]string{}
		}
		texts[ref] = t.heard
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
			t.phase = "" // cancels a call that is about to start, as in run.see
			r.withdraw(t)
			r.dropHints(ref.Cluster, t)
		}
	}
	delete(r.deployments, key)
	delete(r.wanting, key)
}

// count replaces a deployment's share of the unit counts. The caller holds mu.
func (r *run) count(k *deploymentCache, phases map[model.UnitPhase]int) {
	for phase, n := range k.phases {
		r.phases[phase] -= n
	}
	for phase, n := range phases {
		r.phases[phase] += n
	}
	k.phases = phases
}

// takePending copies the information that is not yet recorded; settle drops it once it is.
func (r *run) takePending(key string) decision.Pending {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	p := decision.Pending{
		Results: map[storage.UnitRef]decision.Result{},
		Reports: map[storage.UnitRef]decision.Result{}, Evictions: map[string]*decision.Eviction{}, Stuck: k.stuck, ClaimIn: r.searches.claimOf(key),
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

// settle drops the information that was used. Reports and requests may have been replaced
// meanwhile. Results cannot have been, because no call starts while one is pending.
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
		if t, exists := k.units[ref]; exists && !t.busy && o.Err != nil {
			t.due = time.Time{} // a lost unit is handled without delay
		}
	}
	for cluster, wanted := range p.Evictions {
		if k.evictions[cluster] == wanted {
			delete(k.evictions, cluster)
		}
	}
	k.stuck = desired.Stuck
}

// see aligns a deployment's in-memory state with its records and returns the cache of each record.
// loaded are the records from before this reconcile changed them. The caller holds mu.
func (r *run) see(key string, loaded, units []model.UnitStatus, now time.Time) []*unitCache {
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
			t = &unitCache{phase: unit.Phase}
			if was, inherited := storage.FindUnit(loaded, ref); inherited {
				r.inherit(t, was, unit, now)
			}
			k.units[ref] = t
		}
		if t.phase != unit.Phase {
			t.enter(unit.Phase)
		}
		if !t.began.of(unit.LastTransitionTime) {
			t.began = r.firstSeen(k, key, unit, clock)
			t.heard, t.told, t.retold = "", now, 0
			if c := k.changes[unit.Cluster]; c != nil {
				c.beforePhase = c.delay(clock)
			}
			if unit.Runs != "" {
				// A change does not wait for the unit's next poll.
				t.due, t.failures, t.failed = time.Time{}, 0, ""
			}
		}
		if unit.Phase == model.UnitRunning {
			t.ran = unit.Content()
		}
		t.inspection.recordedFailure, t.inspection.recordedObstacles = unit.GatewayFailure, unit.OfflineObstacles()
		if unit.IsCutOff() {
			phases[cutOff]++
		}
		if unit.Fullness() != "" {
			phases[outOfRoom]++
		}
		caches[i] = t
	}
	r.count(k, phases)
	for ref, t := range k.units {
		if present[ref] {
			continue
		}
		if r.withdraw(t); t.busy {
			t.phase = "" // this cancels a call that is about to start
			continue
		}
		delete(k.units, ref)
		r.dropHints(ref.Cluster, t)
	}
	return caches
}

// inherit prepares the cache of a unit from an earlier run; was is the record as that run left it.
func (r *run) inherit(t *unitCache, was, unit model.UnitStatus, now time.Time) {
	if unit.NextRetryAt != nil {
		// Wait no longer than our own backoff, whatever the previous leader's clock said.
		t.failures = int(unit.Attempts)
		latest := r.retryDelay(max(1, t.failures))
		if plan.IsRefused(unit) {
			latest = r.cfg.RefusedRetryInterval
		}
		t.due = now.Add(min(unit.NextRetryAt.Sub(r.now()), latest))
	}
	if decision.IsSettled(unit) && !unit.OldPods && unit.Verification.State != model.Unverified {
		// A new leader must not poll all units at once.
		t.due = now.Add(rand.N(r.cfg.SettledPollInterval))
	}
	if !decision.IsSettled(was) {
		// The last call of that run may have been a deploy that can still arrive. This includes a
		// unit that was accepted, then marked for deletion, and then wanted again.
		t.uncertainUntil = now.Add(r.cfg.UncertainPeriod)
	}
}

// enter sets a new phase. A unit that is to be deleted, or is wanted again, does not wait out the
// delays of its previous phase.
func (t *unitCache) enter(phase model.UnitPhase) {
	if phase == model.UnitDeleting || t.phase == model.UnitDeleting {
		t.due, t.ends = t.ends, time.Time{}
		t.failures, t.polls, t.lost, t.failed = 0, 0, 0, ""
		t.compared, t.ended, t.confirmed = 0, false, 0
		t.hints.resting = false
	}
	if phase != model.UnitDeleting {
		t.copied, t.aimed = time.Time{}, false
	}
	t.phase = phase
}
