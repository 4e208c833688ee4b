package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch"
	"github.com/oprc/oprc-pm/crm/drift"
	"github.com/oprc/oprc-pm/crm/failover"
	"github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/lag"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/runtimes"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that the components of a Control use.
type Store = storage.WatchingStore

// Fleet gives access to the CRMs of all clusters, like crm.Fleet.
type Fleet interface {
	Client(name string) (crm.Client, bool)
	// Concurrency is how many calls may be in flight to a cluster.
	Concurrency(name string) int
	// Sync updates the fleet to match the existing clusters.
	Sync(clusters []model.Cluster) error
}

// Config holds the settings of a Control and its components.
type Config struct {
	// LocalClusters are the clusters in this node's configuration. The node registers them when it becomes the leader.
	LocalClusters []model.Cluster
	// ClustersWithoutProtocol names the clusters in LocalClusters whose protocol is not configured, and so must be
	// detected.
	ClustersWithoutProtocol []string
	Policy                  plan.Policy
	Health                  health.Config
	Dispatch                dispatch.Config
	Failover                failover.Config
	Drift                   drift.Config
	Runtimes                runtimes.Config
}

// DefaultConfig returns the defaults, without any cluster.
func DefaultConfig() Config {
	return Config{
		Policy:   plan.DefaultPolicy(),
		Health:   health.DefaultConfig(),
		Dispatch: dispatch.DefaultConfig(),
		Failover: failover.DefaultConfig(),
		Drift:    drift.DefaultConfig(),
		Runtimes: runtimes.DefaultConfig(),
	}
}

// Deps holds a Control's dependencies; Store, Fleet, Inventory, Logger and Metrics are required.
type Deps struct {
	Store Store
	// Fleet is kept in sync with the clusters while RunFleetSync runs.
	Fleet Fleet
	// Inventory is the in-memory view of clusters and units. The caller runs it on every node; Control does not start
	// it.
	Inventory *inventory.Inventory
	Logger    *slog.Logger
	Metrics   *metrics.Set
	// AllUpgraded returns an error that names the nodes that still run the previous release of oprc-pm, if there are
	// any. The function is nil if the control plane has no other nodes.
	AllUpgraded func() error
	// MissingModule returns an error if one of the URLs points to a WebAssembly module that this control plane should
	// store, but that no node has. The function may be nil.
	MissingModule func(ctx context.Context, urls []string) error
	// Backups returns the state of a deployment's scheduled backups. It is passed on to dispatch.Deps.
	Backups func(d *model.Deployment) (model.BackupStatus, model.Condition)
	// BackupDestinationProblem returns why the backups that deployments get by default cannot begin, or "". It is
	// passed on to dispatch.Deps.
	BackupDestinationProblem func() string
	// BackupFailures returns why a deployment's last scheduled backup failed, by cluster. It is passed on to
	// dispatch.Deps.
	BackupFailures func(deployment string) map[string]string
	// AddLosses adds the number of unresolved data losses to a deployment's unit records. AddDeliveries adds the
	// delivery progress of its publications, which are files of objects that every site must get. Both are passed on to
	// dispatch.Deps.
	AddLosses, AddDeliveries func(deployment string, units []model.UnitStatus)
	// BackUpBefore backs up a deployment's objects in a cluster that is about to get a revision. It is passed on to
	// dispatch.Deps.
	BackUpBefore func(ctx context.Context, deployment, cluster string, revision uint64) error
	// BackUpFullVolume backs up a deployment's objects in a cluster whose volume was full, and returns the id of the
	// backup. It is passed on to dispatch.Deps.
	BackUpFullVolume func(ctx context.Context, deployment, cluster string) (string, error)
	// AgentStatus returns the status of a site's agent. It is passed on to the health monitor; see health.Deps.
	AgentStatus func(ctx context.Context, cluster string, answered bool) (status model.AgentStatus, excused bool)
	// Tracer creates spans for calls to CRMs. If it is nil, no spans are created.
	Tracer *tracing.Tracer
	// Now is the clock for recorded times; nil means time.Now.
	Now func() time.Time
	// LagMeter measures how long this process is stalled. It runs while this node is the leader. If it is nil, the lag
	// counts as 0.
	LagMeter *lag.Meter
}

// Control connects and runs the components that only the leader runs: the health monitor, the dispatcher, failover,
// drift detection and the runtime reporter.
type Control struct {
	cfg        Config
	deps       Deps
	monitor    *health.Monitor
	dispatcher *dispatch.Dispatcher
	failover   *failover.Controller
	drift      *drift.Controller
	runtimes   *runtimes.Reporter
	// identity is this control plane's name and term offset, as CRMs see them. Each call of Run reads it again.
	identity atomic.Pointer[fenceIdentity]

	// detected holds the clusters for which a health probe has detected the protocol or Kubernetes access, and whose
	// stored documents do not have that setting yet.
	detected *changedClusters

	// syncing is held while the fleet is being synced.
	syncing sync.Mutex
}

// New creates the components. It does no I/O.
func New(cfg Config, deps Deps) (*Control, error) {
	if deps.Store == nil || deps.Fleet == nil || deps.Inventory == nil || deps.Logger == nil || deps.Metrics == nil {
		return nil, errors.New("control needs a store, a fleet, an inventory, a logger and metrics")
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	c := &Control{cfg: cfg, deps: deps, detected: newChangedClusters()}
	c.identity.Store(&fenceIdentity{})
	lagged := cmp.Or(deps.LagMeter, &lag.Meter{}).Total
	deps.Metrics.GetOrCreateGauge("oprc_crm_leader_lag_seconds_total", func() float64 { return lagged().Seconds() })
	var err error
	if c.monitor, err = health.NewMonitor(cfg.Health, health.Deps{
		Store: deps.Store, Fleet: deps.Fleet, Inventory: deps.Inventory,
		Configured: c.configured, OnCallsAllowed: c.admitted, OnSettingDetected: c.detected.add, FenceIdentity: c.ownTerm, Agent: deps.AgentStatus,
		AllUpgraded: deps.AllUpgraded,
		Logger:      deps.Logger, Metrics: deps.Metrics, Now: deps.Now, Lag: lagged, Busy: func() bool { return c.dispatcher.HasBacklog() },
		VolumesChanged: func(cluster string) { c.dispatcher.VolumesChanged(cluster) },
	}); err != nil {
		return nil, fmt.Errorf("create health monitor: %w", err)
	}
	if c.dispatcher, err = dispatch.New(cfg.Dispatch, dispatch.Deps{
		Store: deps.Store, Fleet: deps.Fleet, Inventory: deps.Inventory, Gate: c.monitor,
		Policy: cfg.Policy, Logger: deps.Logger, Metrics: deps.Metrics, Now: deps.Now, Fence: c.fence, OnCallResult: c.monitor.ObserveTermResult,
		Tracer: deps.Tracer, MissingModule: deps.MissingModule, ProbeSoon: c.monitor.ProbeSoon, Backups: deps.Backups,
		AllUpgraded: deps.AllUpgraded, BackUpBefore: deps.BackUpBefore, BackUpFullVolume: deps.BackUpFullVolume, BackupFailures: deps.BackupFailures, LeaderLag: lagged,
		BackupDestinationProblem: deps.BackupDestinationProblem,
		AddLosses:                deps.AddLosses, AddDeliveries: deps.AddDeliveries, SinceLastAnswer: c.monitor.TimeSinceLastAnswer,
	}); err != nil {
		return nil, fmt.Errorf("create dispatcher: %w", err)
	}
	cfg.Failover.MinLostTime = max(cfg.Failover.MinLostTime, cfg.Health.MaxDetectionSkew())
	cfg.Failover.NewLeaderDelay = max(cfg.Failover.NewLeaderDelay, cfg.Health.MaxDetectionTime())
	cfg.Failover.SiteProbeLag = cfg.Health.SiteProbeLag()
	if c.failover, err = failover.New(cfg.Failover, failover.Deps{
		Store: deps.Store, Inventory: deps.Inventory, Mover: c.dispatcher, ProbesRarely: c.monitor.ProbesRarely,
		Logger: deps.Logger, Metrics: deps.Metrics, Now: deps.Now,
	}); err != nil {
		return nil, fmt.Errorf("create failover controller: %w", err)
	}
	if c.runtimes, err = runtimes.New(cfg.Runtimes, runtimes.Deps{
		Store: deps.Store, Inventory: deps.Inventory, Logger: deps.Logger, Metrics: deps.Metrics, Now: deps.Now,
	}); err != nil {
		return nil, fmt.Errorf("create reporter: %w", err)
	}
	if c.drift, err = drift.New(cfg.Drift, drift.Deps{
		Store: deps.Store, Fleet: deps.Fleet, Inventory: deps.Inventory, Sink: findings{c.dispatcher},
		Logger: deps.Logger, Metrics: deps.Metrics, Now: deps.Now, Fence: c.fence, OnCallResult: c.monitor.ObserveTermResult,
		OnRecordsListed: c.runtimes.ObserveRecords, IsLeaderBusy: c.dispatcher.HasBacklog,
	}); err != nil {
		return nil, fmt.Errorf("create drift controller: %w", err)
	}
	return c, nil
}

// Monitor returns the health monitor, which also serves readers on nodes that are not the leader.
func (c *Control) Monitor() *health.Monitor { return c.monitor }

// PlanInput returns the input that would be used to plan a deployment now. It works on any node.
func (c *Control) PlanInput(deployment model.Deployment, pkg model.Package) plan.Input {
	return c.dispatcher.PlanInput(deployment, pkg)
}

// QueueReconcile queues a deployment for reconciling. It does nothing unless this node is the leader.
func (c *Control) QueueReconcile(deployment string) { c.dispatcher.QueueReconcile(deployment) }

// admitted tells the dispatcher that a cluster may be called again.
func (c *Control) admitted(cluster string) { c.dispatcher.WakeCluster(cluster) }

// configured reports whether this node has the settings for a cluster. It returns false for a cluster that other nodes
// registered from their configuration and that this node's configuration lacks.
func (c *Control) configured(cluster model.Cluster) bool {
	return cluster.ManagedBy != model.ManagedByConfig || slices.ContainsFunc(c.cfg.LocalClusters, func(local model.Cluster) bool {
		return local.Name == cluster.Name
	})
}

// Run does the leader's work for term until ctx ends. All work has stopped when Run returns. One
// Run must have returned before the next begins.
func (c *Control) Run(ctx context.Context, term uint64) {
	if !wait.On(ctx, c.deps.Inventory.Ready()) {
		return
	}
	if !c.readIdentity(ctx) {
		return
	}
	// Register clusters first. Otherwise the dispatcher would report for every deployment that its
	// targets do not exist.
	if !c.register(ctx, term) {
		return
	}
	c.syncFleet()
	var wg sync.WaitGroup
	defer wg.Wait()
	if c.deps.LagMeter != nil {
		wg.Go(func() { c.deps.LagMeter.Run(ctx) })
	}
	// Start the health monitor first, because the dispatcher asks its circuit breaker before every call.
	wg.Go(c.monitor.Begin(ctx, term))
	for _, part := range []func(context.Context, uint64){c.runDetection, c.dispatcher.Run, c.failover.Run, c.drift.Run, c.runtimes.Run} {
		wg.Go(func() { part(ctx, term) })
	}
}

// findings passes the findings of package drift to the dispatcher.
type findings struct{ dispatcher *dispatch.Dispatcher }

func (f findings) Lost(cluster string, unit inventory.UnitRef) {
	f.dispatcher.Observe(cluster, dispatch.UnitReport{Unit: unit.Unit, Deployment: unit.Deployment, Lost: true})
}

func (f findings) Changed(cluster string, unit inventory.UnitRef, condition, message string) {
	f.dispatcher.Observe(cluster, dispatch.UnitReport{
		Unit: unit.Unit, Deployment: unit.Deployment, Condition: condition, Message: message,
	})
}

func (f findings) Found(cluster string, note crm.Note) { f.dispatcher.AdoptUnit(cluster, note) }

func (f findings) Unknown(cluster string) { f.dispatcher.RelistUnitNotes(cluster) }

func (f findings) PollUnits(cluster string, on bool) { f.dispatcher.PollUnits(cluster, on) }

func (f findings) QueueReconcile(deployment string) { f.dispatcher.QueueReconcile(deployment) }
