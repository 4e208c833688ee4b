package dispatch

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that the dispatcher uses.
type Store = storage.WatchingStore

// Fleet gives access to the clusters. It is the part of crm.Fleet that the dispatcher uses.
type Fleet interface {
	Client(name string) (crm.Client, bool)
	// Concurrency is how many calls may be in flight to a cluster, or 0 if it has no client.
	Concurrency(name string) int
}

// Inventory describes the clusters. It is the part of inventory.Inventory that the dispatcher uses.
type Inventory interface {
	plan.Neighbours
	WaitFor(ctx context.Context, index uint64) error
	Includes(index uint64) bool
	Cluster(name string) (inventory.ClusterView, bool)
	PlanClusters(except string) []plan.Cluster
	PlanClustersInto(buffer []plan.Cluster, except string) []plan.Cluster
	PlanClustersNamed(names []string, except string) []plan.Cluster
	Unprobed() []string
	DeploymentsOn(cluster string) []string
	UnitsOn(cluster string) []inventory.UnitRef
	Subscribe(fn func(inventory.Change)) (cancel func())
}

// Gate decides whether a cluster may be called now, and receives the results of calls. It is the
// circuit breaker of crm/health.
type Gate interface {
	Allow(cluster string) bool
	// Report passes on the result of a call; nil means that the CRM answered.
	Report(cluster string, err error)
}

// Deps holds a dispatcher's dependencies. Store, Fleet and Inventory are required.
type Deps struct {
	Store     Store
	Fleet     Fleet
	Inventory Inventory
	// Gate is optional. If it is nil, every cluster may be called.
	Gate    Gate
	Policy  plan.Policy
	Logger  *slog.Logger
	Metrics *metrics.Set
	// AllUpgraded returns an error that names the nodes that still run the previous release of oprc-pm, if there are
	// any. The function is nil if the control plane has no other nodes.
	AllUpgraded func() error
	// MissingModule returns an error if one of the URLs points to a WebAssembly module that this control plane should
	// store, but that no node has. The function may be nil.
	MissingModule func(ctx context.Context, urls []string) error
	// Backups returns the state of a deployment's backups; an empty condition means unknown. It must not block.
	// May be nil.
	Backups func(d *model.Deployment) (model.BackupStatus, model.Condition)
	// BackupDestinationProblem returns why the backups that deployments get by default cannot begin, or "". It must not
	// block. If the function is nil, no deployment gets such backups, and no unit reports that it lacks backups.
	BackupDestinationProblem func() string
	// BackupFailures returns why the last scheduled backup of each cluster has failed, or "" if it has succeeded. It
	// leaves out the clusters that it knows nothing about. It must not block, and may be nil.
	BackupFailures func(deployment string) map[string]string
	// AddLosses sets the number of unresolved data losses in a deployment's unit records. If a unit's volume was found
	// empty, it also clears the record's EmptiedAt once it is known whether objects were lost. The function may be nil.
	AddLosses func(deployment string, units []model.UnitStatus)
	// AddDeliveries updates a deployment's unit records with the delivery state of its publications, which are files of
	// objects that every site must get. The function may be nil.
	AddDeliveries func(deployment string, units []model.UnitStatus)
	// BackUpBefore backs up a deployment's objects in a cluster that is about to get a revision. The text of its error
	// is visible even to users with only the viewer role, and its code says whether the cluster could be reached. If the
	// function is nil, no change waits for a backup.
	BackUpBefore func(ctx context.Context, deployment, cluster string, revision uint64) error
	// BackUpFullVolume backs up a deployment's objects in a cluster where its volume was full, and returns the id of
	// the backup. The function may be nil.
	BackUpFullVolume func(ctx context.Context, deployment, cluster string) (string, error)
	// SinceLastAnswer returns how long ago a cluster last answered a probe or a call. It may be nil.
	SinceLastAnswer func(cluster string) time.Duration
	// Tracer creates spans for calls caused by traced requests. If it is nil, no spans are created.
	Tracer *tracing.Tracer
	// Now is the clock for recorded times. Waits use a monotonic clock.
	Now func() time.Time
	// LeaderLag returns the total time for which this process has been stalled so far; see lag.Meter. If it is nil, the
	// lag counts as 0.
	LeaderLag func() time.Duration
	// Fence maps a leader's term to the term sent to a cluster's CRM. If it is nil, the term is
	// sent unchanged.
	Fence func(cluster string, term uint64) uint64
	// OnCallResult receives the result of each call that carried a fencing term. began is when the call began, shown is
	// the term that was sent, and changes says whether the call was meant to change something. It must not block, and
	// may be nil.
	OnCallResult func(cluster string, began time.Time, shown uint64, changes bool, err error)
	// ProbeSoon requests an immediate health probe of a cluster, for example because the cluster's Kubernetes watch has
	// lost its connection. It must not block, and may be nil.
	ProbeSoon func(cluster string)
}

// Dispatcher makes the clusters run what the deployments ask for. It works only during Run, which
// only the leader calls. Its other methods may be called at any time from any goroutine and do not
// block. Except for PollUnits, they have no effect outside Run.
type Dispatcher struct {
	cfg     Config
	deps    Deps
	metrics *dispatcherMetrics
	// clusterBuffers is a pool of slices for the list of all clusters. They can be reused, because no plan keeps a
	// pointer into them.
	clusterBuffers sync.Pool

	// mu guards current, polled and remembered. current is the active run, which is the dispatcher's work in one term
	// as leader. polled holds the clusters whose units are polled one by one. remembered holds when earlier runs first
	// saw each rollout in progress.
	mu         sync.Mutex
	current    *run
	polled     map[string]bool
	remembered map[string]rolloutCache
}

// New creates a dispatcher. It does no I/O.
func New(cfg Config, deps Deps) (*Dispatcher, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Store == nil || deps.Fleet == nil || deps.Inventory == nil {
		return nil, errors.New("dispatcher needs a store, a fleet and an inventory")
	}
	if deps.Gate == nil {
		deps.Gate = openGate{}
	}
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	deps.Metrics = cmp.Or(deps.Metrics, metrics.NewSet())
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.LeaderLag == nil {
		deps.LeaderLag = func() time.Duration { return 0 }
	}
	if deps.Fence == nil {
		deps.Fence = func(_ string, term uint64) uint64 { return term }
	}
	if deps.OnCallResult == nil {
		deps.OnCallResult = func(string, time.Time, uint64, bool, error) {}
	}
	if deps.ProbeSoon == nil {
		deps.ProbeSoon = func(string) {}
	}
	d := &Dispatcher{cfg: cfg, deps: deps, polled: map[string]bool{}}
	d.clusterBuffers.New = func() any { return new([]plan.Cluster) }
	d.metrics = newDispatcherMetrics(deps.Metrics, d)
	return d, nil
}

// openGate is the default Gate. It allows every call.
type openGate struct{}

func (openGate) Allow(string) bool    { return true }
func (openGate) Report(string, error) {}

// Run acts as the leader of term until ctx ends. All its goroutines and calls
// have ended when it returns. One Run must have returned before the next begins.
func (d *Dispatcher) Run(ctx context.Context, term uint64) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := d.newRun(ctx, term)
	log := d.deps.Logger.With("term", term)
	if !r.catchUp(ctx) {
		return
	}
	d.begin(r)
	defer d.end(r)
	log.Info("dispatcher starts")

	unsubscribe := d.deps.Inventory.Subscribe(r.clusterChanged)
	defer unsubscribe()
	r.notes.followNotes(ctx)
	stop := context.AfterFunc(ctx, r.queue.Close)
	defer stop()
	r.wg.Go(func() { r.queue.RunTimer(ctx) })
	r.wg.Go(func() { r.runStoreWatch(ctx) })
	r.wg.Go(func() { r.runResync(ctx) })
	r.wg.Go(func() { r.runClusters(ctx) })
	for range d.cfg.Workers {
		r.wg.Go(func() { r.runWorker(ctx) })
	}
	<-ctx.Done()
	r.queue.Close()
	r.wg.Wait()
	log.Info("dispatcher stopped")
}

// begin makes r the active run, which the dispatcher's other methods act on while this node is the leader.
func (d *Dispatcher) begin(r *run) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current, r.remembered = r, d.remembered
}

// end clears the active run, and keeps its rollout timings for the next run. r must have stopped completely.
func (d *Dispatcher) end(r *run) {
	remembered := r.remember()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current, d.remembered = nil, remembered
}

// HasBacklog reports whether many calls to clusters are waiting in the call queue.
func (d *Dispatcher) HasBacklog() bool {
	r := d.running()
	return r != nil && r.limiter.HasBacklog()
}

// running returns the active run, or nil if this node is not the leader.
func (d *Dispatcher) running() *run {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current
}

// phases returns the number of units in a phase, for metrics. It returns 0 if this node is not the leader.
func (d *Dispatcher) phases(phase model.UnitPhase) float64 {
	r := d.running()
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return float64(r.phases[phase])
}

func (d *Dispatcher) depth() float64 {
	if r := d.running(); r != nil {
		return float64(r.queue.Depth())
	}
	return 0
}

func (d *Dispatcher) queued(p queue.Priority) float64 {
	if r := d.running(); r != nil {
		return float64(r.limiter.Count(p))
	}
	return 0
}
