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
	// unit is the desired content. Its id is empty if the content is unknown.
	unit  model.DeploymentUnit
	cache *unitCache
	from  crm.Origin
	// successors are the units that receive the objects of a leaving unit.
	successors []model.UnitStatus
	// replacement is the planned unit in the cluster of a unit that is being deleted, if there is one.
	replacement *model.DeploymentUnit
	// peers are the deployment's running units in other clusters. They are set only with replaceGrid.
	peers []model.UnitStatus
	// serving is the result of ServingUnit.
	serving string
	// late means that the call comes long after the request that caused it.
	late bool
	// first means that the deployment has no other recorded unit in the cluster.
	first bool
	// claimUsed means that objects were written to the unit's claim, so an empty claim must not be
	// created under its name.
	claimUsed bool
	// siteReplaced is the value for model.UnitStatus.SiteReplaced.
	siteReplaced int64
	// leavesClaim means that the unit is being deleted, and that a later one may go on with its claim.
	leavesClaim bool
	// modules means that a platform is to run modules for the unit. replaceGrid means that its data
	// grid failed to load them, and that the next try is due. verdictIsOld means that the recorded
	// verdict on them has not changed for minutes.
	modules, replaceGrid, verdictIsOld bool
	// note is the note to attach to the unit.
	note crm.Note
}

// expectation is what a call compares a unit with. If that changes, we have made the change, so no watch reports it.
type expectation struct {
	isWanted bool
	note     crm.Note
}

// dispatch queues the calls that are due, and returns the time until the next one. The intent of each call must
// already be recorded. schedule.State.WaitsFor lists the reasons why a call is not due, and what ends each wait.
func (r *run) dispatch(ctx context.Context, in *decision.Input, decided *decision.Decision) (again time.Duration) {
	key, units, due := in.Stored.Deployment.Key, decided.Units, in.Desired.DueUnits()
	pass := dispatchPass{in: in, decided: decided, wanted: make(map[storage.UnitRef]*model.DeploymentUnit, len(due)), changing: map[string]bool{}}
	for i := range due {
		pass.wanted[storage.UnitRef{Cluster: due[i].TargetCluster, Unit: due[i].ID}] = &due[i]
	}
	known, polled := make([]bool, len(units)), make([]bool, len(units))
	for i := range units {
		known[i] = in.Known(units[i].Cluster)
		polled[i] = r.dispatcher.isPolled(units[i].Cluster) || in.AllCapabilities(units[i].Cluster).Seen()
	}
	pass.leaving, pass.successors, pass.late = in.Leaving(units)
	r.mu.Lock()
	defer r.mu.Unlock()
	pass.cache = r.cacheOf(key)
	for i, t := range r.see(key, in.Stored.Units, units, time.Now()) {
		again = decision.Sooner(again, r.dispatchUnit(ctx, &pass, &units[i], t, known[i], polled[i]))
	}
	for cluster, c := range pass.cache.changes {
		if !pass.changing[cluster] {
			delete(pass.cache.changes, cluster)
		} else if left := queuedAfter - c.delay(r.clock()); !c.begun && c.waiting > 0 && left > 0 {
			again = decision.Sooner(again, left)
		}
	}
	if kept, _ := r.planner.keptFor(key); !pass.isBusy && !kept.servesLooks(again) {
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
	// leaving, successors and late are the results of decision.Input.Leaving.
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
	need.IsKnown = isKnown
	need.MayCall = r.mayCall(record.Cluster) // not in.Open, or the cluster's return since then would wake nobody
	q := queuedCall{purpose: callPurpose{
		call: call, content: record.Content(), generation: d.Generation, began: record.LastTransitionTime.UnixNano(),
		wanted: isWanted, allowed: need.IsKnown && need.MayCall && !need.IsHeld,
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
	case schedule.Cluster:
		r.await(record.Cluster, d.Key)
	case schedule.Delay:
		return t.schedule.Due().Sub(now)
	case schedule.Nothing:
		c := unitCall{call: call, record: *record, cache: t}
		if isWanted {
			c.unit = *unit
		}
		if need.Compares {
			c.successors = pass.successors
		}
		r.startCall(ctx, r.newCall(pass.in, pass.decided.Units, c, now), new(q))
	}
	return 0
}

// needOf describes a unit's next call to its schedule, except for the state of the cluster. leaves means that the call is
// part of moving the unit's objects to other clusters.
func (pass *dispatchPass) needOf(call string, record *model.UnitStatus, t *unitCache, isWanted bool) (need schedule.Need, leaves bool) {
	leaves = pass.leaving[storage.RefOf(*record)] && (call == decision.CallStatus || call == decision.CallDelete && !t.schedule.IsDeletionTimed())
	return schedule.Need{
		Call: call, HasResult: t.result != nil,
		IsHeld:          !decision.OnlyReads(call) && pass.in.Doubts.Holds(record.Cluster),
		Compares:        leaves && len(pass.successors) > 0,
		LacksSuccessors: leaves && len(pass.successors) == 0 && call == decision.CallDelete && pass.late,
		HasChanged:      t.schedule.Rests() && !t.expected.holds(&pass.in.Stored.Deployment, record, isWanted),
	}, leaves
}

// holds reports whether a running unit is still to be as its last look expected.
func (e *expectation) holds(d *model.Deployment, record *model.UnitStatus, isWanted bool) bool {
	return record.Phase == model.UnitRunning && e.isWanted == isWanted && e.note.Equal(noteFor(*d, *record))
}

// startCall starts a call that is due. The caller holds mu.
func (r *run) startCall(ctx context.Context, c *unitCall, q *queuedCall) {
	queued := schedule.Queued{Compares: c.successors != nil}
	if r.capabilitiesOf(c.record.Cluster).Seen() {
		queued.IsWatched = r.inspector.Track(ctx, &c.record)
	}
	c.cache.expected = expectation{isWanted: c.unit.ID != "", note: c.note}
	r.advance(c.cache, queued)
	if queued.Compares {
		r.wg.Go(func() { r.compare(ctx, *c) })
		return
	}
	r.enqueue(ctx, c, q)
}

// newCall completes a call that has its name, record, unit and cache. units are all records. The caller holds mu.
func (r *run) newCall(in *decision.Input, units []model.UnitStatus, c unitCall, now time.Time) *unitCall {
	d, record, t := in.Stored.Deployment, c.record, c.cache
	onPlatform := r.capabilitiesOf(record.Cluster).Platform
	c.key, c.class, c.from = d.Key, d.PackageName+"."+d.ClassKey, r.caller.origin(d, c.call, record, t.schedule.Confirmations())
	c.late, c.first, c.note = isLate(d, now), len(plan.UnitsIn(units, record.Cluster)) == 1, noteFor(d, record)
	c.modules, c.replaceGrid = c.unit.HasModules() && onPlatform, c.call == decision.CallStatus && r.replacementDue(t, record, now)
	c.verdictIsOld = t.verdictAge(record.Modules, now) >= patientPolls*r.cfg.SettledPollInterval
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

// A new persistent deployment is planned on a volume. If the cluster turns out not to provide one
// before any unit has served, the deployment is planned again and stays in memory permanently.

// claimUse reports whether any unit has served from the claim of a record. It also returns the latest
// SiteReplaced of those units.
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
