package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A data grid is ready in Kubernetes long before it has compiled its modules, and also if it could
// not load them. So each of its processes gets a verdict, which is recorded and decides the phase.

// unitState is the state of a unit with the verdict on its modules.
type unitState struct {
	crm.UnitState
	// modules is the verdict to record; the zero value leaves the record as it is.
	modules model.UnitModules
	// replaced means that the pod of the data grid was just deleted.
	replaced bool
}

// withModules corrects the state of a unit by the verdict on its modules. process is that of the
// data grid, or "" if none runs.
func withModules(ctx context.Context, client crm.Client, c unitCall, id, process string, state unitState) (_ unitState, err error) {
	m := c.record.Modules
	// Release 0.8 also failed a process for a route that is no method, so its verdict is made again.
	again := m.GridPod == process && m.State == model.ModulesFailed && m.DeadMethods == ""
	checker, able := client.(crm.ModuleChecker)
	switch {
	case !able:
		unchecked := m.State == model.ModulesCompiling || c.modules && c.record.Phase != model.UnitRunning
		if unchecked && m.State != model.ModulesFailed && crm.PhaseOf(state.Status) == model.UnitRunning {
			m = kube.Unverified(noAccessText)
		}
		return judged(state, m), nil
	case process == "":
		m.NeverRan = m.NeverRan || state.Held && m.State == "" && c.record.GridPod == "" && !c.record.Served
		return awaitProcess(state, m), nil
	case m.GridPod == process && m.State != model.ModulesCompiling && !again:
		if state.replaced = c.replaceGrid; state.replaced {
			err = checker.ReplaceGrid(ctx, c.from, id, process)
		}
		return judged(state, m), err
	}
	next := c.record
	next.Modules = forProcess(m, process)
	next.Modules.Inherited = next.Modules.Inherited || again && !needsNoLook(next)
	q := kube.ModuleQuestion{Unit: id, Process: process, Retried: mayReplace(next), IfSpare: !needsNoLook(next)}
	for _, binding := range c.unit.FunctionBindings {
		q.Bindings = append(q.Bindings, binding.Name)
	}
	seen, err := checker.VerifyModules(ctx, c.from, q)
	if c.verdictIsOld && m.GridPod == process && seen.Message == m.Message {
		seen = kube.GiveUp(seen) // a cluster that can't show us its pods must still be able to run modules
	}
	undecided := seen.State == "" || seen.State == model.ModulesCompiling
	switch {
	case err != nil:
		return state, err
	case again && seen.State != model.ModulesLoaded && seen.State != model.ModulesFailed:
		return judged(state, m), nil
	case undecided && c.record.Phase == model.UnitRunning && (c.record.GridPod == "" || c.record.GridPod == process):
		return state, nil // it ran before anybody checked modules, so only a failure changes that
	case seen.State == "" && m.State == model.ModulesFailed:
		return awaitProcess(state, m), nil
	case seen.State == "" && m.GridPod == process:
		return judged(state, m), nil
	}
	m = next.Modules
	m.State, m.Message, m.DeadMethods, m.Shards = seen.State, seen.Message, seen.DeadMethods, max(m.Shards, seen.Shards)
	switch {
	case undecided:
		m.State = model.ModulesCompiling
	case m.State != model.ModulesFailed:
		m.Shards, m.Retries = 0, 0
	}
	return judged(state, m), nil
}

// forProcess carries the history in a verdict over to a process, which may be a new one.
func forProcess(m model.UnitModules, process string) model.UnitModules {
	if m.GridPod != process {
		if m.State == model.ModulesFailed {
			m.Retries++
		}
		m.Inherited, m.GridPod = m.GridPod == "" && !m.NeverRan, process
	}
	return m
}

// judged returns the state of a unit whose data grid has a verdict.
func judged(state unitState, m model.UnitModules) unitState {
	state.modules = m
	switch phase := crm.PhaseOf(state.Status); {
	case m.State == model.ModulesFailed:
		state.Status, state.Message = string(model.UnitDown), &m.Message
	case m.State == model.ModulesCompiling && phase != model.UnitDown:
		state.Status, state.Message = string(model.UnitDeploying), &m.Message
	case m.State == model.ModulesUnverified && phase == model.UnitRunning:
		state.Message = &m.Message
	}
	return state
}

// awaitProcess returns the state of a unit whose next process has no verdict yet. A unit that failed
// stays down meanwhile, or its alarm would end with every retry.
func awaitProcess(state unitState, m model.UnitModules) unitState {
	state.modules = m
	if now := crm.Printable(textOf(state.Message)); m.State == model.ModulesFailed {
		state.Status, state.Message = string(model.UnitDown), &m.Message
		if now != "" {
			state.Message = new(now + "; before that, " + m.Message)
		}
	}
	return state
}

// mayReplace reports whether the pod of a data grid that failed may be deleted unasked, if that loses
// nothing. An upgrade of the control plane restarts no pod.
func mayReplace(record model.UnitStatus) bool {
	return record.Modules.NeverRan || !record.Modules.Inherited
}

// needsNoLook reports whether such a deletion is known to lose nothing: nobody was told to use the data
// grid, or its objects are on a volume.
func needsNoLook(record model.UnitStatus) bool {
	return record.Modules.NeverRan || record.Volume != nil
}

// isSpare reports whether a complete listing shows that a unit's data grid has no object alone, nor a
// newer version of one. If it has, the next listing waits as long as a replacement would.
func (r *run) isSpare(ctx context.Context, c unitCall) bool {
	c.successors = c.peers
	grids, err := r.openCopies(ctx, c)
	spare := err == nil
	if spare {
		defer grids.close()
		spare = grids.nothingAlone(ctx)
	}
	if !spare {
		r.mu.Lock()
		c.cache.verdictSince = time.Now()
		r.mu.Unlock()
	}
	return spare
}

// replacementDue reports whether it is time to replace a data grid that failed. By default the wait
// doubles from 10 s to 5 min, as that of a crashing container does. The caller holds mu.
func (r *run) replacementDue(t *unitCache, record model.UnitStatus, now time.Time) bool {
	m := record.Modules
	return m.State == model.ModulesFailed && m.DeadMethods != "" && mayReplace(record) &&
		t.verdictAge(m, now) >= doubled(r.cfg.SettledPollInterval/3, r.cfg.BackoffLong, int(m.Retries))
}

// patientPolls is how many SettledPollIntervals the check of modules may fail in the same way before
// the unit runs without it.
const patientPolls = 4

// verdictAge returns for how long this run has seen m as the unit's verdict. The caller holds mu.
func (t *unitCache) verdictAge(m model.UnitModules, now time.Time) time.Duration {
	if t.verdict != m || t.verdictSince.IsZero() {
		t.verdict, t.verdictSince = m, now
	}
	return now.Sub(t.verdictSince)
}

// applyModules records the verdict of a status call. A new verdict replaces the unit's message at
// once, but a running unit keeps one that has another source.
func applyModules(record model.UnitStatus, o callResult) model.UnitStatus {
	phase, before := crm.PhaseOf(o.condition), record.Modules
	if o.modules != (model.UnitModules{}) && o.modules != before {
		record.Modules = o.modules
		if phase == record.Phase && (phase != model.UnitRunning || record.Message == "" || record.Message == before.Message) {
			record.Message = o.message
		}
	}
	record.Modules.NeverRan = record.Modules.NeverRan && phase != model.UnitRunning
	return record
}

// holdForModules leaves a deployment as it is if a new revision has a module that no node can supply. A
// data grid that works would end, and the next one would not answer.
func (r *run) holdForModules(ctx context.Context, in *input) {
	made, before := &in.desired.plan, in.stored.revision
	if r.deps.MissingModule == nil || len(made.Units) == 0 || before == nil || before.Template == made.Template ||
		!slices.ContainsFunc(in.units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning }) {
		return
	}
	var urls []string
	for i := range made.Units {
		urls = append(urls, plan.ModuleURLs(made.Units[i].Functions)...)
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	if err := r.deps.MissingModule(ctx, urls); err != nil {
		in.desired = desiredState{
			unplanned: true, avoided: in.stored.deployment.AvoidedClusters,
			planErr: plan.Errorf(model.ReasonModuleMissing, "the change waits, and what runs goes on: %s", causeText(err)),
		}
	}
}

// openedShard reports whether a compiling data grid has opened a shard since its unit was stored.
func (in input) openedShard(unit model.UnitStatus) bool {
	stored, exists := findUnit(in.stored.units, refOf(unit))
	return exists && unit.Modules.Shards > stored.Modules.Shards
}
