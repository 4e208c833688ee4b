package dispatch

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/inspection"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// run is one period of leadership. Its in-memory state is dropped when it ends.
//
// The run itself reconciles deployments and schedules the calls for their units. Each other job, such as checks or
// backups, has a component that owns its state and its mutex. No component locks run.mu while it holds its own mutex.
type run struct {
	*scope
	dispatcher *Dispatcher

	records           *records
	planner           *planner
	reservations      *reservations
	caller            caller
	pacer             *pacer
	outages           *outages
	notes             *noteIndex
	searches          *searches
	checks            *checks
	preChecks         *checks
	spotChecks        *checks
	preparations      *preparations
	backups           *backups
	fullVolumeBackups *fullVolumeBackups
	fetches           *fetches
	replications      *replications
	providers         *providers
	inspector         *inspection.Inspector

	// resyncNow requests a reconcile of all deployments.
	resyncNow chan struct{}
	// clustersNow tells runClusters that clusters changed.
	clustersNow chan struct{}
	// remembered holds when earlier runs of this process first saw each rollout in progress. It is read-only.
	remembered map[string]rolloutCache
	// comparing has one slot for each data grid comparison in progress. Comparisons may take
	// seconds and must not delay other calls.
	comparing chan struct{}
	// wantingWakes counts the calls of wakeWanting.
	wantingWakes atomic.Uint64

	// mu guards the fields below and everything that they point to.
	mu          sync.Mutex
	deployments map[string]*deploymentCache
	phases      map[model.UnitPhase]int
	// wanting holds the deployments to reconcile whenever any cluster changes: those that would use another cluster if
	// they could, and those whose last reconcile failed.
	wanting map[string]bool
	// waiting holds, by cluster, the deployments that have a call to make once the cluster may be
	// called again.
	waiting map[string]map[string]bool
	// changed holds the cluster changes that runClusters has not handled yet.
	changed map[string]clusterUpdate
}

// newRun returns a run that starts no more calls once ctx has ended.
func (d *Dispatcher) newRun(ctx context.Context, term uint64) *run {
	s := &scope{cfg: d.cfg, timing: d.cfg.timing(), deps: d.deps, metrics: d.metrics, term: term, queue: queue.NewWorkQueue()}
	s.limiter = queue.NewCallLimiter(ctx, d.cfg.CallSlots, func(cluster string) int { return d.deps.Fleet.Concurrency(cluster) }, d.deps.LeaderLag, &s.wg)
	r := &run{
		scope:             s,
		dispatcher:        d,
		records:           &records{scope: s, loaded: map[string][]*storedUnit{}, written: map[string]lastWrite{}},
		planner:           &planner{scope: s, dispatcher: d, kept: map[string]*cachedPlan{}},
		reservations:      &reservations{Inventory: d.deps.Inventory, byKey: map[string]*reservation{}},
		caller:            caller{s},
		pacer:             &pacer{scope: s, paces: map[string]*pace{}},
		outages:           &outages{stablePeriod: d.cfg.StablePeriod, byCluster: map[string]*status.Outage{}},
		notes:             newNoteIndex(s),
		checks:            &checks{scope: s, units: map[string]map[storage.UnitRef]*unitCheck{}, last: map[string]*lastCheck{}},
		preChecks:         &checks{scope: s, units: map[string]map[storage.UnitRef]*unitCheck{}},
		spotChecks:        &checks{scope: s, units: map[string]map[storage.UnitRef]*unitCheck{}, isRoutine: true},
		preparations:      &preparations{scope: s, byKey: map[string]map[string]preparation{}},
		backups:           &backups{scope: s, byKey: map[string]map[string]*backupBefore{}},
		fullVolumeBackups: &fullVolumeBackups{scope: s, byKey: map[string]map[string]*fullVolumeBackup{}},
		fetches:           &fetches{scope: s, byKey: map[string]map[string]*moduleFetch{}},
		replications:      &replications{scope: s, comparisonSlots: make(chan struct{}, maxReplicationComparisons), byKey: map[string]*replication{}},
		resyncNow:         make(chan struct{}, 1),
		clustersNow:       make(chan struct{}, 1),
		comparing:         make(chan struct{}, maxComparing),
		deployments:       map[string]*deploymentCache{},
		phases:            map[model.UnitPhase]int{},
		wanting:           map[string]bool{},
		waiting:           map[string]map[string]bool{},
		changed:           map[string]clusterUpdate{},
	}
	r.searches = &searches{scope: s, notes: r.notes, observe: r.observe, planInput: r.dispatcher.PlanInput, byKey: map[string]*search{}}
	r.providers = &providers{
		scope: s, records: r.records, planner: r.planner, awaited: map[string]bool{},
		dependents: map[string]map[string]bool{}, needs: map[string][]string{}, byKey: map[string]*provider{},
	}
	r.inspector = r.newInspector()
	return r
}

// forget drops the in-memory state of a deployment that no longer exists, and ends the work for it.
func (r *run) forget(key string) {
	r.forgetUnits(key)
	r.records.forget(key)
	r.planner.forget(key)
	r.reservations.forget(key)
	r.pacer.forget(key)
	r.searches.forget(key)
	r.checks.forget(key)
	r.preChecks.forget(key)
	r.spotChecks.forget(key)
	r.preparations.forget(key)
	r.backups.forget(key)
	r.fullVolumeBackups.forget(key)
	r.fetches.forget(key)
	r.replications.forget(key)
	r.providers.forget(key)
}

// keep stores entries as byKey[key]. If entries is empty, it deletes the key instead, which saves memory because most
// deployments have no entries.
func keep[K comparable, V any](byKey map[string]map[K]V, key string, entries map[K]V) {
	if len(entries) == 0 {
		delete(byKey, key)
		return
	}
	byKey[key] = entries
}

// catchUp waits until the inventory includes everything committed before this run, so that no
// deployment is planned with outdated clusters. It returns false if ctx ends first.
func (r *run) catchUp(ctx context.Context) bool {
	for ctx.Err() == nil {
		var info storage.ReadInfo
		info, err := r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(storage.Reader) error { return nil })
		if err == nil {
			err = r.deps.Inventory.WaitFor(ctx, info.Index)
		}
		if err == nil {
			return true
		}
		if ctx.Err() == nil {
			r.deps.Logger.Warn("waiting for the inventory failed, will retry", "err", err)
			wait.For(ctx, r.cfg.BackoffMin)
		}
	}
	return false
}

// runWorker reconciles one deployment after the other.
func (r *run) runWorker(ctx context.Context) {
	for {
		key, ok := r.queue.Next()
		if !ok {
			return
		}
		again, err := r.reconcile(ctx, key)
		if err != nil && ctx.Err() == nil {
			var failures int
			again, failures = r.backoff(key)
			r.logReconcileFailure(ctx, key, again, failures, err)
		}
		r.queue.Done(key)
		if again > 0 {
			r.queue.AddAfter(key, again)
		}
	}
}
