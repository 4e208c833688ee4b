package dispatch

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// objectEvents returns events about the objects in data grids: a change is waiting because of them,
// or a data grid that may hold some is being deleted.
func (q question) objectEvents(d decision) []model.Event {
	var events []model.Event
	if now := progressOf(d.observed.Conditions); now.Reason == ReasonObjectsAtStake {
		if before := progressOf(q.s.deployment.Conditions); before.Reason != now.Reason || before.Message != now.Message {
			events = append(events, q.event(model.EventWarning, ReasonObjectsAtStake, "%s", now.Message))
		}
	}
	next := model.Deployment{DeploymentObserved: d.observed}
	if c := next.Persistent(); c.Status == model.ConditionFalse && q.s.deployment.Persistent().Status != c.Status && q.w.plan.NoVolume != plan.StartedInMemory {
		events = append(events, q.event(model.EventWarning, model.ReasonNoVolume, "%s", c.Message))
	}
	for _, unit := range d.units {
		if old, exists := findUnit(q.units, refOf(unit)); exists && unit.Phase == model.UnitDeleting && plan.HoldsObjects(q.w.plan, old, q.manners(old.Cluster)) {
			events = append(events, q.gridEnds(unit))
		}
		switch old, exists := findUnit(q.s.units, refOf(unit)); {
		case !exists, unit.Message == crm.HandedOver:
		case old.GridPod != "" && unit.GridPod != old.GridPod && unit.Volume != nil:
			e := q.unitEvent(unit, "DataGridResumed", "the data grid of unit %s has restarted with the objects on claim %s", unit.ID, unit.Volume.Claim)
			e.Type = model.EventNormal
			events = append(events, e)
		case old.Phase != model.UnitDeleting && unit.Phase == model.UnitDeleting && unit.Message == carriedText:
			e := q.unitEvent(unit, "ObjectsCarried", "unit %s ends: its objects are in %s", unit.ID, model.NameList(q.w.selected()))
			e.Type = model.EventNormal
			events = append(events, e)
		case old.GridPod != "" && unit.GridPod != old.GridPod:
			events = append(events, q.unitEvent(unit, "DataGridRestarted",
				"the data grid of unit %s began anew: it has what other clusters held copies of, and lost the rest", unit.ID))
		case old.Phase == model.UnitRunning && unit.Phase == model.UnitDeploying && unit.Runs == "" && q.manners(unit.Cluster).Seen():
			events = append(events, q.unitEvent(unit, "UnitIncomplete", "%s", cmp.Or(unit.Message, "some of its pods are not ready")))
		}
	}
	return events
}

// gridEnds returns the event that says what happens to the objects of a deleted unit.
func (q question) gridEnds(unit model.UnitStatus) model.Event {
	switch {
	case q.w.plan.TakesOver(&unit):
		e := q.unitEvent(unit, "ObjectsCarried", "unit %s ends: its successor has the objects on claim %s", unit.ID, unit.Volume.Claim)
		e.Type = model.EventNormal
		return e
	case unit.Volume != nil:
		return q.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s); objects stay behind on claim %s", unit.ID, unit.Message, unit.Volume.Claim)
	}
	return q.unitEvent(unit, "DataGridEnds", "the data grid of unit %s ends (%s), with the objects of %s that only it holds", unit.ID, unit.Message, q.w.plan.Class)
}

// unitEvent returns a warning about one unit.
func (q question) unitEvent(unit model.UnitStatus, reason, format string, args ...any) model.Event {
	e := q.event(model.EventWarning, reason, format, args...)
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
