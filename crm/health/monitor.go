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
	// OnCallsAllowed is called when calls to a cluster are allowed again. It must not
	// block. May be nil.
	OnCallsAllowed func(cluster string)
	// OnSettingDetected is called when a probe detects a setting that belongs in the cluster's document: the
	// CRM speaks gRPC, or its Kubernetes is accessible. It must not block. May be nil.
	OnSettingDetected func(cluster string)
	// VolumesChanged is called when a guard (the sidecar in a data grid's pod) at a site reports a change in the state
	// of the data grid's volume. It must not block. May be nil.
	VolumesChanged func(cluster string)
	// Agent returns the status of a site's agent after a probe. excused means that a failed probe says nothing about
	// the site, for example because a transfer saturates its link. If Agent is nil, sites are probed like other
	// clusters.
	Agent func(ctx context.Context, cluster string, answered bool) (status model.AgentStatus, excused bool)
	// AllUpgraded returns an error while some node runs the previous release. It may be nil.
	AllUpgraded func() error
	// FenceIdentity returns how this control plane identifies itself to CRMs, given the leader's Raft term. self is its
	// name. own is its fencing term; a call carries that term plus an offset that is recorded for each cluster. If
	// FenceIdentity is nil, the monitor does not track whether CRMs accept our terms.
	FenceIdentity func(term uint64) (self string, own uint64)
	Logger        *slog.Logger // may be nil
	Metrics       *metrics.Set // may be nil
	// Now is the clock for recorded times; nil means time.Now. Durations use a monotonic clock.
	Now func() time.Time
	// Lag returns the total time for which this node has been too overloaded to run its goroutines on time
	// (lag.Meter.Total). If it is nil, the lag is taken to be 0.
	Lag func() time.Duration
	// Busy reports whether the leader has a long queue of calls to CRMs waiting. Healthy clusters are then probed less
	// often. It must not block. May be nil.
	Busy func() bool
}

// Monitor watches clusters. Its methods may be called from many goroutines.
type Monitor struct {
	cfg     Config
	deps    Deps
	metrics *monitorMetrics
	// running is the state of the current call of Run, which lasts for one term as the leader. It is nil on a node that
	// is not the leader.
	running atomic.Pointer[run]
	// postponed is when a probe was last postponed because Deps.Busy returned true, or nil.
	postponed atomic.Pointer[time.Time]
	// learned holds the vitals (disk usage, clock offset and pod evictions) of all sites, as a follower last got them
	// from the leader through LearnVitals, or nil.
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
	if deps.OnCallsAllowed == nil {
		deps.OnCallsAllowed = func(string) {}
	}
	if deps.VolumesChanged == nil {
		deps.VolumesChanged = func(string) {}
	}
	if deps.OnSettingDetected == nil {
		deps.OnSettingDetected = func(string) {}
	}
	return &Monitor{cfg: cfg, deps: deps, metrics: newMetrics(deps.Metrics)}, nil
}

// ProbesRarely reports whether this node has recently been so busy that it probed some clusters at the longer interval
// that is meant for sites.
func (m *Monitor) ProbesRarely() bool {
	at := m.postponed.Load()
	return at != nil && time.Since(*at) < 2*(m.cfg.SiteProbeLag()+m.cfg.MaxDetectionTime())
}

// now returns the current time in UTC, without a monotonic part.
func (m *Monitor) now() time.Time { return m.deps.Now().UTC().Round(0) }
