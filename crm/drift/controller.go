package drift

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store provides the recorded state and stores events.
type Store = storage.ViewApplier

// Fleet gives access to the CRMs.
type Fleet interface {
	Client(name string) (crm.Client, bool)
}

// Inventory provides the recorded clusters and units.
type Inventory interface {
	Clusters() []inventory.ClusterView
	Cluster(name string) (inventory.ClusterView, bool)
	UnitsOn(cluster string) []inventory.UnitRef
	FindUnit(id string) []inventory.UnitRef
	Recorded(unit string, since uint64) bool
	WaitFor(ctx context.Context, index uint64) error
	Subscribe(fn func(inventory.Change)) (cancel func())
}

// Sink receives the findings about recorded units. Its methods must not block, and may be called
// repeatedly for the same finding.
type Sink interface {
	// Lost reports that the CRM no longer knows a unit that it had accepted, or lists it as deleted
	// or terminated.
	Lost(cluster string, unit inventory.UnitRef)
	// Changed reports that the CRM's state of a unit differs from the recorded one.
	Changed(cluster string, unit inventory.UnitRef, condition, message string)
	// Found reports a unit that has no record, but whose note (its metadata in Kubernetes) names a deployment of this
	// control plane.
	Found(cluster string, note crm.Note)
	// Unknown reports that a cluster runs units that have no record.
	Unknown(cluster string)
	// PollUnits sets whether the units in a cluster must be polled one by one, because its CRM
	// cannot list them.
	PollUnits(cluster string, on bool)
	// QueueReconcile queues a deployment for reconciling.
	QueueReconcile(deployment string)
}

// Deps holds a Controller's dependencies.
type Deps struct {
	Store     Store
	Fleet     Fleet
	Inventory Inventory
	Sink      Sink
	Logger    *slog.Logger
	Metrics   *metrics.Set
	// Now is the clock for recorded times; nil means time.Now.
	Now func() time.Time
	// Fence maps a leader's term to the term sent to a cluster's CRM. If it is nil, the term is
	// sent unchanged.
	Fence func(cluster string, term uint64) uint64
	// OnCallResult receives the result of each call that carried a fencing term. began is when the call began, shown is
	// the term that was sent, and changes says whether the call was meant to change something. It must not block, and
	// may be nil.
	OnCallResult func(cluster string, began time.Time, shown uint64, changes bool, err error)
	// OnRecordsListed receives the full list of records of a cluster's CRM. It must not block. May be nil.
	OnRecordsListed func(cluster string, records []model.DeploymentRecord)
	// IsLeaderBusy reports whether many calls wait in the leader's queue. It must not block. May be nil.
	IsLeaderBusy func() bool
}

// withCallbacks replaces nil callbacks with defaults.
func (d Deps) withCallbacks() Deps {
	if d.Fence == nil {
		d.Fence = func(_ string, term uint64) uint64 { return term }
	}
	if d.OnCallResult == nil {
		d.OnCallResult = func(string, time.Time, uint64, bool, error) {}
	}
	if d.OnRecordsListed == nil {
		d.OnRecordsListed = func(string, []model.DeploymentRecord) {}
	}
	if d.IsLeaderBusy == nil {
		d.IsLeaderBusy = func() bool { return false }
	}
	return d
}

// Controller periodically compares the units that each cluster's CRM lists with the unit records, while this node is
// the leader.
type Controller struct {
	cfg      Config
	deps     Deps
	counters *driftMetrics
}

// New creates a Controller. It does no I/O.
func New(cfg Config, deps Deps) (*Controller, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("check drift settings: %w", err)
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	deps = deps.withCallbacks()
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	return &Controller{cfg: cfg, deps: deps, counters: newDriftMetrics(deps.Metrics)}, nil
}

// run is the controller's state during one period of leadership: a comparer for each cluster.
type run struct {
	*Controller
	term uint64
	// wake signals that touched has new entries.
	wake chan struct{}

	// mu guards what follows.
	mu sync.Mutex
	// touched holds the clusters that were added, were removed or recovered since they were last
	// handled.
	touched map[string]bool

	// comparers belong to Run's goroutine.
	comparers map[string]running
}

type running struct {
	*comparer
	stop context.CancelFunc
}

// Run checks all clusters as the leader of term until ctx ends. The inventory must already be
// loaded.
func (c *Controller) Run(ctx context.Context, term uint64) {
	r := &run{Controller: c, term: term, wake: make(chan struct{}, 1), touched: map[string]bool{}, comparers: map[string]running{}}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	unsubscribe := c.deps.Inventory.Subscribe(func(change inventory.Change) {
		before, after := change.Before, change.After
		if before == nil || after == nil || !answers(*before) && answers(*after) {
			r.touch(change.Cluster)
		}
	})
	defer unsubscribe()
	for _, view := range c.deps.Inventory.Clusters() {
		r.adjust(ctx, &wg, view.Spec.Name, false)
	}
	for wait.On(ctx, r.wake) {
		for name := range r.take() {
			r.adjust(ctx, &wg, name, true)
		}
	}
}

func (r *run) touch(cluster string) {
	r.mu.Lock()
	r.touched[cluster] = true
	r.mu.Unlock()
	wait.Wake(r.wake)
}

func (r *run) take() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	touched := r.touched
	r.touched = map[string]bool{}
	return touched
}

// adjust starts a cluster's comparer if the cluster exists and stops it otherwise. soon requests an
// early check.
func (r *run) adjust(ctx context.Context, wg *sync.WaitGroup, name string, soon bool) {
	_, exists := r.deps.Inventory.Cluster(name)
	present, looking := r.comparers[name]
	switch {
	case exists && !looking:
		ctx, stop := context.WithCancel(ctx)
		present = running{newComparer(r.Controller, name, r.term), stop}
		r.comparers[name] = present
		wg.Go(func() { present.run(ctx) })
	case !exists && looking:
		present.stop()
		delete(r.comparers, name)
		return
	}
	if exists && soon {
		present.checkSoon()
	}
}
