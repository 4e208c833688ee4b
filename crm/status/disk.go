package status

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var fullReasons = map[model.Fullness]string{model.FullNow: model.ReasonVolumeFull, model.FullEarlier: model.ReasonVolumeWasFull}

// volumeHasRoom returns the condition VolumeHasRoom with the status False if some volume is or was full. Otherwise the
// deployment does not have this condition.
func (o observer) volumeHasRoom() []model.Condition {
	var full []model.UnitStatus
	for i := range o.Records {
		if o.Records[i].Fullness() != "" {
			full = append(full, o.Records[i])
		}
	}
	if len(full) == 0 {
		return nil
	}
	worst := full[max(0, slices.IndexFunc(full, func(u model.UnitStatus) bool { return u.Disk.Full == model.FullEarlier }))]
	others := ""
	if len(full) > 1 {
		others = "volumes have run out of room in " + model.NameList(plan.ClustersOf(full)) + "; "
	}
	return []model.Condition{verdict(model.ConditionVolumeHasRoom, model.ConditionFalse, fullReasons[worst.Disk.Full],
		"%sin %s, %s", others, worst.Cluster, worst.FullnessText())}
}

// diskEvents returns events about volumes that fill up, and about data grids that had to start without their guard (the
// sidecar that protects the writes on the volume).
func (in Input) diskEvents() (events []model.Event) {
	for _, unit := range in.Records {
		switch old, _ := storage.FindUnit(in.Stored, storage.RefOf(unit)); {
		case unit.Disk == old.Disk, unit.Phase == model.UnitDeleting:
		case unit.Disk.Full != old.Disk.Full && unit.Disk.Full != "":
			events = append(events, in.unitEvent(unit, fullReasons[unit.Disk.Full], "%s", unit.FullnessText()))
		case unit.Disk.Full == "" && old.Disk.Full == model.FullEarlier:
			events = append(events, in.unitEvent(unit, "RestartedAfterFullVolume",
				"the data grid has ended, and may lack the writes since its volume was full; import your export, or a backup from oprc-pm objects backups %s --cluster %s",
				unit.DeploymentKey, unit.Cluster))
		case unit.Disk.Full == "" && old.Disk.Full == model.FullNow:
			events = append(events, in.recovery(&unit, "VolumeHasRoom", "the volume has room again", func(u *model.UnitStatus) string { return string(u.Fullness()) }))
		case unit.Disk.Reason == model.ReasonGuardDropped:
			events = append(events, in.unitEvent(unit, model.ReasonGuardDropped,
				"the data grid runs without its guard, so a power cut loses the writes of up to 35 s: %s", unit.Disk.Message))
		}
	}
	return events
}
