package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The rollout admits a change while its cluster's window is open, but the calls may come much later. So the change's
// record is marked with OldRevision, and each call for it asks the window again. If that has closed while the old
// version still serves, the change is revoked, and the cluster waits at the gates like any other.

// markRevocable marks the sorted records that a decision has begun to change. before are those that it began with.
func (r rolled) markRevocable(before, units []model.UnitStatus, now time.Time) {
	for i, step := range r.Steps {
		c := &r.Clusters[i]
		if c.Window == nil {
			continue
		}
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			was, existed := storage.FindUnit(before, storage.RefOf(*u))
			isChanged := !existed || was.Content() != u.Content() || was.Phase == model.UnitDeleting && u.Phase != model.UnitDeleting
			makesRoom := existed && was.Phase != model.UnitDeleting && u.Successor != ""
			switch {
			case step.Revocable && (isChanged || makesRoom):
				u.OldRevision = cmp.Or(was.OldRevision, c.Revision, 1)
				if was.Runs != "" && u.Runs != "" {
					u.Runs = unknownContent // the earlier change may not have arrived
				}
			case isChanged:
				u.OldRevision = 0
			case u.OldRevision != 0 && u.Runs != "" && step.Due == rollout.DueNeither:
				*u = takeBack(*u, now) // no call is due for a change that is no longer wanted
				u.OldRevision = 0
			}
		}
	}
}

// servingUnit returns the id of the unit that serves until a revocable change has begun, or "" if the record has
// no such change.
func servingUnit(in *input, units []model.UnitStatus, record model.UnitStatus) string {
	leaves := func() bool { return !in.desired.Unplanned && in.desired.Plan.UnitIn(record.Cluster) == nil }
	if record.OldRevision == 0 || leaves() {
		return ""
	}
	if record.Runs != "" || record.Phase == model.UnitDeleting {
		return record.CRMID
	}
	there := plan.UnitsIn(units, record.Cluster)
	if at := slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.ID != record.ID && plan.CouldServe(u) }); at >= 0 {
		return there[at].CRMID
	}
	return ""
}

// windowOf returns the window of a cluster.
func (r *run) windowOf(cluster string) *model.Window {
	view, _ := r.deps.Inventory.Cluster(cluster)
	return model.WindowOf(view.Spec.Window)
}

// revokeIfLate revokes a change in place of making its call, if its window has closed and it has not begun. The
// result is empty if the call is to be made.
func (r *run) revokeIfLate(ctx context.Context, cluster crm.Cluster, c unitCall) callResult {
	if c.serving == "" || r.windowOf(c.record.Cluster).IsOpen(r.now()) {
		return callResult{}
	}
	o := callResult{call: c.call, content: c.record.Content(), revoked: true}
	switch k := cluster.Kubernetes; {
	case k == nil:
		o.mayHaveArrived = true
	case c.call == callChange:
		var running string
		running, o.err = k.RunningFunctions(ctx, c.from, c.serving)
		o.revoked = running != k.DigestFunctions(c.unit.Functions)
	default:
		o.revoked, o.err = k.IsUntouched(ctx, c.from, c.serving)
	}
	if o.err != nil {
		o.revoked = false
	}
	return o
}

// revoke returns the record of a change that is revoked. It is pure.
func revoke(record model.UnitStatus, o callResult, now time.Time) model.UnitStatus {
	old := record.OldRevision
	if old == 0 || o.content != record.Content() {
		return record // a newer decision has taken over
	}
	record.OldRevision, record.InWave = 0, false
	phase := model.UnitDeploying // the next status call finds the old version
	switch runs := record.Runs; {
	case record.Phase == model.UnitDeleting:
		record.Successor = ""
	case runs == "":
		phase = model.UnitDeleting
	case o.mayHaveArrived:
		record = takeBack(record, now)
	default:
		if record.StandsFor, record.Runs, record.Revision = runs, "", old; runs == record.ID {
			record.StandsFor = ""
		}
		record.Phase = model.UnitRunning
	}
	return say(enter(record, phase, "", now), model.ReasonWindowClosed, "its window closed before the change had begun")
}

// An agent of release 0.9 drops a module that nothing has asked for in an hour. One that still fetches goes on by itself.
const fetchInterval, fetchRetry = 30 * time.Minute, time.Minute

// moduleFetch says when a site is next asked to fetch the modules of some content. It is guarded by run.mu.
type moduleFetch struct {
	content string
	due     time.Time
	busy    bool
}

// fetchModules has the sites fetch the modules of units that wait for a window. It returns the time until that is
// due again.
func (r *run) fetchModules(ctx context.Context, key string, units []model.DeploymentUnit) (again time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	known := k.fetches
	if k.fetches = nil; len(units) > 0 {
		k.fetches = make(map[string]*moduleFetch, len(units))
	}
	for _, unit := range units {
		f := known[unit.TargetCluster]
		if f == nil || f.content != unit.Content() {
			f = &moduleFetch{content: unit.Content()}
		}
		if k.fetches[unit.TargetCluster] = f; !f.busy && time.Until(f.due) <= 0 {
			f.busy, f.due = true, time.Now().Add(fetchInterval)
			r.turns.Submit(&queue.Ticket{Lane: queue.LaneKey{Cluster: unit.TargetCluster, Kind: queue.ReadLane}, Key: key, Priority: queue.Routine, Call: func() { r.fetch(ctx, unit, f) }})
		}
		again = sooner(again, max(time.Until(f.due), fetchRetry))
	}
	return again
}

func (r *run) fetch(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) {
	var err error
	if k := r.kubernetesOf(unit.TargetCluster); k != nil {
		_, err = k.CacheModules(ctx, crm.Origin{Deployment: unit.DeploymentKey}, unit)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.busy = false; err != nil && crm.ClassOf(err) != crm.ClassPending {
		f.due = time.Now().Add(fetchRetry)
		r.queue.AddAfter(unit.DeploymentKey, fetchRetry)
	}
}

// unitsToFetch returns the update's units whose modules should reach their sites before the windows open.
func (r rolled) unitsToFetch(update *plan.Plan) (units []model.DeploymentUnit) {
	for i, step := range r.Steps {
		if step.FetchesModules && update.Units[i].HasModules() {
			units = append(units, update.Units[i])
		}
	}
	return units
}
