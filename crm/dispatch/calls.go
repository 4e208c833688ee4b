package dispatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// task is a call to be made for a unit.
type task struct {
	key    string
	call   string
	record model.UnitStatus
	// unit is the desired content. Its id is empty if the content is unknown.
	unit  model.DeploymentUnit
	track *track
	from  crm.Origin
	// heirs are the units that receive the objects of a leaving unit.
	heirs []model.UnitStatus
	// late means that the call comes long after the request that caused it.
	late bool
	// first means that the deployment has no other recorded unit in the cluster.
	first bool
	// claimUsed means that objects were written to the unit's claim, so an empty claim must not be
	// created under its name.
	claimUsed bool
	// note is the note to attach to the unit.
	note crm.Note
}

// dispatch starts the calls that are due and returns the time until the next one. The intent of
// each call must already be recorded.
func (r *run) dispatch(ctx context.Context, q question, units []model.UnitStatus) (again time.Duration) {
	wanted := map[storage.UnitRef]model.DeploymentUnit{}
	for _, unit := range q.w.plan.Units {
		wanted[storage.UnitRef{Cluster: unit.TargetCluster, Unit: unit.ID}] = unit
	}
	tasks, again := r.due(q, wanted, units)
	for _, t := range tasks {
		if t.heirs != nil {
			r.wg.Go(func() { r.compare(ctx, t) })
			continue
		}
		r.laneOf(t.record.Cluster).submit(ctx, t.call == callStatus, func(ctx context.Context) { r.perform(ctx, t) })
	}
	return again
}

// due selects the calls that may start, marks them as started, and computes when the next one is
// due. A call that waits for its cluster becomes due when the cluster is back, see WakeCluster.
func (r *run) due(q question, wanted map[storage.UnitRef]model.DeploymentUnit, units []model.UnitStatus) (tasks []task, again time.Duration) {
	polled := map[string]bool{}
	for _, unit := range units {
		if _, asked := polled[unit.Cluster]; !asked {
			polled[unit.Cluster] = r.isPolled(unit.Cluster) || r.manners(unit.Cluster).Seen()
		}
	}
	leaving, heirs, late := q.leaving(units)
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	d := q.s.deployment
	busy := false
	for i, t := range r.see(d.Key, q.s.units, units, now) {
		record := units[i]
		unit, isWanted := wanted[refOf(record)]
		if isWanted && unit.Content() != record.Content() {
			unit, isWanted = model.DeploymentUnit{}, false // the rollout has not reached this unit
		}
		call := nextCall(record, isWanted, polled[record.Cluster])
		busy = busy || t.busy || call != "" && !settled(record)
		if call == "" || t.busy || t.outcome != nil || !q.known(record.Cluster) {
			continue
		}
		if !q.open(record.Cluster) {
			t.aimed = false // as after a call that failed
			r.await(record.Cluster, d.Key)
			continue
		}
		leaves := leaving[refOf(record)] && (call == callStatus || call == callDelete && !t.aimed)
		if leaves && call == callDelete && len(heirs) == 0 && late {
			continue // deleted once the heirs run again, which triggers a reconcile
		}
		leaves = leaves && len(heirs) > 0
		if wait := t.due.Sub(now); wait > 0 && (t.leaves || !leaves) {
			again = sooner(again, wait)
			continue
		}
		t.busy, t.leaves = true, leaves
		next := task{
			key: d.Key, call: call, record: record, unit: unit, track: t, from: r.origin(d, call, record, t.confirmed),
			late: isLate(d, now), first: len(unitsIn(units, record.Cluster)) == 1, note: noteFor(d, record),
			claimUsed: claimUsed(units, record),
		}
		if leaves {
			next.heirs = heirs
		}
		if call == callDeploy && r.manners(record.Cluster).Platform {
			next.unit = q.w.plan.AsDeployed(unit)
		}
		tasks = append(tasks, next)
	}
	if !busy {
		r.knowledgeOf(d.Key).plan = nil // settled: no reconcile is expected soon
	}
	return tasks, again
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
	if call != callStatus {
		from.IdempotencyKey = fmt.Sprintf("%s-%s-%x", record.ID, call, record.LastTransitionTime.UnixNano())
	}
	if call == callDelete && confirmed > 0 {
		from.IdempotencyKey += fmt.Sprintf("-%d-%d", r.term, confirmed)
	}
	return from
}

// perform makes a call and hands its outcome to the next reconcile.
func (r *run) perform(ctx context.Context, t task) {
	began := time.Now()
	client, known := r.deps.Fleet.Client(t.record.Cluster)
	if !known || r.outdated(t) || !r.deps.Gate.Allow(t.record.Cluster) || t.from.Term != r.deps.Fence(t.record.Cluster, r.term) {
		r.release(t)
		return
	}
	if t.call == callDelete && t.heirs != nil {
		r.aim(ctx, t)
		return
	}
	span := r.trace(&t)
	// gofail: var callBefore struct{}
	o := r.findRunning(ctx, client, t)
	if o.err == nil && o.found == nil {
		o = call(ctx, client, t)
	}
	if o.err == nil && t.heirs != nil {
		var err error
		if o.carried, o.copied, err = r.carry(ctx, t); err != nil {
			o.doubt = crm.Printable(err.Error())
		}
	}
	span.End(o.err)
	if ctx.Err() != nil {
		return // the run is over, and its state is dropped
	}
	// gofail: var callAfter struct{}
	r.report(t, o)
	r.deps.Heard(t.record.Cluster, began, t.from.Term, t.call != callStatus, o.err)
	r.logFailure(ctx, t, o)
	r.mu.Lock()
	wait, news := r.learn(t.track, t.record, &o)
	if news {
		t.track.outcome = &o
		wait = r.cfg.CoalesceDelay
	}
	r.mu.Unlock()
	r.queue.addAfter(t.key, wait)
}

// outdated reports whether the desired state changed while a call was queued, which can take long
// if a cluster hangs. An outdated call is skipped. If the unit has been given a different change
// meanwhile, its phase is the same but its transition time differs.
func (r *run) outdated(t task) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return t.track.phase != t.record.Phase || !t.track.began.of(t.record.LastTransitionTime)
}

// release drops a call that was not made, and queues its deployment.
func (r *run) release(t task) {
	r.mu.Lock()
	t.track.busy, t.track.due = false, time.Time{}
	r.mu.Unlock()
	r.queue.add(t.key)
}

// report passes the result of a call to the circuit breaker.
func (r *run) report(t task, o outcome) {
	if says, err := aboutCluster(o.err); says {
		r.deps.Gate.Report(t.record.Cluster, err)
	}
}

// aboutCluster returns whether a call reveals anything about its cluster, and the cluster's
// failure. The failure is nil if the cluster answered, whatever it said about the unit.
func aboutCluster(err error) (says bool, failure error) {
	var call *crm.CallError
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
func (r *run) logFailure(ctx context.Context, t task, o outcome) {
	level := slog.LevelDebug
	switch crm.ClassOf(o.err) {
	case crm.ClassOK:
		return
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced:
		level = slog.LevelWarn
	}
	r.deps.Logger.Log(ctx, level, "call to crm failed", "deployment", t.key, "unit", t.record.ID, "correlation_id", t.from.CorrelationID, "error", o.err)
}

func call(ctx context.Context, client crm.Client, t task) outcome {
	o := outcome{call: t.call, content: t.record.Content()}
	id := t.record.CRMID
	if id == "" {
		id = t.record.ID // never accepted, or the response was lost
	}
	if volumes, able := client.(crm.Volumes); able && t.claimUsed && (t.call == callDeploy || t.call == callChange) {
		if o.err = volumes.RequireClaim(ctx, t.from, t.record.Volume.Claim); o.err != nil {
			return o
		}
	}
	switch t.call {
	case callDeploy:
		if _, able := client.(crm.Volumes); t.unit.Volume != nil && !able {
			o.err = errNoAccess(t)
			return o
		}
		var response model.CRMResponse
		response, o.err = client.Deploy(ctx, t.from, t.unit)
		o.noVolume = crm.NoVolume(o.err)
		if o.crmID = response.ID; o.crmID == "" {
			o.crmID = t.unit.ID
		}
	case callChange:
		changer, able := client.(crm.Changer)
		if !able {
			// Access to Kubernetes was removed. The call waits for access, and the unit keeps
			// running.
			o.err = errNoAccess(t)
			return o
		}
		unit := t.unit
		unit.ID = id
		o.err = changer.Change(ctx, t.from, unit)
	case callStatus:
		var state crm.UnitState
		if state, o.err = statusOf(ctx, client, t, id); o.err == nil {
			o = answered(t.record.Cluster, state.Status, textOf(state.Message))
			o.grid, o.differs, o.noVolume = state.Grid, state.Differs, state.NoVolume
			if t.record.GridPod == "" {
				o.shardType = state.ShardType
			}
		}
	case callDelete:
		o.err = client.Delete(ctx, t.from, id)
	}
	return o
}

// statusOf fetches a unit's status with the best method that the client supports.
func statusOf(ctx context.Context, client crm.Client, t task, id string) (state crm.UnitState, err error) {
	watcher, watches := client.(crm.Watcher)
	volumes, onVolume := client.(crm.Volumes)
	onVolume = onVolume && t.record.Volume != nil
	switch {
	case watches && t.unit.ID != "":
		state, err = watcher.StatusOf(ctx, t.from, id, t.unit, t.note)
	case onVolume:
		state, err = volumes.StandBy(ctx, t.from, id, t.record.Volume)
	default:
		state.CRMStatus, err = client.Status(ctx, t.from, id)
		if !watches && (t.record.Message == crm.AwaitsFunctions || t.record.Volume != nil && !t.record.Served) {
			state.Status, state.Message = string(model.UnitDeploying), new("its data grid waits for access to the cluster's Kubernetes")
		}
	}
	if state.Serves && t.record.Phase == model.UnitRunning && t.record.Runs == "" {
		state.Status, state.Message = string(t.record.Phase), &t.record.Message
	}
	if err == nil && onVolume && state.Grid != "" && state.Grid != t.record.GridPod {
		// Each process of the data grid is checked once.
		if checked, err := volumes.VerifyGrid(ctx, t.from, id, t.record.Volume); err != nil || crm.PhaseOf(checked.Status) != model.UnitRunning {
			return checked, err
		}
	}
	return state, err
}

func errNoAccess(t task) error {
	return &crm.CallError{Cluster: t.record.Cluster, Call: t.call, Class: crm.ClassRetryable, Reason: noAccessText, NotSent: true}
}

const noAccessText = "there is no access to the cluster's Kubernetes, see oprc-pm clusters access"

func textOf(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
