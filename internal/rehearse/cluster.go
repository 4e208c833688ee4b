package rehearse

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/crm"
	crmhealth "github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// cluster is a simulated cluster with its CRM, for a rehearsal (a trial of a change on a simulated fleet). It accepts
// every unit and reports it as running some time later.
type cluster struct {
	name string
	// toRunning is the fleet's startup time for units, in nanoseconds.
	toRunning *atomic.Int64

	// mu guards what follows.
	mu sync.Mutex
	// health is what the cluster reports about itself.
	health model.ClusterHealth
	// silent means that the cluster does not respond. refusing means that it rejects our credentials.
	silent, refusing bool
	units            map[string]*unit
}

// unit is a unit that a cluster runs.
type unit struct {
	// asked is the id with which the unit was requested.
	asked, pkg, class string
	// runsFrom is when the unit starts running. down means that it never does, and why gives the
	// reason.
	runsFrom time.Time
	down     bool
	why      string
	// grid identifies the process of the unit's data grid.
	grid string
}

// newCluster returns a simulated cluster that reports the health that was recorded for the real one. If health is nil,
// the real cluster was never probed, and the simulated one is healthy.
func newCluster(name string, health *model.ClusterHealth, toRunning *atomic.Int64) *cluster {
	c := &cluster{name: name, toRunning: toRunning, units: map[string]*unit{}}
	c.health = model.ClusterHealth{ClusterName: name, Status: model.ClusterHealthy}
	if health == nil || health.Reason == inventory.ReasonNotProbed {
		return c
	}
	c.health = model.ClusterHealth{
		ClusterName: name, Status: health.Status, CRMVersion: health.CRMVersion, Message: health.Message,
		NodeCount: health.NodeCount, ReadyNodes: health.ReadyNodes, Availability: health.Availability,
		Load: health.Load, InPlace: health.InPlace,
	}
	switch {
	case health.Status == model.ClusterUnhealthy:
		c.silent = health.Reason != crmhealth.ReasonReportedUnhealthy && health.Reason != crmhealth.ReasonNoReadyNodes
	case health.Status == model.ClusterUnknown && health.Reason != crmhealth.ReasonReportedUnknown:
		c.refusing = true
	}
	return c
}

// seed adds a unit that existed before the rehearsal, in the state that its record describes.
func (c *cluster) seed(record model.UnitStatus, pkg, class string) {
	if record.CRMID == "" {
		return // the cluster has not accepted it yet
	}
	u := &unit{asked: record.ID, pkg: pkg, class: class, grid: record.GridPod}
	switch record.Phase {
	case model.UnitDown:
		u.down, u.why = true, record.Message
	case model.UnitDeploying:
		u.runsFrom = record.LastTransitionTime.Add(c.start())
	case model.UnitPending, model.UnitRunning, model.UnitDeleting:
	}
	c.units[record.CRMID] = u
}

func (c *cluster) start() time.Duration { return time.Duration(c.toRunning.Load()) }

// lose makes the cluster stop responding.
func (c *cluster) lose() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent = true
}

// lost reports whether the cluster has stopped responding.
func (c *cluster) lost() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.silent
}

// enter begins a call and takes the lock. The caller must release it, unless enter fails.
func (c *cluster) enter(ctx context.Context, call string) error {
	failed := &crm.CallError{Cluster: c.name, Call: call}
	c.mu.Lock()
	switch {
	case ctx.Err() != nil:
		failed.Class, failed.Message, failed.NotSent = crm.ClassCanceled, "the caller gave up", true
	case c.silent:
		failed.Class, failed.Reason, failed.Message, failed.NotSent = crm.ClassRetryable, crm.ReasonNotListening, "cannot connect", true
	case c.refusing:
		failed.Class, failed.Message, failed.Status = crm.ClassTerminal, "answered 403 Forbidden", 403
	default:
		return nil
	}
	c.mu.Unlock()
	return failed
}

// find returns the unit that a call names. The caller holds mu.
func (c *cluster) find(call, id string) (*unit, error) {
	u := c.units[id]
	if u == nil {
		return nil, &crm.CallError{Cluster: c.name, Call: call, Class: crm.ClassNotFound, Status: 404, Message: "the cluster runs no such unit"}
	}
	return u, nil
}

// condition returns the unit's current condition.
func (u *unit) condition() (condition string, message *string) {
	switch {
	case u.down:
		return "Down", &u.why
	case time.Now().Before(u.runsFrom):
		return "Deploying", nil
	}
	return "Running", nil
}

// Health implements crm.Client.
func (c *cluster) Health(ctx context.Context) (model.ClusterHealth, error) {
	if err := c.enter(ctx, crm.CallHealth); err != nil {
		return model.ClusterHealth{}, err
	}
	defer c.mu.Unlock()
	health := c.health
	health.LastSeen = time.Now()
	if health.Load != nil {
		load, units := *health.Load, uint32(len(c.units))
		load.Units, health.Load = &units, &load
	}
	return health, nil
}

// Deploy implements crm.Client.
func (c *cluster) Deploy(ctx context.Context, _ crm.Origin, wanted model.DeploymentUnit) (model.CRMResponse, error) {
	if err := c.enter(ctx, crm.CallDeploy); err != nil {
		return model.CRMResponse{}, err
	}
	defer c.mu.Unlock()
	if c.units[wanted.ID] == nil {
		c.units[wanted.ID] = &unit{
			asked: wanted.ID, pkg: wanted.PackageName, class: wanted.ClassKey,
			runsFrom: time.Now().Add(c.start()), grid: wanted.ID + "-1",
		}
	}
	return model.CRMResponse{ID: wanted.ID, Status: "accepted"}, nil
}

// Change implements crm.Client.
func (c *cluster) Change(ctx context.Context, _ crm.Origin, wanted model.DeploymentUnit) error {
	if err := c.enter(ctx, crm.CallChange); err != nil {
		return err
	}
	defer c.mu.Unlock()
	u, err := c.find(crm.CallChange, wanted.ID)
	if err == nil {
		u.runsFrom, u.down = time.Now().Add(c.start()), false
	}
	return err
}

// Status implements crm.Client.
func (c *cluster) Status(ctx context.Context, _ crm.Origin, id string) (model.CRMStatus, error) {
	status, _, err := c.look(ctx, id)
	return status, err
}

// SyncUnit implements crm.Kubernetes. A rehearsal assumes that every volume and module works.
func (c *cluster) SyncUnit(ctx context.Context, _ crm.Origin, q unitphase.Question) (unitphase.Verdict, error) {
	status, process, err := c.look(ctx, q.ID)
	v := unitphase.Verdict{Phase: unitphase.FromCondition(status.Status), Process: process}
	if v.Phase == model.UnitDown {
		v.Trouble = kube.Trouble{Reason: q.Record.Reason, Message: *status.Message, Part: q.Record.Part, Function: q.Record.Function}
	}
	return v, err
}

// RunningFunctions implements crm.Kubernetes. A rehearsal assumes that every unit runs what its record says.
func (c *cluster) RunningFunctions(ctx context.Context, _ crm.Origin, id string) (string, error) {
	_, _, err := c.look(ctx, id)
	return c.DigestFunctions(nil), err
}

// DigestFunctions implements crm.Kubernetes.
func (c *cluster) DigestFunctions([]model.FunctionDeploymentSpec) string { return "rehearsed" }

func (c *cluster) look(ctx context.Context, id string) (status model.CRMStatus, process string, err error) {
	if err := c.enter(ctx, crm.CallStatus); err != nil {
		return status, "", err
	}
	defer c.mu.Unlock()
	u, err := c.find(crm.CallStatus, id)
	if err != nil {
		return status, "", err
	}
	status.ID = id
	status.Status, status.Message = u.condition()
	return status, u.grid, nil
}

// Record implements crm.Client.
func (c *cluster) Record(ctx context.Context, _ crm.Origin, id string) (model.DeploymentRecord, error) {
	if err := c.enter(ctx, crm.CallRecord); err != nil {
		return model.DeploymentRecord{}, err
	}
	defer c.mu.Unlock()
	u, err := c.find(crm.CallRecord, id)
	if err != nil {
		return model.DeploymentRecord{}, err
	}
	return u.record(id), nil
}

func (u *unit) record(id string) model.DeploymentRecord {
	record := model.DeploymentRecord{ID: id, DeploymentUnitID: u.asked, PackageName: u.pkg, ClassKey: u.class}
	record.Status.Condition, record.Status.Message = u.condition()
	return record
}

// Records implements crm.Client. In a rehearsal, callers only page and never filter.
func (c *cluster) Records(ctx context.Context, _ crm.Origin, filter crm.RecordFilter) ([]model.DeploymentRecord, error) {
	if err := c.enter(ctx, crm.CallRecords); err != nil {
		return nil, err
	}
	defer c.mu.Unlock()
	ids := slices.Sorted(maps.Keys(c.units))
	ids = ids[min(filter.Offset, len(ids)):]
	ids = ids[:min(cmp.Or(filter.Limit, len(ids)), len(ids))]
	records := make([]model.DeploymentRecord, len(ids))
	for i, id := range ids {
		records[i] = c.units[id].record(id)
	}
	return records, nil
}

// Delete implements crm.Client.
func (c *cluster) Delete(ctx context.Context, _ crm.Origin, id string) error {
	if err := c.enter(ctx, crm.CallDelete); err != nil {
		return err
	}
	defer c.mu.Unlock()
	delete(c.units, id)
	return nil
}

// Topology implements crm.Client.
func (c *cluster) Topology(context.Context) (model.TopologySnapshot, error) {
	return model.TopologySnapshot{}, &crm.CallError{Cluster: c.name, Call: crm.CallTopology, Class: crm.ClassNotSupported, NotSent: true}
}

// UnitNotes implements crm.Kubernetes. A note is an annotation in the cluster that identifies a unit for which the
// control plane has no record. A rehearsal has no such units, so UnitNotes returns no notes.
func (c *cluster) UnitNotes(ctx context.Context, _ crm.Origin, _ string) ([]crm.Note, error) {
	if err := c.enter(ctx, crm.CallRecords); err != nil {
		return nil, err
	}
	c.mu.Unlock()
	return nil, nil
}

// DataGrid implements crm.Kubernetes.
func (c *cluster) DataGrid(ctx context.Context, _ crm.Origin, _ string) (crm.DataGrid, error) {
	if err := c.enter(ctx, crm.CallObjects); err != nil {
		return nil, err
	}
	c.mu.Unlock()
	return copied{}, nil
}

var _ crm.Kubernetes = (*cluster)(nil)

// RequireClaim implements crm.Kubernetes.
func (*cluster) RequireClaim(context.Context, crm.Origin, string) error { return nil }

func (*cluster) MarkClaim(context.Context, crm.Origin, model.UnitVolume) error { return nil }

// Inspect is never called, because a rehearsal has no gateways to inspect, and disables inspections
// (dispatch.Config.InspectDelay is 0).
func (*cluster) Inspect(context.Context) (*kube.Inspection, error) { return nil, errors.ErrUnsupported }

// SiteVitals is never called, because a rehearsal has no agents.
func (*cluster) SiteVitals(context.Context) (kube.Vitals, error) {
	return kube.Vitals{}, errors.ErrUnsupported
}

// Watch blocks until ctx ends without reporting anything, so the control plane polls the units instead.
func (*cluster) Watch(ctx context.Context, _ kube.WatchHandlers) error {
	<-ctx.Done()
	return ctx.Err()
}

// IsUntouched implements crm.Kubernetes. It always returns true, because in a rehearsal nothing stops a data grid
// before its unit is deleted.
func (*cluster) IsUntouched(context.Context, crm.Origin, string) (bool, error) { return true, nil }

// CacheModules implements crm.Kubernetes.
func (*cluster) CacheModules(_ context.Context, _ crm.Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error) {
	return unit, nil
}

// copied is a stub of a data grid that reports no objects, as if other data grids had copies of them all.
type copied struct{}

func (copied) Shards(context.Context) (map[kube.Shard]uint64, error) { return nil, nil }

func (copied) Objects(context.Context, kube.Shard, string, int) (kube.Objects, error) {
	return kube.Objects{}, nil
}

func (copied) Close() {}
