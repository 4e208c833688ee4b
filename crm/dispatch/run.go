package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// run is one period of leadership. Its in-memory state is dropped when it ends.
type run struct {
	*Dispatcher
	term  uint64
	queue *queue.Keys
	// resyncNow requests a reconcile of all deployments.
	resyncNow chan struct{}
	// clustersNow tells runClusters that clusters changed.
	clustersNow chan struct{}
	// remembered holds the states that earlier runs of this process saw. It is read-only.
	remembered map[string]rolloutCache
	// comparing has one slot for each data grid comparison in progress. Comparisons may take
	// seconds and must not delay other calls.
	comparing chan struct{}
	// looking has one slot for each look at the copies of a deployment.
	looking chan struct{}
	// turns starts the calls to clusters.
	turns *queue.Turns
	// notes knows where units without a record are.
	notes *noteIndex
	// wg counts every goroutine of the run, calls included.
	wg sync.WaitGroup

	// mu guards the fields below and everything that they point to.
	mu          sync.Mutex
	deployments map[string]*deploymentCache
	phases      map[model.UnitPhase]int
	watches     map[string]*clusterWatch
	// wanting are the deployments that would use another cluster if they could, or
	// that could not be recorded.
	wanting map[string]bool
	// waiting holds, by cluster, the deployments that have a call to make once the cluster may be
	// called again.
	waiting map[string]map[string]bool
	// epoch counts the cluster changes that affect planning.
	epoch uint64
	// changed holds the cluster changes that runClusters has not handled yet.
	changed map[string]clusterNews
	// unraised is when the format last could not be raised because some node cannot read it.
	unraised time.Time
	// outages holds the outages of clusters. An entry stays until the cluster has answered for a
	// while.
	outages map[string]*status.Outage
}

func (d *Dispatcher) newRun(term uint64) *run {
	return &run{
		Dispatcher:  d,
		term:        term,
		queue:       queue.NewKeys(),
		resyncNow:   make(chan struct{}, 1),
		clustersNow: make(chan struct{}, 1),
		comparing:   make(chan struct{}, maxComparing),
		looking:     make(chan struct{}, maxLooking),
		deployments: map[string]*deploymentCache{},
		phases:      map[model.UnitPhase]int{},
		watches:     map[string]*clusterWatch{},
		wanting:     map[string]bool{},
		waiting:     map[string]map[string]bool{},
		changed:     map[string]clusterNews{},
		outages:     map[string]*status.Outage{},
		notes:       newNoteIndex(),
	}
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
			r.logReconcileFailure(ctx, key, again, err)
		}
		r.queue.Done(key)
		if again > 0 {
			r.queue.AddAfter(key, again)
		}
	}
}
