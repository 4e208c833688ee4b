package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/unitphase"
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

// dispatch queues the calls that are due, and returns the time until the next one. The intent of each call must
// already be recorded. A call that waits for its cluster becomes due when the cluster is back, see WakeCluster.
func (r *run) dispatch(ctx context.Context, in *decision.Input, decided *decision.Decision) (again time.Duration) {
	d, units, due := &in.Stored.Deployment, decided.Units, in.Desired.DueUnits()
	wanted := make(map[storage.UnitRef]*model.DeploymentUnit, len(due))
	for i := range due {
		wanted[storage.UnitRef{Cluster: due[i].TargetCluster, Unit: due[i].ID}] = &due[i]
	}
	known, polled := make([]bool, len(units)), make([]bool, len(units))
	for i := range units {
		known[i] = in.Known(units[i].Cluster)
		polled[i] = r.isPolled(units[i].Cluster) || in.AllCapabilities(units[i].Cluster).Seen()
	}
	leaving, successors, late := in.Leaving(units)
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	k, changing, busy := r.cacheOf(d.Key), map[string]bool{}, false
	for i, t := range r.see(d.Key, in.Stored.Units, units, now) {
		record := &units[i]
		unit := wanted[storage.RefOf(*record)]
		isWanted := unit != nil && unit.Content() == record.Content() // or the rollout has not reached this unit
		call := decision.NextCall(*record, isWanted, polled[i])
		busy = busy || t.busy || call != "" && !decision.IsSettled(*record)
		leaves := leaving[storage.RefOf(*record)] && (call == decision.CallStatus || call == decision.CallDelete && !t.aimed)
		q := queuedCall{purpose: callPurpose{
			call: call, content: record.Content(), generation: d.Generation, began: record.LastTransitionTime.UnixNano(), wanted: isWanted,
			allowed: call != "" && known[i] && (decision.OnlyReads(call) || !in.Doubts.Holds(record.Cluster)),
		}}
		if call != "" && !isRoutine(call, record, leaves) {
			q.change, changing[record.Cluster] = r.changeIn(k, record), true
		}
		q.Priority = priorityOf(decided, record, t, q.change)
		isOpen := r.mayCall(record.Cluster) // not in.open, or the cluster's return since then would wake nobody
		if t.queued != nil && (t.queued.purpose != q.purpose || t.queued.Priority > q.Priority || !isOpen) {
			r.withdraw(t)
		}
		if !q.purpose.allowed || t.busy || t.result != nil {
			continue
		}
		if !isOpen {
			t.aimed = false // as after a call that failed
			r.await(record.Cluster, d.Key)
			continue
		}
		if leaves && call == decision.CallDelete && len(successors) == 0 && late {
			continue // deleted once the successors run again, which triggers a reconcile
		}
		leaves = leaves && len(successors) > 0
		if h := &t.hints; h.resting && (record.Phase != model.UnitRunning || h.wanted != isWanted || !h.note.Equal(noteFor(*d, *record))) {
			t.due = now // the change is ours, so no hint reports it
		}
		if wait := t.due.Sub(now); wait > 0 && (t.leaves || !leaves) {
			again = decision.Sooner(again, wait)
			continue
		}
		t.busy, t.leaves = true, leaves
		if !isWanted {
			unit = &model.DeploymentUnit{}
		}
		next := r.newCall(in, units, unitCall{call: call, record: *record, unit: *unit, cache: t}, now)
		if t.hints.resting = false; r.capabilitiesOf(record.Cluster).Seen() {
			r.expectHints(ctx, *next)
		}
		if leaves {
			next.successors = successors
			r.wg.Go(func() { r.compare(ctx, *next) })
			continue
		}
		r.enqueue(ctx, next, new(q))
	}
	for cluster, c := range k.changes {
		if !changing[cluster] {
			delete(k.changes, cluster)
		} else if left := queuedAfter - c.delay(r.clock()); !c.begun && c.waiting > 0 && left > 0 {
			again = decision.Sooner(again, left)
		}
	}
	if !busy && !k.plan.servesLooks(again) {
		k.plan, k.loaded = nil, nil
	}
	return again
}

// newCall completes a call that has its name, record, unit and cache. units are all records. The caller holds mu.
func (r *run) newCall(in *decision.Input, units []model.UnitStatus, c unitCall, now time.Time) *unitCall {
	d, record, t := in.Stored.Deployment, c.record, c.cache
	onPlatform := r.capabilitiesOf(record.Cluster).Platform
	c.key, c.class, c.from = d.Key, d.PackageName+"."+d.ClassKey, r.origin(d, c.call, record, t.confirmed)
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
		leavesSite, isFirstCall := d.SiteSelection != "" && (c.replacement == nil || record.Untried), t.polls == 0
		c.leavesClaim = leavesSite && isFirstCall && plan.ServedOnVolume(record)
	}
	if c.call == decision.CallDeploy && onPlatform {
		c.unit = in.Desired.PlanIn(record.Cluster).AsDeployed(c.unit)
	}
	return &c
}

// await remembers that a deployment has a pending call to a cluster that cannot be called now. This
// is needed because the inventory may not know the unit yet when the cluster comes back. The caller
// holds mu.
func (r *run) await(cluster, deployment string) {
	if r.waiting[cluster] == nil {
		r.waiting[cluster] = map[string]bool{}
	}
	r.waiting[cluster][deployment] = true
}

// origin describes on whose behalf a call is made. Each intent starts with a transition of the
// record, so the idempotency key includes the transition time. With only the unit's id as the key,
// a CRM that remembers keys would not redeploy a unit that it lost. Nor would it delete a unit that
// arrived after it had confirmed the deletion, so the key also includes confirmed, the number of
// such confirmations.
func (r *run) origin(d model.Deployment, call string, record model.UnitStatus, confirmed int) crm.Origin {
	fence := r.deps.Fence(record.Cluster, r.term)
	from := crm.Origin{
		Term: fence, Generation: d.Generation, Deployment: d.Key,
		CorrelationID: fmt.Sprintf("%s/%d/%d", d.Key, d.Generation, fence),
	}
	if by := d.MadeBy(); by.ID != "" {
		from.CorrelationID, from.TraceParent = by.ID, by.TraceParent
	}
	if !decision.OnlyReads(call) {
		from.IdempotencyKey = fmt.Sprintf("%s-%s-%x", record.ID, call, record.LastTransitionTime.UnixNano())
	}
	if call == decision.CallDelete && confirmed > 0 {
		from.IdempotencyKey += fmt.Sprintf("-%d-%d", r.term, confirmed)
	}
	return from
}

// perform makes a call and hands its result to the next reconcile.
func (r *run) perform(ctx context.Context, c unitCall) {
	began, lagExplains := time.Now(), r.watchLag()
	client, known := r.deps.Fleet.Client(c.record.Cluster)
	cluster := crm.Reach(client)
	if !known || r.outdated(c) || !r.deps.Gate.Allow(c.record.Cluster) || c.from.Term != r.deps.Fence(c.record.Cluster, r.term) {
		r.release(c)
		return
	}
	if c.call == decision.CallDelete && c.successors != nil {
		r.aim(ctx, c)
		return
	}
	c.replaceGrid = c.replaceGrid && (unitphase.LosesNothing(c.record) || r.isSpare(ctx, c))
	r.heedReplacement(ctx, &c)
	span := r.trace(&c)
	// gofail: var callBefore struct{}
	o := r.revokeIfLate(ctx, cluster, c)
	if o.Err == nil && !o.Revoked {
		o = r.findRunning(ctx, cluster, c)
	}
	if o.Err == nil && !o.Revoked && o.Found == nil && o.Seen == nil {
		o = makeCall(ctx, cluster, c)
	}
	o.SiteReplaced = c.siteReplaced
	if o.Err == nil && !o.Revoked && c.successors != nil {
		var err error
		if o.Carried, o.Copied, err = r.carry(ctx, c); err != nil {
			o.Doubt = crm.Printable(err.Error())
		}
	}
	span.End(o.Err)
	if ctx.Err() != nil {
		return // the run is over, and its state is dropped
	}
	// gofail: var callAfter struct{}
	if o.Err == nil || !lagExplains() {
		r.report(c, o)
	}
	r.deps.Heard(c.record.Cluster, began, c.from.Term, !decision.OnlyReads(c.call), o.Err)
	r.logFailure(ctx, c, o)
	r.mu.Lock()
	wait, news := r.learn(c.cache, c.record, &o)
	if news {
		c.cache.result = &o
		wait = r.cfg.CoalesceDelay
	}
	r.mu.Unlock()
	r.queue.AddAfter(c.key, wait)
}

// outdated reports whether the desired state changed while a call was queued, which can take long
// if a cluster hangs. An outdated call is skipped. If the unit has been given a different change
// meanwhile, its phase is the same but its transition time differs.
func (r *run) outdated(c unitCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return c.cache.phase != c.record.Phase || !c.cache.began.of(c.record.LastTransitionTime)
}

// release drops a call that was not made, and queues its deployment.
func (r *run) release(c unitCall) {
	r.mu.Lock()
	c.cache.busy, c.cache.due = false, time.Time{}
	r.mu.Unlock()
	r.queue.Add(c.key)
}

// report passes the result of a call to the circuit breaker.
func (r *run) report(c unitCall, o decision.Result) {
	if says, err := aboutCluster(o.Err); says {
		r.deps.Gate.Report(c.record.Cluster, err)
	}
}

// aboutCluster returns whether a call reveals anything about its cluster, and the cluster's
// failure. The failure is nil if the cluster answered, whatever it said about the unit.
func aboutCluster(err error) (says bool, failure error) {
	var call *crm.CallError
	if crm.ReasonOf(err) == crm.ReasonNoAccess {
		return false, nil
	}
	switch crm.ClassOf(err) {
	case crm.ClassCanceled:
		return false, nil
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced, crm.ClassNotFound, crm.ClassPending:
		// A call that this node could not send says nothing about the cluster.
		return !errors.As(err, &call) || !call.NotSent, nil
	}
	return true, err
}

// logFailure logs a failed call, at a higher level if an operator may have to act.
func (r *run) logFailure(ctx context.Context, c unitCall, o decision.Result) {
	level := slog.LevelDebug
	switch crm.ClassOf(o.Err) {
	case crm.ClassOK:
		return
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced:
		level = slog.LevelWarn
	}
	r.deps.Logger.Log(ctx, level, "call to crm failed", "deployment", c.key, "unit", c.record.ID, "correlation_id", c.from.CorrelationID, "err", o.Err)
}

// makeCall makes one call for a unit.
func makeCall(ctx context.Context, cluster crm.Cluster, c unitCall) decision.Result {
	o := decision.Result{Call: c.call, Content: c.record.Content()}
	id := cmp.Or(c.record.CRMID, c.record.ID) // the unit was never accepted, or the response was lost
	switch sends := c.call == decision.CallDeploy || c.call == decision.CallChange; {
	case sends && cluster.Kubernetes == nil && (c.unit.HasSecrets() || c.unit.Volume != nil):
		o.Err = crm.NoAccess(c.record.Cluster, c.call) // the CRM would run the unit without them
	case sends && cluster.Kubernetes != nil && c.claimUsed:
		o.Err = cluster.Kubernetes.RequireClaim(ctx, c.from, c.record.Volume.Claim)
	case c.call == decision.CallDeploy && c.record.Untried && c.unit.Volume != nil:
		o.Err = cluster.Kubernetes.CheckClaim(ctx, c.from, *c.unit.Volume)
	case cluster.Kubernetes != nil && c.leavesClaim:
		o.Err = cluster.Kubernetes.MarkClaim(ctx, c.from, *c.record.Volume)
	case cluster.Kubernetes != nil && c.replacement != nil && c.replacement.HasModules():
		_, o.Err = cluster.Kubernetes.CacheModules(ctx, c.from, *c.replacement) // the old data grid serves during the download
	}
	if o.Err != nil {
		return o
	}
	switch c.call {
	case decision.CallDeploy:
		var response model.CRMResponse
		response, o.Err = cluster.CRM.Deploy(ctx, c.from, c.unit)
		o.CRMID, o.NoVolume = cmp.Or(response.ID, c.unit.ID), crm.NoVolume(o.Err)
	case decision.CallChange:
		unit := c.unit
		unit.ID = id
		if o.Err = cluster.CRM.Change(ctx, c.from, unit); crm.Refused(o.Err) {
			// No status call is due while the change is open, so check here whether the unit is down.
			c.note = crm.Note{} // it describes the refused content
			o.Phase = askPhase(ctx, cluster, c, id).Phase
		}
	case decision.CallStatus:
		return askPhase(ctx, cluster, c, id)
	case decision.CallLook:
		return look(ctx, cluster, c)
	case decision.CallDelete:
		o.Err = cluster.CRM.Delete(ctx, c.from, id)
	}
	return o
}

// askPhase finds out the phase of a unit: from its pods if possible, and otherwise from the CRM.
func askPhase(ctx context.Context, cluster crm.Cluster, c unitCall, id string) decision.Result {
	q := unitphase.Question{
		ID: id, Record: c.record, Wanted: c.unit, Note: c.note,
		ExpectsModules: c.modules, ReplaceGrid: c.replaceGrid, VerdictIsOld: c.verdictIsOld,
	}
	if cluster.Kubernetes != nil && q.NeedsPods() {
		v, err := cluster.Kubernetes.SyncUnit(ctx, c.from, q)
		if c.record.GridPod != "" {
			v.ShardType = "" // it counts only when the unit is first seen
		}
		return decision.StatusResult(v, err)
	}
	status, err := cluster.CRM.Status(ctx, c.from, id)
	if err != nil {
		return decision.StatusResult(unitphase.Verdict{}, err)
	}
	report := unitphase.Report{Condition: status.Status, Message: crm.Printable(*cmp.Or(status.Message, new("")))}
	return decision.ReportedResult(c.record.Cluster, unitphase.Facts{Question: q, Report: &report, NoAccess: cluster.Kubernetes == nil})
}
