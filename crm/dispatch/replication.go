package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Data grids in different clusters copy objects only if the clusters' routers are linked, and no CRM
// reports whether they are. So the leader compares what the data grids hold (replicationlook.go). The
// verdict is the condition Replicated. It changes no plan.

const (
	// A deployment without a proof is looked at every lookPeriods copy periods (a minute), and less often
	// as time passes. After a proof it is looked at every calmLookPeriods (an hour).
	lookPeriods, calmLookPeriods = 12, 720
	// maxLooking is how many deployments may be looked at at once.
	maxLooking = 16
)

// replication is the in-memory state of a deployment's verdict. It is guarded by run.mu.
type replication struct {
	// found is the verdict of this run, or "" if it has none. missing names an example if that is False.
	found   model.ConditionStatus
	missing string
	// suspected means that the last look missed an object.
	suspected bool
	// notBefore delays the first look at a new deployment.
	notBefore time.Time
	// grids holds the process of each unit's data grid, and whether it could be called.
	grids map[storage.UnitRef]gridState
	// samples holds what the last look saw.
	samples map[storage.UnitRef]gridSample
	// busy means that a look is queued or under way. The next one begins at due. since is the last
	// change of the verdict or of a data grid.
	busy       bool
	due, since time.Time
}

type gridState struct {
	process  string
	callable bool
}

// expectsCopies reports whether the data grids of a deployment should have each other's objects.
func (desired desiredState) expectsCopies() bool {
	p := &desired.plan
	return len(p.Leaving) > 0 || len(p.Units) > 1 && p.ObjectPlaces(func(string) bool { return true }) > 1
}

// inMemory reports whether a unit holds objects in the memory of a platform's data grid. Only units that
// have run do, whether or not they are still wanted.
func (in input) inMemory(unit model.UnitStatus) bool {
	of := in.capabilities(unit.Cluster)
	return of.Platform && unit.Volume == nil && (unit.Phase == model.UnitRunning || unit.Served) && plan.HoldsObjects(in.desired.plan, unit, of)
}

// replicated returns the condition Replicated, if the deployment has one.
func (o observer) replicated() []model.Condition {
	const kind = model.ConditionReplicated
	before := o.stored.deployment.Replicated()
	switch {
	case o.desired.unplanned && before.Type != "":
		return []model.Condition{before}
	case o.capabilities == nil || !o.desired.expectsCopies() || !slices.ContainsFunc(o.records, o.inMemory):
		return nil
	}
	status := before.Status
	status = cmp.Or(o.insight.replicated, status)
	c := verdict(kind, model.ConditionUnknown, "NotVerified", "no data grid has been seen to receive an object from another one yet")
	blind := slices.IndexFunc(o.records, func(u model.UnitStatus) bool { return o.inMemory(u) && !o.capabilities(u.Cluster).Seen() })
	switch {
	case status == model.ConditionFalse:
		c = verdict(kind, status, model.ReasonObjectsNotCopied, "objects are in one place only, because the data grids do not copy them; "+
			"link the clusters' routers with the platform's setting router.zenoh.peers")
	case blind >= 0:
		c.Message = fmt.Sprintf("the data grid in %s can't be compared: %s", o.records[blind].Cluster, kube.NoAccessText)
	case status == model.ConditionTrue:
		c = verdict(kind, status, "ObjectsCopied", "the data grids were seen to copy objects to each other")
	}
	if leaving := o.desired.plan.Leaving; len(leaving) > 0 {
		waits := fmt.Sprintf("unit %s stays in %s until the data grids in %s have its objects", leaving[0].Unit, leaving[0].Cluster, model.NameList(o.desired.selected()))
		if c.Status == model.ConditionFalse {
			c.Message = waits + ", but " + c.Message
		} else {
			c.Reason, c.Message = model.ReasonAwaitingCopies, waits
		}
	}
	return []model.Condition{c}
}

// replicationEvents reports that copying was disproved, or that it works again.
func (in input) replicationEvents(d decision) []model.Event {
	next := model.Deployment{DeploymentObserved: d.observed}
	switch before, now := in.stored.deployment.Replicated(), next.Replicated(); {
	case now.Status == before.Status:
	case now.Status == model.ConditionFalse:
		return []model.Event{in.event(model.EventWarning, model.ReasonObjectsNotCopied, "%s: %s", in.insight.missing, now.Message)}
	case now.Status == model.ConditionTrue && before.Status == model.ConditionFalse:
		return []model.Event{in.event(model.EventNormal, "ObjectsCopied", "the data grids copy objects to each other now")}
	}
	return nil
}

// lookForCopies starts a look at a deployment's data grids if one is due, and returns the time until
// the next one.
func (r *run) lookForCopies(ctx context.Context, in input, d decision) (again time.Duration) {
	key, now := in.stored.deployment.Key, time.Now()
	if r.cfg.CopyPeriod == 0 || !in.desired.expectsCopies() {
		r.mu.Lock()
		r.cacheOf(key).replication = nil
		r.mu.Unlock()
		return 0
	}
	look := copyLookup{period: r.cfg.CopyPeriod, verdict: (&model.Deployment{DeploymentObserved: d.observed}).Replicated().Status}
	if check := in.stored.deployment.Check(); check != nil {
		look.ignored = check.Object
	}
	grids := map[storage.UnitRef]gridState{}
	for _, unit := range d.units {
		callable := unit.GridPod != "" && in.inMemory(unit) && in.capabilities(unit.Cluster).Seen() && in.outage(unit.Cluster) == nil
		if grids[refOf(unit)] = (gridState{unit.GridPod, callable}); callable {
			look.units = append(look.units, unit)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	if k.replication == nil {
		// A new leader must not look at all deployments at once.
		k.replication = &replication{since: now, due: now.Add(wait.Jitter(r.lookInterval(look.verdict, 0)/2, 1))}
	}
	state := k.replication
	if state.busy {
		return 0 // its end queues the deployment
	}
	if isNew(in.stored.deployment) { // its data grids have nothing to compare yet
		state.notBefore = now.Add(wait.Jitter(r.lookInterval("", 0)*2/3, 0.5))
	}
	if state.follow(grids, now); state.due.Before(state.notBefore) && in.stored.deployment.Generation == 1 {
		state.due = state.notBefore
	}
	if len(look.units) < 2 {
		return 0
	}
	if now.Before(state.due) {
		return state.due.Sub(now)
	}
	state.busy, look.before = true, state.samples
	r.wg.Go(func() {
		select {
		case r.looking <- struct{}{}:
		case <-ctx.Done():
			return
		}
		seen := look.run(ctx, func(unit model.UnitStatus) (crm.DataGrid, error) {
			return r.dataGrid(ctx, unitCall{from: crm.Origin{Deployment: key}}, unit)
		})
		<-r.looking
		r.learnCopies(state, look.verdict, seen)
		r.queue.add(key)
	})
	return 0
}

// follow makes a look due if a data grid has started, or can be called again.
func (s *replication) follow(grids map[storage.UnitRef]gridState, now time.Time) {
	samples := map[storage.UnitRef]gridSample{}
	for ref, grid := range grids {
		was := s.grids[ref]
		if sample, has := s.samples[ref]; has {
			samples[ref] = sample
		}
		if s.grids != nil && grid.process != was.process {
			samples[ref] = gridSample{} // a data grid starts without objects
		}
		if s.grids != nil && grid.callable && grid != was {
			s.due, s.since = now, now
		}
	}
	s.grids, s.samples = grids, samples
}

// learnCopies takes in the result of a look. before was the verdict when it began.
func (r *run) learnCopies(s *replication, before model.ConditionStatus, seen copyFinding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case seen.missing != "" && s.suspected:
		s.found, s.missing = model.ConditionFalse, seen.missing
	case seen.missing != "":
	case seen.copied:
		s.found = model.ConditionTrue
	case seen.alike && before == model.ConditionFalse && len(s.samples) == 0:
		s.found = model.ConditionUnknown // an earlier leader missed objects, and we can't tell how they came
	}
	now, verdict := time.Now(), cmp.Or(s.found, before)
	if verdict != before {
		s.since = now
	}
	interval := r.lookInterval(verdict, now.Sub(s.since))
	if s.suspected = seen.missing != ""; s.suspected && verdict != model.ConditionFalse {
		interval = r.lookInterval("", 0) / 2
	}
	s.busy, s.due, s.samples = false, now.Add(wait.Jitter(interval, 0.1)), seen.samples
	if verdict == model.ConditionTrue && !s.suspected {
		s.samples = nil // only a proof needs them
	}
}

// lookInterval returns the time between looks, if a verdict has stood for some time.
func (r *run) lookInterval(verdict model.ConditionStatus, stood time.Duration) time.Duration {
	longest := calmLookPeriods * r.cfg.CopyPeriod
	if verdict == model.ConditionTrue {
		return longest
	}
	return min(max(lookPeriods*r.cfg.CopyPeriod, stood/10), longest)
}
