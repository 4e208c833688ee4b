package unitphase

import (
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Kubernetes reports a data grid as ready long before it has compiled its WebAssembly modules, and even if it could not
// load them. So the leader checks the modules of each process of the data grid, and records the result, which is called
// the verdict.

func (f *Facts) runsModules() bool { return f.Pods.HasModules && !f.handedOver() && !f.gridFails() }

// hasVerdict reports whether the unit record has a final verdict on the modules of the current process.
func (f *Facts) hasVerdict() bool {
	m := &f.Record.Modules
	return m.GridPod == f.Process() && m.State != model.ModulesCompiling && !f.failedByOldRule()
}

// failedByOldRule reports whether the recorded verdict is a failure that release 0.8 has stored for the current
// process. That release also reported a failure for a route that is not a method, so the modules are checked again.
func (f *Facts) failedByOldRule() bool {
	m := &f.Record.Modules
	return m.GridPod == f.Process() && m.State == model.ModulesFailed && m.DeadMethods == ""
}

// ModuleQuestion returns the argument for the step VerifyModules.
func (f *Facts) ModuleQuestion() kube.ModuleCheck {
	next := f.Record
	next.Modules = f.history()
	q := kube.ModuleCheck{Unit: f.ID, Process: f.Process(), ReplacesFailedPod: MayReplace(next), OnlyIfNoDataLoss: !LosesNothing(next)}
	for _, binding := range f.Wanted.FunctionBindings {
		q.Bindings = append(q.Bindings, binding.Name)
	}
	return q
}

// history returns the recorded verdict, adjusted for the current process. If the process is new and the previous one
// failed, it counts a retry.
func (f *Facts) history() model.UnitModules {
	m := f.Record.Modules
	if m.GridPod != f.Process() {
		if m.State == model.ModulesFailed {
			m.Retries++
		}
		m.Inherited, m.GridPod = m.GridPod == "" && !m.NeverRan, f.Process()
	}
	m.Inherited = m.Inherited || f.failedByOldRule() && !LosesNothing(f.Record)
	return m
}

// moduleVerdict returns the verdict to record. aboutProcess is false if the verdict is not about the data grid's
// current process, but about an earlier one.
func (f *Facts) moduleVerdict() (m model.UnitModules, aboutProcess bool) {
	r, process, seen := &f.Record, f.Process(), f.Modules.UnitModules
	m = r.Modules
	if f.VerdictIsOld && f.Modules.Failure != "" && m.GridPod == process && seen.Message == m.Message {
		seen = kube.UnverifiedModules(f.Modules.Failure) // a cluster that can't show us its pods must still be able to run modules
	}
	undecided := seen.State == "" || seen.State == model.ModulesCompiling
	switch {
	case f.NoAccess:
		unchecked := m.State == model.ModulesCompiling || f.ExpectsModules && r.Phase != model.UnitRunning
		if unchecked && m.State != model.ModulesFailed && f.reported() == model.UnitRunning {
			m = kube.UnverifiedModules(model.NoAccessText)
		}
		return m, true
	case !f.runsModules():
		return model.UnitModules{}, false
	case process == "":
		m.NeverRan = m.NeverRan || f.Pods.GridNotStarted && m.State == "" && r.GridPod == "" && !r.Served
		return m, false
	case f.hasVerdict(), f.failedByOldRule() && seen.State != model.ModulesLoaded && seen.State != model.ModulesFailed:
		return m, true
	case undecided && r.Phase == model.UnitRunning && (r.GridPod == "" || r.GridPod == process):
		return model.UnitModules{}, false // it ran before anybody checked modules, so only a failure changes that
	case seen.State == "" && (m.State == model.ModulesFailed || m.GridPod == process):
		return m, m.State != model.ModulesFailed
	}
	m = f.history()
	m.Cached = f.Pods.ModulesCached
	m.State, m.Message, m.DeadMethods, m.Shards = seen.State, seen.Message, seen.DeadMethods, max(m.Shards, seen.Shards)
	switch {
	case undecided:
		m.State = model.ModulesCompiling
	case m.State != model.ModulesFailed:
		m.Shards, m.Retries = 0, 0
	}
	return m, true
}

// MayReplace reports whether the leader may, on its own, delete the pod of a data grid that failed to load its modules,
// provided that no objects are lost. It may not delete a pod that ran before its modules were first checked, so that an
// upgrade of the control plane restarts no pod.
func MayReplace(record model.UnitStatus) bool {
	return record.Modules.NeverRan || !record.Modules.Inherited
}

// LosesNothing reports whether deleting the data grid's pod is known to lose no objects: the unit was never reported as
// running, or its objects are on a volume.
func LosesNothing(record model.UnitStatus) bool {
	return record.Modules.NeverRan || record.Volume != nil
}
