package unitphase

import (
	"errors"
	"strings"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Verdict is the result of Decide: the phase of a unit, and the other findings that go into its record.
type Verdict struct {
	// Phase is empty if the CRM's report is inconclusive.
	Phase model.UnitPhase
	kube.Trouble
	// MessageRepeatsCondition means that the message only repeats the CRM's condition.
	MessageRepeatsCondition bool
	// Stuck means that a pod cannot start without help. OldPods means that a terminating pod of an earlier version may
	// still answer calls. Differs means that somebody else has changed the unit or its claim (its
	// PersistentVolumeClaim) in Kubernetes.
	Stuck, OldPods, Differs bool
	// Process identifies the data grid's process, if that process has passed its checks. ShardType is the shard type in
	// the unit's ClassRuntime resource. It says how the data grid replicates its objects, such as none or mst.
	Process, ShardType string
	// Generation is the generation of the unit's ClassRuntime resource, or 0.
	Generation int64
	// Claim is the claim that the data grid's process uses, or "". VolumeID is the id that the guard (a sidecar in the
	// data grid's pod) has found on that claim's volume, or "".
	Claim, VolumeID string
	// Images are the container images in the data grid's pod.
	Images model.UnitImages
	// Disk is the state of the unit's volume. It is nil if the facts say nothing about the volume.
	Disk *model.UnitDisk
	// NoVolume is why the cluster provides no volume, or "". ClaimIsSlow means that the cluster may still bind the
	// claim.
	NoVolume    string
	ClaimIsSlow bool
	// Modules says whether the data grid has loaded its WebAssembly modules. The zero value leaves the recorded value
	// as it is. GridPodReplaced means that the data grid's pod was just deleted, so that the next pod tries to load the
	// modules again.
	Modules         model.UnitModules
	GridPodReplaced bool
	// Stable means that the unit runs, and that only a change of its pods or its Kubernetes Deployments can alter the
	// verdict.
	Stable bool
}

// Decide turns the facts of a unit into its phase.
func Decide(f Facts) Verdict {
	modules, aboutProcess := f.moduleVerdict()
	v := Verdict{Modules: modules, GridPodReplaced: f.Needs(ReplaceGrid), Generation: f.Pods.Generation}
	v.Phase, v.Trouble = f.phase(modules, aboutProcess)
	if f.Report == nil && f.Record.Volume != nil {
		v.Disk = new(f.disk())
		if v.Phase != model.UnitRunning { // a restart ends a hang only when the next process serves
			v.Disk.GridHangs = f.Record.Disk.GridHangs
		}
	}
	v.MessageRepeatsCondition = f.Report != nil && strings.EqualFold(v.Message, f.Report.Condition)
	for _, obstacle := range []*kube.Error{f.VolumeObstacle, f.GridObstacle} {
		if obstacle != nil && errors.Is(obstacle, kube.ErrNoVolume) {
			v.NoVolume, v.ClaimIsSlow = obstacle.Message, obstacle == f.VolumeObstacle
		}
	}
	if p := &f.Pods; !f.handedOver() && f.VolumeObstacle == nil && (f.GridObstacle == nil || f.gridUnchecked()) {
		v.Process, v.Claim, v.ShardType, v.OldPods = f.Process(), p.Grid.Claim, p.ShardType, p.OldPods
		v.VolumeID, v.Images = f.VolumeID, p.Images
		v.Differs = p.NeedsChange || f.ClaimDiffers && f.isWanted()
		v.Stuck = v.Phase == model.UnitDeploying && p.Message != "" && (p.GridNotStarted || !p.PartsMissing && !(p.Protected && p.Ready && f.current()))
	}
	return v
}

// phase implements the table of phases in crm/dispatch/DESIGN.md: the first case that matches decides. aboutProcess
// means that modules describes the data grid's current process, not an earlier one.
func (f *Facts) phase(modules model.UnitModules, aboutProcess bool) (model.UnitPhase, kube.Trouble) {
	const down, deploying, running = model.UnitDown, model.UnitDeploying, model.UnitRunning
	p := &f.Pods
	switch {
	case f.handedOver():
		return deploying, troubleOf(model.ReasonHandedOver)
	case f.gridFails():
		return down, f.volumeTrouble(f.GridObstacle)
	case modules.State == model.ModulesFailed:
		failed := kube.Trouble{Reason: model.ReasonModuleFailed, Message: modules.Message, NoTruncate: true}
		// When the modules have failed to load, the data grid is restarted to try again. The unit stays down until the
		// new process has loaded them. Otherwise every retry would end the alarm.
		if _, now := f.phase(model.UnitModules{}, false); !aboutProcess && now.Message != "" {
			failed.Message = now.Message + "; before that, " + failed.Message
		}
		return down, failed
	case isFinal(f.VolumeObstacle):
		return down, f.volumeTrouble(f.VolumeObstacle)
	case f.podsFail() && !isPassing(f.GridObstacle):
		return down, p.Trouble
	case f.reported() == down:
		return down, kube.Trouble{Message: f.Report.Message}
	case aboutProcess && modules.State == model.ModulesCompiling:
		return deploying, kube.Trouble{Reason: model.ReasonLoadingModules, Message: strings.Trim(modules.Message+"; "+p.Grid.OutOfMemory, "; ")}
	case isPassing(f.GridObstacle):
		return deploying, kube.Trouble{Reason: model.ReasonAwaitingDataGrid, Message: f.GridObstacle.Message}
	case isPassing(f.VolumeObstacle):
		return deploying, kube.Trouble{Reason: model.ReasonAwaitingVolume, Message: f.VolumeObstacle.Message}
	case f.awaitsAccess():
		return deploying, troubleOf(model.ReasonAwaitingAccess)
	case f.Report != nil && f.reported() != running:
		return f.reported(), kube.Trouble{Message: f.Report.Message}
	case f.Report != nil, f.servesOn(), p.Protected && p.Ready && f.current() && !p.GridNotStarted && !p.PartsMissing:
		return running, f.runningNote(modules, aboutProcess)
	case p.GridNotStarted && p.Message == "":
		return deploying, troubleOf(model.ReasonAwaitingFunctions)
	case p.PartsMissing && !p.GridNotStarted:
		return deploying, kube.Trouble{Reason: model.ReasonRecreating, Message: "parts of it were missing and are being recreated"}
	case !p.Protected && p.Message == "":
		return deploying, kube.Trouble{Reason: model.ReasonProtecting, Message: "its data grid is being protected from restarts"}
	}
	return deploying, p.Trouble
}

// runningNote returns the warning or the message, if any, for a unit that runs.
func (f *Facts) runningNote(modules model.UnitModules, aboutProcess bool) kube.Trouble {
	switch {
	case f.Pods.Grid.OutOfMemory != "":
		return kube.Trouble{Reason: model.ReasonOutOfMemory, Message: f.Pods.Grid.OutOfMemory}
	case f.lacksCPULimit():
		return kube.Trouble{Reason: model.ReasonCallsOverlap, Message: "its cluster has not allowed odgm.cpu_limit, so two calls to one object can lose an update"}
	case aboutProcess && modules.State == model.ModulesUnverified:
		if f.NoAccess && f.Wanted.ODGM.HasLimits() {
			modules.Message += "; odgm.cpu_limit and odgm.memory_limit need that access too"
		}
		return kube.Trouble{Reason: model.ReasonNotVerified, Message: modules.Message}
	case f.gridUnchecked():
		return kube.Trouble{Reason: model.ReasonNotVerified, Message: "its data grid is not verified: " + f.GridObstacle.Message}
	case f.Report != nil:
		return kube.Trouble{Message: f.Report.Message}
	case f.servesOn():
		return kube.Trouble{Reason: f.Record.Reason, Message: f.Record.Message}
	}
	return kube.Trouble{}
}

// lacksCPULimit reports whether a data grid with modules may use more processors than its unit asks for.
func (f *Facts) lacksCPULimit() bool {
	settings := f.Wanted.ODGM
	if !f.ExpectsModules || settings == nil || settings.CPULimit == nil {
		return false
	}
	if f.Report != nil {
		return f.NoAccess && settings.CPULimitIsDefault
	}
	return f.Pods.Grid.MayExceedCPU(*settings.CPULimit)
}

func troubleOf(reason string) kube.Trouble {
	return kube.Trouble{Reason: reason, Message: model.UnitMessage(reason)}
}

// volumeTrouble converts a permanent error of the volume or the data grid into a reason and a message.
func (f *Facts) volumeTrouble(obstacle *kube.Error) kube.Trouble {
	t := kube.Trouble{Reason: model.ReasonVolumeUnusable, Message: obstacle.Message}
	switch {
	case errors.Is(obstacle, kube.ErrNoVolume):
		t.Reason = model.ReasonNoVolume
	case errors.Is(obstacle, kube.ErrGridUnreachable):
		t.Reason = model.ReasonNotVerified
	case errors.Is(obstacle, kube.ErrShardDamaged):
		t.Reason, t.NoTruncate = model.ReasonShardDamaged, true
		t.Message += ". A restart does not help. A restore keeps the damaged claim, which holds the writes since the backup: " + f.Record.RestoreCommand()
	}
	return t
}
