package decision

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// newRecord returns the record for a unit that is to be created.
func (s desiredStep) newRecord(unit model.DeploymentUnit, now time.Time) model.UnitStatus {
	record := model.UnitStatus{
		ID: unit.ID, DeploymentKey: unit.DeploymentKey, Cluster: unit.TargetCluster,
		Generation: unit.Generation, Revision: s.revisionIn(unit.TargetCluster), Phase: model.UnitPending, LastTransitionTime: now,
	}
	return s.describe(record, unit)
}

// revisionIn returns the number of the revision that a cluster should run.
func (s desiredStep) revisionIn(cluster string) uint64 {
	if earlier := s.Earlier[cluster]; earlier != nil {
		return earlier.Revision
	}
	return s.revision
}

// describe adds to a record the facts that later changes depend on: what the unit runs, the settings of its data grid,
// and whether the data grid holds objects. The facts about the data grid are recorded only if the cluster runs the OaaS
// platform's own CRM.
func (s desiredStep) describe(record model.UnitStatus, unit model.DeploymentUnit) model.UnitStatus {
	record.StandsFor = unit.Content()
	if record.StandsFor == record.ID {
		record.StandsFor = "" // as in the records of earlier releases
	}
	if s.capabilitiesOf(record.Cluster).Platform {
		record.Grid, record.Stateful, record.Copies = plan.GridDigestOf(unit), record.Stateful || s.PlanIn(record.Cluster).Stateful, plan.ReplicatesObjects(&unit)
		record.Volume = unit.Volume
	}
	return record
}

// settle updates the record of a desired unit so that the unit is changed in place, once the rollout has reached its
// cluster. The unit keeps its id and its data grid.
func (s desiredStep) settle(record model.UnitStatus, unit model.DeploymentUnit, now time.Time) model.UnitStatus {
	switch {
	case record.Content() == unit.Content():
		if s.capabilitiesOf(record.Cluster).Platform && (record.Grid == "" || s.PlanIn(record.Cluster).Stateful && !record.Stateful) {
			return s.describe(record, unit) // recorded by an earlier release, or when the class had no state
		}
		return record
	case !s.start[record.Cluster]:
		return record
	}
	before := record.Content()
	record = s.describe(record, unit)
	record.Generation, record.Revision = unit.Generation, s.revisionIn(record.Cluster)
	if record.CRMID == "" {
		return record // the cluster does not have the unit yet, so it is deployed with the desired content
	}
	// Runs gets the content that the record asked for until now. This holds even if the change to that content is still
	// pending, because it may already have reached the cluster.
	record.Runs = before
	record.Phase = model.UnitRunning
	return enter(record, model.UnitDeploying, fmt.Sprintf("the change to revision %d waits for the cluster", record.Revision), now)
}

// takeBack reverts the record of a unit whose change was abandoned before the cluster accepted it. The unit keeps
// running its previous version.
func takeBack(record model.UnitStatus, now time.Time) model.UnitStatus {
	before := unknownContent                            // the change may still arrive
	if plan.IsRefused(record) && record.Volume == nil { // a refused claim does not stop the rest of a change
		before = record.Runs
	}
	record.StandsFor, record.Runs = before, ""
	if before == record.ID {
		record.StandsFor = ""
	}
	record.Phase = model.UnitRunning
	return enter(record, model.UnitDeploying, "its change was given up", now)
}

// atStake reports whether an unwanted unit must stay because it holds objects.
func atStake(stakes []plan.UnitAtStake, record model.UnitStatus) bool {
	for _, stake := range stakes {
		if stake.Cluster == record.Cluster && stake.Unit == record.ID {
			return true
		}
	}
	return false
}

// holdsObjects reports whether deleting a unit that has run would lose objects without the user's permission. A unit
// that waits for access to its cluster's Kubernetes counts as having run, because its data grid may have started just
// before access was lost.
func (s desiredStep) holdsObjects(record model.UnitStatus) bool {
	of := s.capabilitiesOf(record.Cluster)
	return (record.Phase == model.UnitRunning || record.Served || record.Reason == model.ReasonAwaitingAccess) && of.Platform &&
		plan.HoldsObjects(s.Plan, record, of) && !s.Plan.AllowsLossOf(record)
}
