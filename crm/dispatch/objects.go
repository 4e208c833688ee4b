package dispatch

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// objectEvents returns events about the objects in data grids: a change is waiting because of them,
// or a data grid that may hold some is being deleted.
func (in input) objectEvents(d decision) []model.Event {
	var events []model.Event
	if now := progressOf(d.observed.Conditions); now.Reason == ReasonObjectsAtStake {
		if before := progressOf(in.stored.deployment.Conditions); before.Reason != now.Reason || before.Message != now.Message {
			events = append(events, in.event(model.EventWarning, ReasonObjectsAtStake, "%s", now.Message))
		}
	}
	next := model.Deployment{DeploymentObserved: d.observed}
	if c := next.Persistent(); c.Status == model.ConditionFalse && in.stored.deployment.Persistent().Status != c.Status && !in.desired.plan.StartedInMemory {
		events = append(events, in.event(model.EventWarning, model.ReasonNoVolume, "%s", c.Message))
	}
	for _, unit := range d.units {
		if old, exists := findUnit(in.units, refOf(unit)); exists && unit.Phase == model.UnitDeleting && plan.HoldsObjects(*in.desired.planIn(old.Cluster), old, in.capabilities(old.Cluster)) {
			events = append(events, in.gridEnds(unit))
		}
		switch old, exists := findUnit(in.stored.units, refOf(unit)); {
		case !exists, unit.Reason == model.ReasonHandedOver:
		case old.GridPod != "" && unit.GridPod != old.GridPod && unit.Volume != nil:
			e := in.unitEvent(unit, "DataGridResumed", "the data grid of unit %s has restarted with the objects on claim %s", unit.ID, unit.Volume.Claim)
			e.Type = model.EventNormal
			events = append(events, e)
		case old.Phase != model.UnitDeleting && unit.Phase == model.UnitDeleting && unit.Reason == model.ReasonObjectsCarried:
			e := in.unitEvent(unit, "ObjectsCarried", "unit %s ends: its objects are in %s", unit.ID, model.NameList(in.desired.selected()))
			e.Type = model.EventNormal
			events = append(events, e)
		case old.GridPod != "" && unit.GridPod != old.GridPod:
			events = append(events, in.unitEvent(unit, "DataGridRestarted",
				"the data grid of unit %s began anew: it has what other clusters held copies of, and lost the rest", unit.ID))
		case old.Phase == model.UnitRunning && unit.Phase == model.UnitDeploying && unit.Runs == "" && in.capabilities(unit.Cluster).Seen():
			events = append(events, in.unitEvent(unit, "UnitIncomplete", "%s", cmp.Or(unit.Message, "some of its pods are not ready")))
		}
	}
	return events
}

// gridEnds returns the event that says what happens to the objects of a deleted unit.
func (in input) gridEnds(unit model.UnitStatus) model.Event {
	switch {
	case in.desired.planIn(unit.Cluster).TakesOver(&unit):
		e := in.unitEvent(unit, "ObjectsCarried", "unit %s ends: its successor has the objects on claim %s", unit.ID, unit.Volume.Claim)
		e.Type = model.EventNormal
		return e
	case unit.Volume != nil:
		return in.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s); objects stay behind on claim %s", unit.ID, unit.Message, unit.Volume.Claim)
	}
	return in.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s), with the objects of %s that only it holds", unit.ID, unit.Message, in.desired.plan.Class)
}

// unitEvent returns a warning about one unit.
func (in input) unitEvent(unit model.UnitStatus, reason, format string, args ...any) model.Event {
	e := in.event(model.EventWarning, reason, format, args...)
	e.Cluster, e.Unit = unit.Cluster, unit.ID
	return e
}

func progressOf(conditions []model.Condition) model.Condition {
	at := slices.IndexFunc(conditions, func(c model.Condition) bool { return c.Type == ConditionProgressing })
	if at < 0 {
		return model.Condition{}
	}
	return conditions[at]
}
