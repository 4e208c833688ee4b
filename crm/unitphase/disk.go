package unitphase

import "github.com/oprc/oprc-pm/model"

// disk returns what to record about the unit's volume. When the data grid has a new process, the facts about the old
// process are cleared. A full volume concerns only the process that saw it. The new process may also find another disk,
// which lacks the files of objects that were published to the site.
func (f *Facts) disk() model.UnitDisk {
	grid, recorded := &f.Pods.Grid, f.Record.Disk
	if grid.Process() != f.Record.GridPod {
		recorded.Full, recorded.Backup, recorded.Published, recorded.GridHangs = "", "", "", false
	}
	switch {
	case grid.Process() == "":
		return recorded
	case f.Guard != nil:
		reported := *f.Guard
		if reported.Full != "" {
			reported.Backup = recorded.Backup
		}
		// The guard (a sidecar in the data grid's pod) cannot tell a data grid that hangs from one that is starting,
		// because a data grid with one thread answers nothing while it compiles modules. So a hang counts only after
		// the process has been seen running.
		hasStarted := f.Record.Phase == model.UnitRunning && grid.Process() == f.Record.GridPod
		reported.GridHangs = reported.GridHangs && hasStarted
		return reported
	case grid.Guard.DropReason != "":
		return model.UnitDisk{Reason: model.ReasonGuardDropped, Message: grid.Guard.DropReason}
	case !grid.Guard.Exists:
		return model.UnitDisk{}
	case recorded.Sync == model.SyncAlways && grid.Process() == f.Record.GridPod:
		return recorded // the marks work without the guard
	}
	return model.UnitDisk{Reason: model.ReasonGuardSilent, Full: recorded.Full, Backup: recorded.Backup, Published: recorded.Published, GridHangs: recorded.GridHangs}
}
