package dispatch

import (
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/storage"
)

// UnitReport describes a unit as its cluster's CRM lists it.
type UnitReport struct {
	// Unit is the unit's id, and Deployment is the key of the deployment that the unit belongs to.
	Unit       string
	Deployment string
	// Lost means that the cluster no longer has the unit.
	Lost bool
	// Condition and Message come from the CRM. They are ignored if Lost is set.
	Condition string
	Message   string
}

// QueueReconcile queues a deployment for reconciling.
func (d *Dispatcher) QueueReconcile(deployment string) {
	if r := d.running(); r != nil {
		r.queue.Add(deployment)
	}
}

// WakeCluster queues all deployments that have units in a cluster, and resets the backoff of failed calls there. It
// also lists the cluster's unit notes again: the metadata (crm.Note) that names each unit's deployment. Call it when
// the cluster's circuit breaker closes or the cluster changes.
func (d *Dispatcher) WakeCluster(cluster string) {
	if r := d.running(); r != nil {
		r.notes.listAgain(cluster)
		r.clusterReturned(cluster)
	}
}

// RelistUnitNotes lists a cluster's unit notes (crm.Note) again, to learn which deployment owns each unit. Call it when
// the cluster runs units without a record: another control plane may have created them since the last listing.
func (d *Dispatcher) RelistUnitNotes(cluster string) {
	if r := d.running(); r != nil {
		r.notes.listAgain(cluster)
	}
}

// Evict asks a deployment to leave a cluster; reason is model.AvoidFailover or model.AvoidDrain. If
// another cluster is eligible, the next reconcile records this cluster as avoided, and the
// deployment moves. Otherwise the deployment stays, one event reports this, and the request is
// dropped: the caller must ask again.
func (d *Dispatcher) Evict(deployment, cluster, reason, message string) {
	if r := d.running(); r != nil {
		r.ask(deployment, cluster, &decision.Eviction{Reason: reason, Message: message})
	}
}

// Readmit lets a deployment use a cluster again after it was moved away, and cancels a pending
// request to leave that cluster.
func (d *Dispatcher) Readmit(deployment, cluster string) {
	if r := d.running(); r != nil {
		r.ask(deployment, cluster, nil)
	}
}

// Observe accepts a report about a unit, taken from the list of units that the cluster's CRM returns. The report is
// treated like the response to a status call.
func (d *Dispatcher) Observe(cluster string, report UnitReport) {
	r := d.running()
	if r == nil {
		return
	}
	if !report.Lost && r.capabilitiesOf(cluster).HasKubernetesAccess() {
		return // the unit's pods are checked directly, which is more accurate
	}
	o := decision.ReportedResult(cluster, unitphase.Facts{Report: &unitphase.Report{Condition: report.Condition, Message: report.Message}})
	if report.Lost {
		o.Err = decision.LostError(cluster, "is not among the cluster's records")
	}
	r.observe(report.Deployment, storage.UnitRef{Cluster: cluster, Unit: report.Unit}, o)
}

// AdoptUnit creates a record for a unit that already runs in a cluster, and whose note (crm.Note) names a deployment of
// this control plane.
func (d *Dispatcher) AdoptUnit(cluster string, note crm.Note) {
	if r := d.running(); r != nil {
		r.observe(note.Deployment, storage.UnitRef{Cluster: cluster, Unit: note.Unit}, decision.Result{FoundUnit: &note})
	}
}

// observe saves an observation of a unit that did not come from the unit's own calls, such as a finding of drift
// detection. The deployment's next reconcile applies it.
func (r *run) observe(deployment string, unit storage.UnitRef, o decision.Result) {
	r.mu.Lock()
	k := r.cacheOf(deployment)
	if k.reports == nil {
		k.reports = map[storage.UnitRef]decision.Result{}
	}
	k.reports[unit] = o
	r.mu.Unlock()
	r.queue.Add(deployment)
}

// PollUnits sets whether the running units of a cluster must be polled one by one, because the
// cluster's records cannot be listed. By default they are not polled: Observe reports changes.
func (d *Dispatcher) PollUnits(cluster string, on bool) {
	d.mu.Lock()
	changed := d.polled[cluster] != on
	if on {
		d.polled[cluster] = true
	} else {
		delete(d.polled, cluster)
	}
	r := d.current
	d.mu.Unlock()
	if !changed || r == nil {
		return
	}
	r.wakeThere(cluster)
}

// isPolled returns the value last set by PollUnits.
func (d *Dispatcher) isPolled(cluster string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.polled[cluster]
}

// ask saves a request to evict a deployment from a cluster, for the deployment's next reconcile. If wanted is nil, the
// deployment may use the cluster again.
func (r *run) ask(deployment, cluster string, wanted *decision.Eviction) {
	r.mu.Lock()
	k := r.cacheOf(deployment)
	if k.evictions == nil {
		k.evictions = map[string]*decision.Eviction{}
	}
	k.evictions[cluster] = wanted
	r.mu.Unlock()
	r.queue.Add(deployment)
}
