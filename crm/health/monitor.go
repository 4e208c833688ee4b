package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Store is the part of storage.Store that a Monitor uses.
type Store = storage.ViewApplier

// Fleet finds the client of a cluster.
type Fleet interface {
	Client(name string) (crm.Client, bool)
}

// Deps holds a Monitor's dependencies.
type Deps struct {
	Store     Store
	Fleet     Fleet
	Inventory *inventory.Inventory
	// Configured reports whether this node has the settings for a cluster. If not, the cluster is
	// not probed and is Unknown with reason NotConfigured. nil means that all clusters are
	// configured.
	Configured func(cluster model.Cluster) bool
	// Admitted is called when calls to a cluster are allowed again. It must not
	// block. May be nil.
	Admitted func(cluster string)
	// Detected is called when a probe detects a setting that belongs in the cluster's document: the
	// CRM speaks gRPC, or its Kubernetes is accessible. It must not block. May be nil.
	Detected func(cluster string)
	// VolumesChanged is called when the report of some guard at a site has changed. It must not block. May be nil.
	VolumesChanged func(cluster string)
	// Agent is sites.Hub.Agent. If it is nil, sites are probed like other clusters.
	Agent func(ctx context.Context, cluster string, answered bool) (status model.AgentStatus, excused bool)
	// Standing returns how CRMs identify this control plane: its name, and its term before each
	// CRM's recorded base is added. If it is nil, the monitor does not track terms.
	Standing func(term uint64) (self string, own uint64)
	Logger   *slog.Logger // may be nil
	Metrics  *metrics.Set // may be nil
	// Now is the clock for recorded times; nil means time.Now. Durations use a monotonic clock.
	Now func() time.Time
	// Lag is lag.Meter.Total. If it is nil, this node never lags.
	Lag func() time.Duration
	// Busy reports whether many calls wait in the leader's queue. It must not block. May be nil.
	Busy func() bool
}

// Monitor watches clusters. Its methods may be called from many goroutines.
type Monitor struct {
	cfg     Config
	deps    Deps
	metrics *monitorMetrics
	// running is the active run; nil on a node that is not the leader.
	running atomic.Pointer[run]
	// postponed is when Busy last put off a probe, or nil.
	postponed atomic.Pointer[time.Time]
	// learned is the argument of LearnVitals, or nil.
	learned atomic.Pointer[map[string]*model.SiteVitals]
}

// NewMonitor creates a monitor. It does no I/O.
func NewMonitor(cfg Config, deps Deps) (*Monitor, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Store == nil || deps.Fleet == nil || deps.Inventory == nil {
		return nil, errors.New("health monitor needs a store, a fleet and an inventory")
	}
	deps.Logger = cmp.Or(deps.Logger, slog.New(slog.DiscardHandler))
	deps.Metrics = cmp.Or(deps.Metrics, metrics.NewSet())
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.Lag == nil {
		deps.Lag = func() time.Duration { return 0 }
	}
	if deps.Busy == nil {
		deps.Busy = func() bool { return false }
	}
	if deps.Configured == nil {
		deps.Configured = func(model.Cluster) bool { return true }
	}
	if deps.Admitted == nil {
		deps.Admitted = func(string) {}
	}
	if deps.VolumesChanged == nil {
		deps.VolumesChanged = func(string) {}
	}
	if deps.Detected == nil {
		deps.Detected = func(string) {}
	}
	return &Monitor{cfg: cfg, deps: deps, metrics: newMetrics(deps.Metrics)}, nil
}

// ProbesRarely reports whether some clusters have lately been probed only as often as sites, because this node was busy.
func (m *Monitor) ProbesRarely() bool {
	at := m.postponed.Load()
	return at != nil && time.Since(*at) < 2*(m.cfg.SiteLag()+m.cfg.Relook())
}

// now returns the current time in UTC, without a monotonic part.
func (m *Monitor) now() time.Time { return m.deps.Now().UTC().Round(0) }
