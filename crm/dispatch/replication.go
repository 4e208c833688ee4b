package dispatch

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/copies"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Data grids in different clusters copy objects only if the clusters' routers are linked, and no CRM
// reports whether they are. So the leader compares what the data grids hold (copies.Look). The
// verdict is the condition Replicated. It changes no plan.

const (
	// A deployment without a proof is looked at every lookPeriods copy periods (a minute), and less often
	// as time passes. After a proof it is looked at every provenLookPeriods (an hour).
	lookPeriods, provenLookPeriods = 12, 720
	// maxLooking is how many deployments may be looked at at once.
	maxLooking = 16
)

// replications finds the verdicts.
type replications struct {
	*scope
	// looking has one slot for each look.
	looking chan struct{}

	mu sync.Mutex
	// byKey has only the deployments whose data grids should copy objects to each other.
	byKey map[string]*replication
}

// replication is the in-memory state of a deployment's verdict.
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
	samples map[storage.UnitRef]copies.GridSample
	// busy means that a look is queued or under way. The next one begins at due. since is the last
	// change of the verdict or of a data grid.
	busy       bool
	due, since time.Time
}

type gridState struct {
	process  string
	callable bool
}

// start starts a look at a deployment's data grids if one is due, and returns the time until
// the next one.
func (x *replications) start(ctx context.Context, in decision.Input, d decision.Decision) (again time.Duration) {
	key, now := in.Stored.Deployment.Key, time.Now()
	if x.cfg.CopyPeriod == 0 || !in.Desired.ExpectsCopies() {
		x.forget(key)
		return 0
	}
	look := copies.Look{Period: x.cfg.CopyPeriod, Verdict: (&model.Deployment{DeploymentObserved: d.Observed}).Replicated().Status}
	if check := in.Stored.Deployment.Check(); check != nil {
		look.Ignored = check.Object
	}
	grids := map[storage.UnitRef]gridState{}
	for _, unit := range d.Units {
		callable := unit.GridPod != "" && in.Desired.InMemory(unit, in.Capabilities(unit.Cluster)) && in.Capabilities(unit.Cluster).Seen() && in.Outage(unit.Cluster) == nil
		grids[storage.RefOf(unit)] = gridState{unit.GridPod, callable}
		if callable {
			look.Units = append(look.Units, unit)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byKey[key] == nil {
		// A new leader must not look at all deployments at once.
		x.byKey[key] = &replication{since: now, due: now.Add(wait.Jitter(x.lookInterval(look.Verdict, 0)/2, 1))}
	}
	state := x.byKey[key]
	if state.busy {
		return 0 // its end queues the deployment
	}
	if decision.IsNew(in.Stored.Deployment) { // its data grids have nothing to compare yet
		state.notBefore = now.Add(wait.Jitter(x.lookInterval("", 0)*2/3, 0.5))
	}
	state.follow(grids, now)
	if state.due.Before(state.notBefore) && in.Stored.Deployment.Generation == 1 {
		state.due = state.notBefore
	}
	if len(look.Units) < 2 {
		return 0
	}
	if now.Before(state.due) {
		return state.due.Sub(now)
	}
	state.busy, look.Before = true, state.samples
	x.wg.Go(func() {
		select {
		case x.looking <- struct{}{}:
		case <-ctx.Done():
			return
		}
		seen := look.Run(ctx, func(unit model.UnitStatus) (crm.DataGrid, error) {
			return x.dataGrid(ctx, crm.Origin{Deployment: key}, unit)
		})
		<-x.looking
		x.learnCopies(state, look.Verdict, seen)
		x.queue.Add(key)
	})
	return 0
}

// follow makes a look due if a data grid has started, or can be called again.
func (s *replication) follow(grids map[storage.UnitRef]gridState, now time.Time) {
	samples := map[storage.UnitRef]copies.GridSample{}
	for ref, grid := range grids {
		was := s.grids[ref]
		if sample, has := s.samples[ref]; has {
			samples[ref] = sample
		}
		if s.grids != nil && grid.process != was.process {
			samples[ref] = copies.GridSample{} // a data grid starts without objects
		}
		if s.grids != nil && grid.callable && grid != was {
			s.due, s.since = now, now
		}
	}
	s.grids, s.samples = grids, samples
}

// learnCopies takes in the result of a look. before was the verdict when it began.
func (x *replications) learnCopies(s *replication, before model.ConditionStatus, seen copies.Finding) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case seen.Missing != "" && s.suspected:
		s.found, s.missing = model.ConditionFalse, seen.Missing
	case seen.Missing != "":
	case seen.Copied:
		s.found = model.ConditionTrue
	case seen.Alike && before == model.ConditionFalse && len(s.samples) == 0:
		s.found = model.ConditionUnknown // an earlier leader missed objects, and we can't tell how they came
	}
	now, verdict := time.Now(), cmp.Or(s.found, before)
	if verdict != before {
		s.since = now
	}
	interval := x.lookInterval(verdict, now.Sub(s.since))
	s.suspected = seen.Missing != ""
	if s.suspected && verdict != model.ConditionFalse {
		interval = x.lookInterval("", 0) / 2
	}
	s.busy, s.due, s.samples = false, now.Add(wait.Jitter(interval, 0.1)), seen.Samples
	if verdict == model.ConditionTrue && !s.suspected {
		s.samples = nil // only a proof needs them
	}
}

// lookInterval returns the time between looks, if a verdict has stood for some time.
func (x *replications) lookInterval(verdict model.ConditionStatus, stood time.Duration) time.Duration {
	longest := provenLookPeriods * x.cfg.CopyPeriod
	if verdict == model.ConditionTrue {
		return longest
	}
	return min(max(lookPeriods*x.cfg.CopyPeriod, stood/10), longest)
}

// verdictOf returns the fields found and missing of a deployment's replication.
func (x *replications) verdictOf(key string) (found model.ConditionStatus, missing string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s := cmp.Or(x.byKey[key], &replication{})
	return s.found, s.missing
}

func (x *replications) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byKey, key)
}
