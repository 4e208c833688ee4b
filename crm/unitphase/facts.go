// Package unitphase decides the phase of a unit that its cluster has accepted. The caller gathers Facts, performs each
// Step for which Facts.Needs is true, and passes the Facts to Decide. Nothing here does I/O.
package unitphase

import (
	"errors"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Question is a request for the phase of a unit. It holds what the leader knows about the unit before it asks the
// cluster.
type Question struct {
	// ID is the id by which the cluster knows the unit.
	ID     string
	Record model.UnitStatus
	// Wanted is the desired unit. Its ID is empty if the desired unit is unknown, or if the unit is no longer wanted.
	Wanted model.DeploymentUnit
	// Note describes the unit, so that a control plane without a record of the unit can recognize it. Unless it is
	// empty, it is to be written as an annotation on the Kubernetes Deployment of the unit's data grid.
	Note kube.Note
	// ExpectsModules means that the unit's data grid is to run WebAssembly modules on the real platform. ReplaceGrid
	// means that the data grid failed to load them, and that the next attempt is due. VerdictIsOld means that the
	// recorded state of the modules has not changed for minutes.
	ExpectsModules, ReplaceGrid, VerdictIsOld bool
}

// NeedsPods reports whether the unit's pods must be inspected, because the CRM's report is not enough. The platform's
// CRM reports a unit as running as soon as it has created its Kubernetes objects, and never checks again.
func (q *Question) NeedsPods() bool {
	return q.isWanted() || q.Record.Volume != nil || q.Record.Modules != model.UnitModules{}
}

func (q *Question) isWanted() bool { return q.Wanted.ID != "" }

// Volume returns the volume that the unit's data grid should have, or nil.
func (q *Question) Volume() *model.UnitVolume {
	if q.isWanted() {
		return q.Wanted.Volume
	}
	return q.Record.Volume
}

// Facts holds all that is known of a unit. Either Report or Pods is set.
type Facts struct {
	Question
	// Report is what the CRM says about the unit. NoAccess means that the control plane has no access to the cluster's
	// Kubernetes, and so cannot inspect the pods instead.
	Report   *Report
	NoAccess bool
	Pods     kube.State
	// VolumeTaken means that the unit is no longer wanted, and that another unit's data grid uses this unit's
	// PersistentVolumeClaim.
	VolumeTaken bool
	// Guard is the report of the guard (a sidecar in the data grid's pod that protects the writes on the volume), or
	// nil if no guard has answered. VolumeID is from that report.
	Guard    *model.UnitDisk
	VolumeID string

	// The remaining fields are the results of steps. VolumeObstacle is why the data grid is not on its volume, and
	// GridObstacle is why the data grid did not pass VerifyGrid.
	VolumeObstacle, GridObstacle *kube.Error
	ClaimDiffers                 bool
	Modules                      kube.ModuleReport
}

// Report is the condition and the message that a CRM reports for a unit.
type Report struct{ Condition, Message string }

// Step is something that the leader does in the Kubernetes of a unit's cluster: a change, or a further check.
type Step int

// Each step stands for a method of kube.Namespace, which documents it.
const (
	SyncSecrets Step = iota
	DropCPULimit
	// FallBack applies if a data grid's pod cannot start with its guard. It replaces the pod with one that asks less of
	// the cluster.
	FallBack
	// TakeVolume stops the data grid of another unit that still uses this unit's volume.
	TakeVolume
	// Begin starts the data grid once the unit's functions are ready.
	Begin
	// Restore makes the CRM recreate the unit's missing Kubernetes objects.
	Restore
	// Protect configures a started unit so that later changes do not stop its data grid.
	Protect
	WriteNote
	VerifyGrid
	VerifyModules
	// EndTrial applies while a data grid is trying out a new image. It ends that trial once the image has passed or
	// failed.
	EndTrial
	ReplaceGrid
	// StepCount is the number of steps. The steps are performed in the order above.
	StepCount
)

// Needs reports whether a step is due, given the results of the steps before it.
func (f *Facts) Needs(step Step) bool {
	p := &f.Pods
	if f.Report != nil || f.handedOver() {
		return false
	}
	mounts, free := f.Volume() != nil && !p.GridNotStarted && !p.PartsMissing, f.VolumeObstacle == nil
	switch step {
	case SyncSecrets:
		return p.NeedsSecretSync
	case DropCPULimit:
		return p.CPULimitRefused && !p.PartsMissing && f.Wanted.ODGM != nil && f.Wanted.ODGM.CPULimitIsDefault
	case FallBack: // the guard is not given up for a refusal of the limit
		return mounts && free && p.GuardFailure.Reason != ""
	case TakeVolume:
		return mounts && free && !p.Grid.Ready
	case Begin:
		return p.GridNotStarted
	case Restore:
		return p.PartsMissing && !p.GridNotStarted
	case Protect: // before the unit counts as running, because from then on it holds objects
		return free && !p.Protected && !p.GridNotStarted && !p.PartsMissing
	case WriteNote:
		return f.isWanted() && p.Protected && p.Grid.Pod != "" && f.Note.Unit != "" && !p.Note.Equal(f.Note)
	case VerifyGrid: // once for each process
		return f.Record.Volume != nil && f.Process() != "" && f.Process() != f.Record.GridPod
	case EndTrial:
		return mounts && p.ImageOnTrial && f.disk().Full == ""
	case VerifyModules:
		return f.runsModules() && f.Process() != "" && !f.hasVerdict()
	case ReplaceGrid:
		return f.runsModules() && f.Process() != "" && f.hasVerdict() && f.ReplaceGrid
	}
	return false
}

// Process identifies the process of the data grid. It is "" if no process runs, or if the running process is about to
// end.
func (f *Facts) Process() string {
	if f.VolumeObstacle != nil {
		return ""
	}
	return f.Pods.Grid.Process()
}

// GridVerdict reports whether the data grid's process has opened its shards and loaded its modules. If the process
// never will, failure says why.
func (f *Facts) GridVerdict() (hasPassed bool, failure string) {
	switch modules, aboutProcess := f.moduleVerdict(); {
	case f.gridFails():
		return false, f.GridObstacle.Message
	case aboutProcess && modules.State == model.ModulesFailed:
		return false, modules.Message
	case f.runsModules() && (!aboutProcess || modules.State == model.ModulesCompiling):
		return false, ""
	}
	return f.Process() != "" && f.Pods.Grid.Ready && (f.GridObstacle == nil || f.gridUnchecked()), ""
}

func (f *Facts) handedOver() bool { return f.VolumeTaken && !f.Pods.Grid.Ready }

// gridUnchecked reports whether the data grid is accepted without verification, because no port-forward reaches it.
// That is allowed only if an earlier process of this unit has served, and so is known to write to disk.
func (f *Facts) gridUnchecked() bool {
	return f.GridObstacle != nil && errors.Is(f.GridObstacle, kube.ErrGridUnreachable) && f.Record.Served
}

func (f *Facts) gridFails() bool { return isFinal(f.GridObstacle) && !f.gridUnchecked() }

// isFinal reports whether there is a permanent obstacle. isPassing reports whether there is one that resolves by
// itself.
func isFinal(obstacle *kube.Error) bool { return obstacle != nil && !isPassing(obstacle) }
func isPassing(obstacle *kube.Error) bool {
	return obstacle != nil && errors.Is(obstacle, kube.ErrNotYet)
}

// awaitsAccess reports whether the data grid waits for a step that needs access to the cluster's Kubernetes, which the
// control plane lacks.
func (f *Facts) awaitsAccess() bool {
	r := &f.Record
	return f.NoAccess && (r.Reason == model.ReasonAwaitingFunctions || r.Reason == model.ReasonAwaitingAccess || r.Volume != nil && !r.Served)
}

// reported returns the phase according to the CRM's report, or "" if there is no conclusive report.
func (f *Facts) reported() model.UnitPhase {
	if f.Report == nil || f.awaitsAccess() {
		return ""
	}
	return FromCondition(f.Report.Condition)
}

// current reports whether all pods have the desired content. It is always true for a unit that is no longer wanted.
func (f *Facts) current() bool { return f.Pods.UpToDate || !f.isWanted() }

// podsFail reports whether some part of the unit has no ready pod, and will get none without help.
func (f *Facts) podsFail() bool {
	p := &f.Pods
	return f.VolumeObstacle == nil && p.Protected && !p.GridNotStarted && !p.PartsMissing && !p.Ready && p.Message != ""
}

// servesOn reports whether a running unit stays in the phase Running although its pods are changing. That is so if the
// unit only still needs the step Protect, or if it is being scaled with its load.
func (f *Facts) servesOn() bool {
	p := &f.Pods
	return f.Record.Phase == model.UnitRunning && f.Record.Runs == "" && p.Ready && !p.GridNotStarted && !p.PartsMissing &&
		(!p.Protected || !f.current() && p.SpecApplied && p.Message == "")
}
