package status

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// objectEvents returns events about the objects in data grids, for example when a change waits because it would lose
// objects, or when a data grid that may hold objects is being deleted.
func (in Input) objectEvents(observed model.DeploymentObserved) []model.Event {
	var events []model.Event
	if now := progressOf(observed.Conditions); now.Reason == model.ReasonObjectsAtStake {
		if before := progressOf(in.Deployment.Conditions); before.Reason != now.Reason || before.Message != now.Message {
			events = append(events, in.event(model.EventWarning, model.ReasonObjectsAtStake, "%s", now.Message))
		}
	}
	next := model.Deployment{DeploymentObserved: observed}
	if c := next.Persistent(); c.Status == model.ConditionFalse && in.Deployment.Persistent().Status != c.Status && !in.Desired.Plan.StartedInMemory {
		events = append(events, in.event(model.EventWarning, model.ReasonNoVolume, "%s", c.Message))
	}
	for _, unit := range in.Records {
		if old, exists := storage.FindUnit(in.Units, storage.RefOf(unit)); exists && unit.Phase == model.UnitDeleting && plan.HoldsObjects(*in.Desired.PlanIn(old.Cluster), old, in.Capabilities(old.Cluster)) {
			events = append(events, in.gridEnds(unit))
		}
		old, exists := storage.FindUnit(in.Stored, storage.RefOf(unit))
		if unit.Phase == model.UnitRunning && unit.Reason == model.ReasonOutOfMemory && (old.Reason != unit.Reason || old.GridPod != unit.GridPod) {
			events = append(events, in.unitEvent(unit, model.ReasonOutOfMemory, "unit %s runs again: %s", unit.ID, unit.Message))
		}
		switch {
		case !exists, unit.Reason == model.ReasonHandedOver:
		case in.emptyStart(unit, old) != "":
			events = append(events, in.unitEvent(unit, model.ReasonStartedEmpty, "%s", in.emptyStart(unit, old)))
		case old.GridPod != "" && unit.GridPod != old.GridPod && unit.Volume != nil:
			e := in.unitEvent(unit, "DataGridResumed", "the data grid of unit %s has restarted on claim %s", unit.ID, unit.LiveClaim())
			e.Type = model.EventNormal
			events = append(events, e)
		case old.Phase != model.UnitDeleting && unit.Phase == model.UnitDeleting && unit.Reason == model.ReasonObjectsCarried:
			e := in.unitEvent(unit, "ObjectsCarried", "unit %s ends: its objects are in %s", unit.ID, model.NameList(in.Desired.Selected()))
			e.Type = model.EventNormal
			events = append(events, e)
		case old.GridPod != "" && unit.GridPod != old.GridPod:
			events = append(events, in.unitEvent(unit, "DataGridRestarted",
				"the data grid of unit %s began anew: it has what other clusters held copies of, and lost the rest", unit.ID))
		case old.Phase == model.UnitRunning && unit.Phase == model.UnitDeploying && unit.Runs == "" && in.Capabilities(unit.Cluster).HasKubernetesAccess():
			e := in.unitEvent(unit, "UnitIncomplete", "%s", cmp.Or(unit.Message, "some of its pods are not ready"))
			if unit.Volume != nil { // each restart and each restore has such a gap; if it lasts, the unit gets a Trouble
				e.Type = model.EventNormal
			}
			events = append(events, e)
		}
	}
	return events
}

// emptyStart says why the data grid of a unit has just started without its objects, or returns "".
func (in Input) emptyStart(unit, old model.UnitStatus) string {
	isReplaced := (unit.GridPod != old.GridPod || old.Phase != model.UnitRunning) && in.isFirstAfterReplacement(unit)
	if !isReplaced && unit.VolumeID == old.VolumeID {
		return ""
	}
	switch former := in.formerVolumeID(unit, old); {
	case former == "" || unit.VolumeID == "":
		if isReplaced {
			return "the site was replaced, so the data grid has started empty, unless its claim has survived"
		}
	case former != unit.VolumeID && isReplaced:
		return "the site was replaced, so the data grid has started on an empty volume"
	case former != unit.VolumeID:
		return "the claim has lost its files, so the data grid has started on an empty volume, or on a former one that is back"
	}
	return ""
}

// formerVolumeID returns the volume id that was last recorded for the unit's PersistentVolumeClaim, in the record of
// this unit or else of the unit that it replaces. It returns "" after a restore of the objects, because a restore
// switches to another claim.
func (in Input) formerVolumeID(unit, old model.UnitStatus) string {
	for _, u := range append([]model.UnitStatus{old}, plan.UnitsIn(in.Stored, unit.Cluster)...) {
		if u.VolumeID != "" && u.Volume != nil && unit.Volume != nil && u.LiveClaim() == unit.LiveClaim() {
			return u.VolumeID
		}
	}
	return ""
}

// isFirstAfterReplacement reports whether the unit runs for the first time since its site was replaced (joined again
// with --replace), and the deployment had served from a volume in that cluster before.
func (in Input) isFirstAfterReplacement(unit model.UnitStatus) bool {
	there := plan.UnitsIn(in.Stored, unit.Cluster)
	return slices.ContainsFunc(there, model.UnitStatus.UsesClaim) &&
		!slices.ContainsFunc(there, func(old model.UnitStatus) bool { return old.SiteReplaced >= unit.SiteReplaced })
}

// gridEnds returns the event that says what happens to the objects of a deleted unit.
func (in Input) gridEnds(unit model.UnitStatus) model.Event {
	switch {
	case in.Desired.PlanIn(unit.Cluster).TakesOverVolume(&unit):
		e := in.unitEvent(unit, "ObjectsCarried", "unit %s ends: its successor goes on with claim %s", unit.ID, unit.LiveClaim())
		e.Type = model.EventNormal
		return e
	case unit.Volume != nil:
		return in.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s); objects stay behind on claim %s", unit.ID, unit.Message, unit.LiveClaim())
	}
	return in.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s), with the objects of %s that only it holds", unit.ID, unit.Message, in.Desired.Plan.Class)
}

// unitEvent returns a warning about one unit.
func (in Input) unitEvent(unit model.UnitStatus, reason, format string, args ...any) model.Event {
	e := in.event(model.EventWarning, reason, format, args...)
	e.Cluster, e.Unit = unit.Cluster, unit.ID
	return e
}

func progressOf(conditions []model.Condition) model.Condition {
	at := slices.IndexFunc(conditions, func(c model.Condition) bool { return c.Type == model.ConditionProgressing })
	if at < 0 {
		return model.Condition{}
	}
	return conditions[at]
}
