package inspection

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Config holds the intervals of an Inspector.
type Config struct {
	// Delay is how long an inspection waits after the change that triggered it: a change of a unit, or of the cluster's
	// gateway or router pods. With 0, nothing is inspected.
	Delay time.Duration
	// Interval is the time between inspections while the cluster's watch is connected and nothing changes.
	Interval time.Duration
	// StableAfter is how long a watch must last to reset the backoff between failed watches.
	StableAfter time.Duration
	// ForbiddenDelay is the pause after Kubernetes has refused a watch for lack of rights.
	ForbiddenDelay time.Duration
}

// Deps holds what an Inspector calls. All fields are required.
type Deps struct {
	// Kubernetes returns the client for a cluster's Kubernetes API, or nil if the cluster may not be called now.
	Kubernetes func(cluster string) crm.Kubernetes
	// ReadSite returns the record of a cluster's site, or the zero value.
	ReadSite func(ctx context.Context, cluster string) (storage.Site, error)
	// RunLimited runs read once the limit on concurrent reads from the cluster allows it, and returns when read has
	// finished.
	RunLimited func(ctx context.Context, cluster string, read func())
	// PollInterval returns the pause after a cluster could not be called. RetryDelay returns the pause after a number
	// of failed watches.
	PollInterval func(cluster string) time.Duration
	RetryDelay   func(failures int) time.Duration
	// UnitChanged is called when a unit's pods or Deployments have changed. WatchChanged is called with a cluster's
	// tracked units when its watch begins or ends.
	UnitChanged  func(UnitKey)
	WatchChanged func(cluster string, units []UnitKey)
	// Interrupted is called when the watch of a cluster has lost its connection.
	Interrupted func(cluster string)
	// FindingsChanged is called when the findings for a unit of the deployment differ from the unit's record.
	FindingsChanged func(deployment string)
	// Go starts a goroutine. The Inspector's owner waits for these goroutines when it stops.
	Go     func(func())
	Logger *slog.Logger
}

// UnitKey names the record of a unit.
type UnitKey struct {
	Deployment string
	storage.UnitRef
}

func keyOf(record *model.UnitStatus) UnitKey {
	return UnitKey{record.DeploymentKey, storage.UnitRef{Cluster: record.Cluster, Unit: record.ID}}
}

// Inspector watches the clusters of the units that it tracks, and inspects those units: it checks whether the gateway
// reaches them, and whether they would start without their site's uplink. Its methods do not block.
type Inspector struct {
	cfg  Config
	deps Deps

	// mu guards the maps and everything in them.
	mu      sync.Mutex
	watches map[string]*clusterWatch
	units   map[UnitKey]*trackedUnit
}

// New returns an Inspector that tracks no unit.
func New(cfg Config, deps Deps) *Inspector {
	return &Inspector{cfg: cfg, deps: deps, watches: map[string]*clusterWatch{}, units: map[UnitKey]*trackedUnit{}}
}

// Track registers a unit, and reports whether the Kubernetes watch of its cluster is connected. The owner calls it
// before each CRM call about the unit. The watch ends with ctx, or when Forget was called for the cluster's last unit.
func (x *Inspector) Track(ctx context.Context, record *model.UnitStatus) (isWatched bool) {
	key, name := keyOf(record), kube.RuntimeName(cmp.Or(record.CRMID, record.ID))
	x.mu.Lock()
	defer x.mu.Unlock()
	u := x.units[key]
	if u == nil {
		u = &trackedUnit{key: key}
		x.units[key] = u
	}
	if u.name != name {
		x.unwatch(u)
	}
	u.name = name
	u.follow(record)
	w := x.watchOf(ctx, record.Cluster)
	w.units[name] = u
	return w.isConnected
}

// Forget ends the tracking of a unit.
func (x *Inspector) Forget(key UnitKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if u := x.units[key]; u != nil {
		x.unwatch(u)
		delete(x.units, key)
	}
}

// UnitsIn returns the tracked units of a cluster.
func (x *Inspector) UnitsIn(cluster string) []UnitKey {
	x.mu.Lock()
	defer x.mu.Unlock()
	if w := x.watches[cluster]; w != nil {
		return w.keys()
	}
	return nil
}

// Observe receives the status of a unit, as just read from its cluster. It schedules an inspection if the unit begins
// to run, or if its data grid has restarted. The first unit that is Running or Down starts the watch of its cluster. A
// watch is of no use earlier, because units in other phases are polled.
func (x *Inspector) Observe(record *model.UnitStatus, v *unitphase.Verdict) {
	x.mu.Lock()
	defer x.mu.Unlock()
	w, u := x.watches[record.Cluster], x.units[keyOf(record)]
	if w == nil || u == nil {
		return
	}
	runs := v.Phase == model.UnitRunning
	begins := runs && (record.Phase != model.UnitRunning || v.Process != u.process)
	isInherited := u.due.IsZero() && (runs || record.GatewayFailure != "")
	if begins || isInherited {
		u.process = v.Process
		x.inspectSoon(w, u)
	}
	if runs || v.Phase == model.UnitDown {
		w.start()
	}
}

// AddFindings adds the findings of inspections to records that are about to be stored. If this leader has no findings
// for a unit, the record keeps those of an earlier leader.
func (x *Inspector) AddFindings(records []model.UnitStatus) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range records {
		if u := x.units[keyOf(&records[i])]; u != nil {
			u.addTo(&records[i])
			u.follow(&records[i])
		}
	}
}
