package unitphase

import (
	"errors"
	"strings"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

// Verdict is the phase of a unit, with what else its record keeps.
type Verdict struct {
	// Phase is empty if the CRM's word is inconclusive.
	Phase model.UnitPhase
	kube.Trouble
	// Echo means that the message only repeats the CRM's condition.
	Echo bool
	// Stuck: a pod can't start without help. OldPods: a stopping pod of other content may still answer.
	// Differs: somebody has changed the unit or its claim.
	Stuck, OldPods, Differs bool
	// Process identifies the process of the data grid, if it has passed its checks. ShardType is that of
	// the unit's ClassRuntime.
	Process, ShardType string
	// Generation is that of the ClassRuntime, or 0.
	Generation int64
	// Claim is the claim of that process, or "". VolumeID is the id that its guard has found there, or "".
	Claim, VolumeID string
	// Images are those in the pod of that process.
	Images model.UnitImages
	// Disk is nil if the facts say nothing about the volume.
	Disk *model.UnitDisk
	// NoVolume is why the cluster provides no volume, or "". ClaimIsSlow means that it may still bind the claim.
	NoVolume    string
	ClaimIsSlow bool
	// Modules is the verdict on the modules. The zero value leaves the recorded one as it is. Replaced means
	// that the data grid's pod was just deleted, so that the next one loads them.
	Modules  model.UnitModules
	Replaced bool
	// AtRest means that the unit runs, and that only a change of its pods or Deployments can alter the verdict.
	AtRest bool
}

// Decide turns the facts of a unit into its phase.
func Decide(f Facts) Verdict {
	modules, aboutProcess := f.moduleVerdict()
	v := Verdict{Modules: modules, Replaced: f.Needs(ReplaceGrid), Generation: f.Pods.Generation}
	v.Phase, v.Trouble = f.phase(modules, aboutProcess)
	if f.Report == nil && f.Record.Volume != nil {
		v.Disk = new(f.disk())
		if v.Phase != model.UnitRunning { // a restart ends a hang only when the next process serves
			v.Disk.GridHangs = f.Record.Disk.GridHangs
		}
	}
	v.Echo = f.Report != nil && strings.EqualFold(v.Message, f.Report.Condition)
	for _, obstacle := range []*kube.Error{f.VolumeObstacle, f.GridObstacle} {
		if obstacle != nil && errors.Is(obstacle, kube.ErrNoVolume) {
			v.NoVolume, v.ClaimIsSlow = obstacle.Message, obstacle == f.VolumeObstacle
		}
	}
	if p := &f.Pods; !f.handedOver() && f.VolumeObstacle == nil && (f.GridObstacle == nil || f.gridUnchecked()) {
		v.Process, v.Claim, v.ShardType, v.OldPods = f.Process(), p.Grid.Claim, p.ShardType, p.OldPods
		v.VolumeID, v.Images = f.VolumeID, p.Images
		v.Differs = p.Differs || f.ClaimDiffers && f.isWanted()
		v.Stuck = v.Phase == model.UnitDeploying && p.Message != "" && (p.Held || !p.Missing && !(p.Protected && p.Ready && f.current()))
	}
	return v
}

// phase is the table of crm/dispatch/DESIGN.md: the first case that holds decides. aboutProcess means that
// the verdict on the modules is about the process that runs now.
func (f *Facts) phase(modules model.UnitModules, aboutProcess bool) (model.UnitPhase, kube.Trouble) {
	const down, deploying, running = model.UnitDown, model.UnitDeploying, model.UnitRunning
	p := &f.Pods
	switch {
	case f.handedOver():
		return deploying, troubleOf(model.ReasonHandedOver)
	case f.gridFails():
		return down, f.volumeTrouble(f.GridObstacle)
	case modules.State == model.ModulesFailed:
		failed := kube.Trouble{Reason: model.ReasonModuleFailed, Message: modules.Message, Whole: true}
		// The unit stays down until its next process has a verdict, or its alarm would end with every retry.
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
	case f.Report != nil, f.servesOn(), p.Protected && p.Ready && f.current() && !p.Held && !p.Missing:
		return running, f.reservation(modules, aboutProcess)
	case p.Held && p.Message == "":
		return deploying, troubleOf(model.ReasonAwaitingFunctions)
	case p.Missing && !p.Held:
		return deploying, kube.Trouble{Reason: model.ReasonRecreating, Message: "parts of it were missing and are being recreated"}
	case !p.Protected && p.Message == "":
		return deploying, kube.Trouble{Reason: model.ReasonProtecting, Message: "its data grid is being protected from restarts"}
	}
	return deploying, p.Trouble
}

// reservation returns what there is to say about a unit that runs.
func (f *Facts) reservation(modules model.UnitModules, aboutProcess bool) kube.Trouble {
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
	return f.Pods.Grid.MayExceed(*settings.CPULimit)
}

func troubleOf(reason string) kube.Trouble {
	return kube.Trouble{Reason: reason, Message: model.UnitMessage(reason)}
}

// volumeTrouble describes an obstacle that does not pass by itself.
func (f *Facts) volumeTrouble(obstacle *kube.Error) kube.Trouble {
	t := kube.Trouble{Reason: model.ReasonVolumeUnusable, Message: obstacle.Message}
	switch {
	case errors.Is(obstacle, kube.ErrNoVolume):
		t.Reason = model.ReasonNoVolume
	case errors.Is(obstacle, kube.ErrUnchecked):
		t.Reason = model.ReasonNotVerified
	case errors.Is(obstacle, kube.ErrDamaged):
		t.Reason, t.Whole = model.ReasonShardDamaged, true
		t.Message += ". A restart does not help. A restore keeps the damaged claim, which holds the writes since the backup: " + f.Record.RestoreCommand()
	}
	return t
}
