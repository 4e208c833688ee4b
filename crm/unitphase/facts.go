// Package unitphase decides the phase of a unit that its cluster has accepted. The caller gathers Facts,
// takes each of the Steps that they need, and passes them to Decide. Nothing here does I/O.
package unitphase

import (
	"errors"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Question is what the leader knows of a unit before it asks the cluster.
type Question struct {
	// ID is the cluster's id of the unit.
	ID     string
	Record model.UnitStatus
	// Wanted is the desired content. Its ID is empty if that is unknown, or if the unit is no longer wanted.
	Wanted model.DeploymentUnit
	// Note is to be attached to the unit, unless it is empty.
	Note kube.Note
	// ExpectsModules means that a platform is to run modules for the unit. ReplaceGrid means that its data
	// grid failed to load them, and that the next try is due. VerdictIsOld means that the recorded verdict on
	// them has not changed for minutes.
	ExpectsModules, ReplaceGrid, VerdictIsOld bool
}

// NeedsPods reports whether the CRM's word is not enough. The platform's CRM calls a unit running as soon as
// it has created its objects, and never checks again.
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
	// Report is what the CRM says. NoAccess means that the cluster's Kubernetes can't be asked instead.
	Report   *Report
	NoAccess bool
	Pods     kube.State
	// VolumeTaken means that the unit is no longer wanted, and that another unit's data grid uses its claim.
	VolumeTaken bool
	// Guard is the report of the data grid's guard, or nil if none has answered. VolumeID is from that report.
	Guard    *model.UnitDisk
	VolumeID string

	// The rest are the results of steps. VolumeObstacle is why the data grid is not on its volume, and
	// GridObstacle why it did not pass VerifyGrid.
	VolumeObstacle, GridObstacle *kube.Error
	ClaimDiffers                 bool
	Modules                      kube.ModuleReport
}

// Report is a CRM's word about a unit.
type Report struct{ Condition, Message string }

// Step is something that the leader does in a unit's Kubernetes: a change, or a closer look.
type Step int

// The steps. Each is a method of kube.Namespace.
const (
	SyncSecrets Step = iota
	DropCPULimit
	FallBack
	TakeVolume
	Begin
	Restore
	Protect
	WriteNote
	VerifyGrid
	VerifyModules
	EndTrial
	ReplaceGrid
	// Steps is their number. They are taken in this order.
	Steps
)

// Needs reports whether a step is due, given the results of the steps before it.
func (f *Facts) Needs(step Step) bool {
	p := &f.Pods
	if f.Report != nil || f.handedOver() {
		return false
	}
	mounts, free := f.Volume() != nil && !p.Held && !p.Missing, f.VolumeObstacle == nil
	switch step {
	case SyncSecrets:
		return p.SecretsDue
	case DropCPULimit:
		return p.RefusesCPULimit && !p.Missing && f.Wanted.ODGM != nil && f.Wanted.ODGM.CPULimitIsDefault
	case FallBack: // the guard is not given up for a refusal of the limit
		return mounts && free && p.GuardFails.Reason != ""
	case TakeVolume:
		return mounts && free && !p.Grid.Ready
	case Begin:
		return p.Held
	case Restore:
		return p.Missing && !p.Held
	case Protect: // before the unit counts as running, because from then on it holds objects
		return free && !p.Protected && !p.Held && !p.Missing
	case WriteNote:
		return f.isWanted() && p.Protected && p.Grid.Pod != "" && f.Note.Unit != "" && !p.Note.Equal(f.Note)
	case VerifyGrid: // once for each process
		return f.Record.Volume != nil && f.Process() != "" && f.Process() != f.Record.GridPod
	case EndTrial:
		return mounts && p.OnTrial && f.disk().Full == ""
	case VerifyModules:
		return f.runsModules() && f.Process() != "" && !f.hasVerdict()
	case ReplaceGrid:
		return f.runsModules() && f.Process() != "" && f.hasVerdict() && f.ReplaceGrid
	}
	return false
}

// Process identifies the process of the data grid. It is "" if none runs, or if that one is about to end.
func (f *Facts) Process() string {
	if f.VolumeObstacle != nil {
		return ""
	}
	return f.Pods.Grid.Process()
}

// GridVerdict tells whether the data grid's process has opened its shards and loaded its modules, or else why it
// never will.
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

// gridUnchecked reports whether the data grid may go on although no port-forward reaches it: an earlier
// process of this unit did write to disk.
func (f *Facts) gridUnchecked() bool {
	return f.GridObstacle != nil && errors.Is(f.GridObstacle, kube.ErrUnchecked) && f.Record.Served
}

func (f *Facts) gridFails() bool { return isFinal(f.GridObstacle) && !f.gridUnchecked() }

// isFinal reports whether there is an obstacle that does not pass by itself, and isPassing one that does.
func isFinal(obstacle *kube.Error) bool { return obstacle != nil && !isPassing(obstacle) }
func isPassing(obstacle *kube.Error) bool {
	return obstacle != nil && errors.Is(obstacle, kube.ErrNotYet)
}

// awaitsAccess reports whether the data grid waits for a step that we can't take.
func (f *Facts) awaitsAccess() bool {
	r := &f.Record
	return f.NoAccess && (r.Reason == model.ReasonAwaitingFunctions || r.Reason == model.ReasonAwaitingAccess || r.Volume != nil && !r.Served)
}

// reported returns the phase by the CRM's word, or "" if that says nothing.
func (f *Facts) reported() model.UnitPhase {
	if f.Report == nil || f.awaitsAccess() {
		return ""
	}
	return Of(f.Report.Condition)
}

// current reports whether all pods have the desired content. That of an unwanted unit does not matter.
func (f *Facts) current() bool { return f.Pods.Current || !f.isWanted() }

// podsFail reports whether some part of the unit has no ready pod, and will get none without help.
func (f *Facts) podsFail() bool {
	p := &f.Pods
	return f.VolumeObstacle == nil && p.Protected && !p.Held && !p.Missing && !p.Ready && p.Message != ""
}

// servesOn reports whether a running unit is only being protected, or scaled with its load.
func (f *Facts) servesOn() bool {
	p := &f.Pods
	return f.Record.Phase == model.UnitRunning && f.Record.Runs == "" && p.Ready && !p.Held && !p.Missing &&
		(!p.Protected || !f.current() && p.Carried && p.Message == "")
}
