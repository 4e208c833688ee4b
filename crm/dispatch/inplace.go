package dispatch

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// newRecord is the record of a unit that is to be made.
func (s step) newRecord(unit model.DeploymentUnit, now time.Time) model.UnitStatus {
	record := model.UnitStatus{
		ID: unit.ID, DeploymentKey: unit.DeploymentKey, Cluster: unit.TargetCluster,
		Generation: unit.Generation, Revision: s.revision, Phase: model.UnitPending, LastTransitionTime: now,
	}
	return s.describe(record, unit)
}

// describe notes in a record what the unit's content means for later changes: what it is,
// what its data grid is made with, and whether that holds objects. Only the platform's
// units are changed in place, so others are left as they are.
func (s step) describe(record model.UnitStatus, unit model.DeploymentUnit) model.UnitStatus {
	record.StandsFor = unit.Content()
	if record.StandsFor == record.ID {
		record.StandsFor = "" // as in the records of earlier releases
	}
	if s.treats(record.Cluster).Platform {
		record.Grid, record.Stateful, record.Copies = plan.GridOf(unit), record.Stateful || s.plan.Stateful, plan.Copies(&unit)
		record.Volume = unit.Volume
	}
	return record
}

// settle moves the record of a wanted unit: towards the content that is wanted, when the
// rollout has come to its cluster. The unit keeps its id and its data grid.
func (s step) settle(record model.UnitStatus, unit model.DeploymentUnit, now time.Time) model.UnitStatus {
	switch {
	case record.Content() == unit.Content():
		if s.treats(record.Cluster).Platform && (record.Grid == "" || s.plan.Stateful && !record.Stateful) {
			return s.describe(record, unit) // recorded by an earlier release, or when the class had no state
		}
		return record
	case !s.start[record.Cluster]:
		return record
	}
	before := record.Content()
	record = s.describe(record, unit)
	record.Generation, record.Revision = unit.Generation, s.revision
	if record.CRMID == "" {
		return record // its cluster does not have it: it is deployed as it is wanted
	}
	// Also where a change is under way already: the earlier one may have arrived.
	record.Runs = before
	record.Phase = model.UnitRunning
	return enter(record, model.UnitDeploying, fmt.Sprintf("the change to revision %d waits for the cluster", s.revision), now)
}

// takeBack moves the record of a unit that is not to become what was given up, and whose cluster
// has not taken that change: it goes on with what it ran before.
func takeBack(record model.UnitStatus, now time.Time) model.UnitStatus {
	before := unknownContent // the change may still arrive
	if isRefused(record) {
		before = record.Runs
	}
	record.StandsFor, record.Runs = before, ""
	if before == record.ID {
		record.StandsFor = ""
	}
	record.Phase = model.UnitRunning
	return enter(record, model.UnitDeploying, "its change was given up", now)
}

// atStake tells that a unit which is not wanted stays for the objects it holds.
func atStake(stakes []plan.Stake, record model.UnitStatus) bool {
	for _, stake := range stakes {
		if stake.Cluster == record.Cluster && stake.Unit == record.ID {
			return true
		}
	}
	return false
}

// holdsObjects tells that the end of a unit which ran loses objects, and that nobody allowed it.
func (s step) holdsObjects(record model.UnitStatus) bool {
	of := s.treats(record.Cluster)
	return (record.Phase == model.UnitRunning || record.Served) && of.Platform &&
		plan.HoldsObjects(s.plan, record, of) && !s.plan.Allows(record)
}
