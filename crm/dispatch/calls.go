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
	// unit is the content that is wanted; its id is empty where that is not known.
	unit  model.DeploymentUnit
	track *track
	from  crm.Origin
	// heirs get the objects of a unit that leaves.
	heirs []model.UnitStatus
	// late: long after the request that led to it.
	late bool
	// first: the deployment has no other unit in the cluster, as far as is recorded.
	first bool
	// claimUsed: objects were written to the unit's claim, so no empty one may take its name.
	claimUsed bool
	// note is what is left at the unit.
	note crm.Note
}

// dispatch begins the calls that are due and returns the time until the next.
// The intent of every one is recorded when it is called.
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

// due picks the calls that may begin, marks them begun, and finds when the next
// one is due. What waits for its cluster is due when that is back, see
// WakeCluster.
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
			unit, isWanted = model.DeploymentUnit{}, false // the rollout has not come to it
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
			continue // it goes when they run again, which is looked at then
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
		r.knowledgeOf(d.Key).plan = nil // settled: the next look is far away
	}
	return tasks, again
}

// await notes that a deployment has a call to make in a cluster that cannot be called now. The
// inventory may not know of the unit yet when it can. The caller holds mu.
func (r *run) await(cluster, deployment string) {
	if r.waiting[cluster] == nil {
		r.waiting[cluster] = map[string]bool{}
	}
	r.waiting[cluster][deployment] = true
}

// origin says on whose behalf a call is made. An intent begins with a record's
// transition, so that is what its idempotency key is made of: with the unit's id
// alone, a CRM that remembers keys would not deploy a unit again that it lost. Nor would it
// delete once more what arrived after it had confirmed the deletion, as it did confirmed times.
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
		return // the run is over; what it remembers is dropped with it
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

// outdated tells that the wish changed while a call waited for its turn, which can
// be long where a cluster hangs: it is then not made at all. A unit that is to be changed in
// another way meanwhile is in the same phase, but not since the same time.
func (r *run) outdated(t task) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return t.track.phase != t.record.Phase || !t.track.began.of(t.record.LastTransitionTime)
}

// release gives up a call that was not made, and has its deployment looked at.
func (r *run) release(t task) {
	r.mu.Lock()
	t.track.busy, t.track.due = false, time.Time{}
	r.mu.Unlock()
	r.queue.add(t.key)
}

// report tells the circuit breaker how a call went.
func (r *run) report(t task, o outcome) {
	if says, err := aboutCluster(o.err); says {
		r.deps.Gate.Report(t.record.Cluster, err)
	}
}

// aboutCluster is what a call says about its cluster, if anything: nil where it
// answered, whatever it said of the unit.
func aboutCluster(err error) (says bool, failure error) {
	var call *crm.CallError
	switch crm.ClassOf(err) {
	case crm.ClassCanceled:
		return false, nil
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced, crm.ClassNotFound, crm.ClassPending:
		// A call that this node could not make was answered by nobody.
		return !errors.As(err, &call) || !call.NotSent, nil
	}
	return true, err
}

// logFailure tells of a failed call: loudly when a person may have to act.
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
		id = t.record.ID // never accepted, or the answer was lost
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
			// Its access was taken away: it waits for that, and the unit runs on.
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

// statusOf asks how a unit is, in the best way that the client has.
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
