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
	// Delay is the time from a change of a unit, the gateway or the router to the inspection of the units. With 0,
	// nothing is inspected.
	Delay time.Duration
	// Interval is the time between inspections while a watch is live, and nothing changes.
	Interval time.Duration
	// StableAfter is how long a watch must last until its end counts as a first failure again.
	StableAfter time.Duration
	// ForbiddenDelay is the pause after Kubernetes has refused a watch for lack of rights.
	ForbiddenDelay time.Duration
}

// Deps holds what an Inspector calls. All fields are required.
type Deps struct {
	// Kubernetes returns that of a cluster if it may be called now, or nil.
	Kubernetes func(cluster string) crm.Kubernetes
	// ReadSite returns the record of a cluster's site, or the zero value.
	ReadSite func(ctx context.Context, cluster string) (storage.Site, error)
	// InTurn runs a read from a cluster when it is that read's turn, and waits for the end.
	InTurn func(ctx context.Context, cluster string, read func())
	// PollInterval is the pause after a cluster could not be called, and RetryDelay that after failed watches.
	PollInterval func(cluster string) time.Duration
	RetryDelay   func(failures int) time.Duration
	// UnitChanged takes a hint. WatchChanged is told the units whose watch has begun or ended.
	UnitChanged  func(UnitKey)
	WatchChanged func(cluster string, units []UnitKey)
	// Interrupted is told of a cluster whose watch has lost its connection.
	Interrupted func(cluster string)
	// Found is told of a deployment whose records lack some findings.
	Found func(deployment string)
	// Go starts a goroutine that the owner waits for.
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

// Inspector watches the clusters of the units that it tracks, and inspects those units. Its methods do not block.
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

// Track registers the unit of a call that is about to start, and reports whether a watch of its cluster is live.
// That watch ends with ctx, or when its last unit is forgotten.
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
	return w.isLive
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

// Saw takes the verdict of a status call for a record. The first unit that settles starts the watch of its cluster:
// units on their way are polled, so their hints are of no use. A unit that begins to run is inspected, and so is a
// new data grid.
func (x *Inspector) Saw(record *model.UnitStatus, v *unitphase.Verdict) {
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

// AddFindings adds the findings of inspections to records that are about to be stored. Without findings, those of an
// earlier leader stay.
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
