package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// unitCall is a call to be made for a unit.
type unitCall struct {
	// key and class (PACKAGE.CLASS) are those of the deployment.
	key, class string
	call       string
	record     model.UnitStatus
	// unit is the desired unit. Its id is empty if we do not know what the unit should run.
	unit  model.DeploymentUnit
	cache *unitCache
	from  crm.Origin
	// successors are the units in other clusters that receive this unit's objects before it is deleted.
	successors []model.UnitStatus
	// replacement is the planned unit in the cluster of a unit that is being deleted, if there is one.
	replacement *model.DeploymentUnit
	// peers are the deployment's running units in other clusters. They are set only with replaceGrid.
	peers []model.UnitStatus
	// serving is set if the change must be revoked when the cluster's maintenance window closes. It is the id of the
	// unit that serves until the change begins; see decision.ServingUnit.
	serving string
	// late means that the call comes so long after the API request that caused it that it gets its own trace.
	late bool
	// first means that the deployment has no other recorded unit in the cluster.
	first bool
	// claimUsed means that objects were written to the unit's PersistentVolumeClaim. If that claim is gone, an empty
	// one must not be created under its name.
	claimUsed bool
	// siteReplaced is when the site was last joined with --replace, by which a user confirms that its old volumes are
	// gone. It is stored in model.UnitStatus.SiteReplaced.
	siteReplaced int64
	// leavesClaim means that the unit is being deleted, and that a later unit may reuse its claim.
	leavesClaim bool
	// modules means that the unit has WebAssembly modules and that its cluster runs the OaaS platform's own CRM.
	// replaceGrid means that its data grid failed to load the modules, and that it is time to replace the pod and try
	// again. verdictIsOld means that the recorded result of loading the modules has not changed for minutes.
	modules, replaceGrid, verdictIsOld bool
	// note is the metadata that names the unit's deployment and settings. It is attached to the unit in Kubernetes.
	note crm.Note
}

// expectation is the desired state that a call compares a unit with. It changes in the control plane and not in the
// cluster, so no Kubernetes watch reports its changes.
type expectation struct {
	isWanted bool
	note     crm.Note
}

// dispatch queues the calls that are due for a deployment's units, and returns the time until the next one. The unit
// records that ask for these calls must already be stored. schedule.State.WaitsFor lists the reasons why a call is not
// due, and what ends each wait.
func (r *run) dispatch(ctx context.Context, in *decision.Input, decided *decision.Decision) (again time.Duration) {
	key, units, due := in.Stored.Deployment.Key, decided.Units, in.Desired.DueUnits()
	pass := dispatchPass{in: in, decided: decided, wanted: make(map[storage.UnitRef]*model.DeploymentUnit, len(due)), changing: map[string]bool{}}
	for i := range due {
		pass.wanted[storage.UnitRef{Cluster: due[i].TargetCluster, Unit: due[i].ID}] = &due[i]
	}
	known, polled := make([]bool, len(units)), make([]bool, len(units))
	for i := range units {
		known[i] = in.ClusterExists(units[i].Cluster)
		polled[i] = r.dispatcher.isPolled(units[i].Cluster) || in.AllCapabilities(units[i].Cluster).HasKubernetesAccess()
	}
	pass.leaving, pass.successors, pass.late = in.LeavingUnits(units)
	r.mu.Lock()
	defer r.mu.Unlock()
	pass.cache = r.cacheOf(key)
	for i, t := range r.syncUnitCaches(key, in.Stored.Units, units, time.Now()) {
		again = decision.Sooner(again, r.dispatchUnit(ctx, &pass, &units[i], t, known[i], polled[i]))
	}
	for cluster, c := range pass.cache.changes {
		if !pass.changing[cluster] {
			delete(pass.cache.changes, cluster)
		} else if left := queuedAfter - c.delay(r.clock()); !c.begun && c.waiting > 0 && left > 0 {
			again = decision.Sooner(again, left)
		}
	}
	if kept, _ := r.planner.keptFor(key); !pass.isBusy && !kept.isWorthKeeping(again) {
		r.planner.forget(key)
		r.records.dropLoaded(key)
	}
	return again
}

// dispatchPass holds what one call of dispatch shares among the units of a deployment.
type dispatchPass struct {
	in      *decision.Input
	decided *decision.Decision
	cache   *deploymentCache
	wanted  map[storage.UnitRef]*model.DeploymentUnit
	// leaving, successors and late are the results of decision.Input.LeavingUnits.
	leaving    map[storage.UnitRef]bool
	successors []model.UnitStatus
	late       bool
	// changing collects the clusters that have a change to make. isBusy becomes true if some unit has work left.
	changing map[string]bool
	isBusy   bool
}

// dispatchUnit queues the next call of one unit if that is due. Otherwise it returns how long the call is delayed, or 0 if
// it waits for something else. The caller holds mu.
func (r *run) dispatchUnit(ctx context.Context, pass *dispatchPass, record *model.UnitStatus, t *unitCache, isKnown, isPolled bool) time.Duration {
	d, unit := &pass.in.Stored.Deployment, pass.wanted[storage.RefOf(*record)]
	isWanted := unit != nil && unit.Content() == record.Content() // or the rollout has not reached this unit
	call := decision.NextCall(*record, isWanted, isPolled)
	pass.isBusy = pass.isBusy || t.schedule.IsBusy() || call != "" && !decision.IsSettled(*record)
	need, leaves := pass.needOf(call, record, t, isWanted)
	need.ClusterExists = isKnown
	need.MayCall = r.mayCall(record.Cluster) // not in.Open, or the cluster's return since then would wake nobody
	q := queuedCall{purpose: callPurpose{
		call: call, content: record.Content(), generation: d.Generation, began: record.LastTransitionTime.UnixNano(),
		wanted: isWanted, allowed: need.ClusterExists && need.MayCall && !need.AwaitsVerification,
	}}
	if call != "" && !isRoutine(call, record, leaves) {
		q.change, pass.changing[record.Cluster] = r.changeIn(pass.cache, record), true
	}
	q.Priority = priorityOf(pass.decided, record, t, q.change)
	if t.queued != nil && (t.queued.purpose != q.purpose || t.queued.Priority > q.Priority) {
		r.withdraw(t)
	}
	now := r.advance(t, need)
	switch t.schedule.WaitsFor(need, now) {
	case schedule.WaitForCluster:
		r.await(record.Cluster, d.Key)
	case schedule.WaitForDueTime:
		return t.schedule.Due().Sub(now)
	case schedule.NoWait:
		c := unitCall{call: call, record: *record, cache: t}
		if isWanted {
			c.unit = *unit
		}
		if need.ComparesObjects {
			c.successors = pass.successors
		}
		r.startCall(ctx, r.newCall(pass.in, pass.decided.Units, c, now), new(q))
	}
	return 0
}

// needOf builds the schedule.NeededCall for a unit's next call, without the fields about the cluster's state. leaves
// means that the call is part of moving the unit's objects to other clusters.
func (pass *dispatchPass) needOf(call string, record *model.UnitStatus, t *unitCache, isWanted bool) (need schedule.NeededCall, leaves bool) {
	leaves = pass.leaving[storage.RefOf(*record)] && (call == decision.CallStatus || call == decision.CallDelete && !t.schedule.IsDeletionScheduled())
	return schedule.NeededCall{
		Call: call, HasUnrecordedResult: t.result != nil,
		AwaitsVerification:  !decision.OnlyReads(call) && pass.in.VerificationLimits.BlocksChangesIn(record.Cluster),
		ComparesObjects:     leaves && len(pass.successors) > 0,
		LacksSuccessors:     leaves && len(pass.successors) == 0 && call == decision.CallDelete && pass.late,
		DesiredStateChanged: t.schedule.ReliesOnWatch() && !t.expected.stillMatches(&pass.in.Stored.Deployment, record, isWanted),
	}, leaves
}

// stillMatches reports whether a unit is running, and its desired state is still the one that its last call compared it
// with.
func (e *expectation) stillMatches(d *model.Deployment, record *model.UnitStatus, isWanted bool) bool {
	return record.Phase == model.UnitRunning && e.isWanted == isWanted && e.note.Equal(noteFor(*d, *record))
}

// startCall starts a call that is due. The caller holds mu.
func (r *run) startCall(ctx context.Context, c *unitCall, q *queuedCall) {
	queued := schedule.CallQueued{ComparesObjects: c.successors != nil}
	if r.capabilitiesOf(c.record.Cluster).HasKubernetesAccess() {
		queued.IsWatched = r.inspector.Track(ctx, &c.record)
	}
	c.cache.expected = expectation{isWanted: c.unit.ID != "", note: c.note}
	r.advance(c.cache, queued)
	if queued.ComparesObjects {
		r.wg.Go(func() { r.compare(ctx, *c) })
		return
	}
	r.enqueue(ctx, c, q)
}

// newCall fills in the remaining fields of c, in which call, record, unit and cache must be set. units are all of the
// deployment's unit records. The caller holds mu.
func (r *run) newCall(in *decision.Input, units []model.UnitStatus, c unitCall, now time.Time) *unitCall {
	d, record, t := in.Stored.Deployment, c.record, c.cache
	onPlatform := r.capabilitiesOf(record.Cluster).Platform
	c.key, c.class, c.from = d.Key, d.PackageName+"."+d.ClassKey, r.caller.origin(d, c.call, record, t.schedule.DeleteConfirmations())
	c.late, c.first, c.note = isLate(d, now), len(plan.UnitsIn(units, record.Cluster)) == 1, noteFor(d, record)
	c.modules, c.replaceGrid = c.unit.HasModules() && onPlatform, c.call == decision.CallStatus && r.replacementDue(t, record, now)
	c.verdictIsOld = t.verdictAge(record.Modules, now) >= maxModuleCheckPolls*r.cfg.SettledPollInterval
	c.claimUsed, c.siteReplaced = claimUse(units, record)
	c.serving = decision.ServingUnit(in, units, record)
	if c.replaceGrid && record.Copies {
		c.peers = slices.DeleteFunc(slices.Clone(units), func(u model.UnitStatus) bool {
			return u.Cluster == record.Cluster || u.Phase != model.UnitRunning || !r.mayCall(u.Cluster)
		})
	}
	if c.call == decision.CallDelete && record.GridPod != "" {
		c.replacement = in.Desired.PlanIn(record.Cluster).UnitIn(record.Cluster)
		leavesCluster, isFirstCall := c.replacement == nil || record.Untried, !t.schedule.WasPolled()
		c.leavesClaim = leavesCluster && isFirstCall && plan.ServedOnVolume(record)
	}
	if c.call == decision.CallDeploy && onPlatform {
		c.unit = in.Desired.PlanIn(record.Cluster).AsDeployed(c.unit)
	}
	return &c
}

// A new persistent deployment is planned with a volume. If the cluster turns out not to provide one before any unit has
// served, the deployment is planned again without a volume, and keeps its objects in memory from then on.

// claimUse reports whether any unit has already run on the PersistentVolumeClaim that record uses. It also returns the
// latest SiteReplaced time of those units.
func claimUse(units []model.UnitStatus, record model.UnitStatus) (used bool, replaced int64) {
	if record.Volume == nil {
		return false, 0
	}
	for _, u := range plan.UnitsIn(units, record.Cluster) {
		if u.UsesClaim() && u.Volume.Claim == record.Volume.Claim {
			used, replaced = true, max(replaced, u.SiteReplaced)
		}
	}
	return used, replaced
}
