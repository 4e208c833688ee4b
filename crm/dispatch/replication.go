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

// Data grids in different clusters copy objects only if the clusters' routers are linked, and no CRM reports whether
// they are. So the leader compares the objects that the data grids hold (copies.Comparison). The result, called the
// verdict, is reported as the condition Replicated. It does not affect any plan.

const (
	// Until copying is proven, a deployment's data grids are compared every comparisonPeriods times Config.CopyPeriod
	// (a minute by default), and less often as time passes. Afterward they are compared every provenComparisonPeriods
	// times Config.CopyPeriod (an hour).
	comparisonPeriods, provenComparisonPeriods = 12, 720
	// maxReplicationComparisons is how many deployments may have their data grids compared at the same time.
	maxReplicationComparisons = 16
)

// replications finds out, for each deployment, whether its data grids copy objects to each other.
type replications struct {
	*scope
	// comparisonSlots is a semaphore that limits the comparisons in progress.
	comparisonSlots chan struct{}

	mu sync.Mutex
	// byKey has only the deployments whose data grids should copy objects to each other.
	byKey map[string]*replication
}

// replication is the in-memory state of the comparisons of one deployment's data grids.
type replication struct {
	// found is the status of the condition Replicated that this leader has determined, or "" if it has none yet. If
	// found is False, missing names a data grid that lacks objects.
	found   model.ConditionStatus
	missing string
	// suspected means that the last comparison found an object that was not copied.
	suspected bool
	// notBefore delays the first comparison for a new deployment.
	notBefore time.Time
	// grids holds the id of the process of each unit's data grid, and whether the unit's cluster could be called.
	grids map[storage.UnitRef]gridState
	// samples holds the objects that the last comparison saw in each data grid.
	samples map[storage.UnitRef]copies.GridSample
	// busy means that a comparison is queued or running. The next one begins at due. since is when the verdict or a
	// data grid last changed.
	busy       bool
	due, since time.Time
}

type gridState struct {
	process  string
	callable bool
}

// start starts a comparison of a deployment's data grids if one is due, and returns the time until the next one.
func (x *replications) start(ctx context.Context, in decision.Input, d decision.Decision) (again time.Duration) {
	key, now := in.Stored.Deployment.Key, time.Now()
	if x.cfg.CopyPeriod == 0 || !in.Desired.ExpectsCopies() {
		x.forget(key)
		return 0
	}
	look := copies.Comparison{CopyPeriod: x.cfg.CopyPeriod, RecordedStatus: (&model.Deployment{DeploymentObserved: d.Observed}).Replicated().Status}
	if check := in.Stored.Deployment.Check(); check != nil {
		look.IgnoredObject = check.Object
	}
	grids := map[storage.UnitRef]gridState{}
	for _, unit := range d.Units {
		callable := unit.GridPod != "" && in.Desired.InMemory(unit, in.Capabilities(unit.Cluster)) && in.Capabilities(unit.Cluster).HasKubernetesAccess() && in.Outage(unit.Cluster) == nil
		grids[storage.RefOf(unit)] = gridState{unit.GridPod, callable}
		if callable {
			look.Units = append(look.Units, unit)
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byKey[key] == nil {
		// Spread the first comparisons over time, so that a new leader does not compare all deployments at once.
		x.byKey[key] = &replication{since: now, due: now.Add(wait.Jitter(x.comparisonInterval(look.RecordedStatus, 0)/2, 1))}
	}
	state := x.byKey[key]
	if state.busy {
		return 0 // its end queues the deployment
	}
	if decision.IsNew(in.Stored.Deployment) { // its data grids have nothing to compare yet
		state.notBefore = now.Add(wait.Jitter(x.comparisonInterval("", 0)*2/3, 0.5))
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
	state.busy, look.PreviousSamples = true, state.samples
	x.wg.Go(func() {
		select {
		case x.comparisonSlots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		seen := look.Run(ctx, func(unit model.UnitStatus) (crm.DataGrid, error) {
			return x.dataGrid(ctx, crm.Origin{Deployment: key}, unit)
		})
		<-x.comparisonSlots
		x.learnCopies(state, look.RecordedStatus, seen)
		x.queue.Add(key)
	})
	return 0
}

// follow makes a comparison due at once if a data grid has started, or can be called again.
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

// learnCopies updates s with the result of a comparison, and schedules the next one. before is the verdict from when
// the comparison began.
func (x *replications) learnCopies(s *replication, before model.ConditionStatus, seen copies.ComparisonResult) {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case seen.Missing != "" && s.suspected:
		s.found, s.missing = model.ConditionFalse, seen.Missing
	case seen.Missing != "":
	case seen.Copied:
		s.found = model.ConditionTrue
	case seen.SameObjects && before == model.ConditionFalse && len(s.samples) == 0:
		s.found = model.ConditionUnknown // an earlier leader missed objects, and we can't tell how they came
	}
	now, verdict := time.Now(), cmp.Or(s.found, before)
	if verdict != before {
		s.since = now
	}
	interval := x.comparisonInterval(verdict, now.Sub(s.since))
	s.suspected = seen.Missing != ""
	if s.suspected && verdict != model.ConditionFalse {
		interval = x.comparisonInterval("", 0) / 2
	}
	s.busy, s.due, s.samples = false, now.Add(wait.Jitter(interval, 0.1)), seen.Samples
	if verdict == model.ConditionTrue && !s.suspected {
		s.samples = nil // only a proof needs them
	}
}

// comparisonInterval returns the time between comparisons. stood is how long the verdict has been unchanged.
func (x *replications) comparisonInterval(verdict model.ConditionStatus, stood time.Duration) time.Duration {
	longest := provenComparisonPeriods * x.cfg.CopyPeriod
	if verdict == model.ConditionTrue {
		return longest
	}
	return min(max(comparisonPeriods*x.cfg.CopyPeriod, stood/10), longest)
}

// verdictOf returns whether a deployment's data grids copy objects, or "" if this leader does not know yet. If they do
// not, missing names a data grid that lacks objects.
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
