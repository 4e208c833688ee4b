package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// When a deployment moves, the old unit keeps running until the data grids of its successors in other clusters have all
// its objects. The data grids copy the objects on their own.

// markLeaving sets ReasonAwaitingCopies on each running unit that is kept only until its objects have been copied, and
// clears that reason on all other units.
func markLeaving(leaving []plan.UnitAtStake, units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		switch stays := slices.Contains(leaving, plan.UnitAtStake{Cluster: u.Cluster, Unit: u.ID}); {
		case stays && u.Phase == model.UnitRunning && u.Message == "":
			*u = sayReason(*u, model.ReasonAwaitingCopies)
		case !stays && u.Reason == model.ReasonAwaitingCopies:
			*u = withMessage(*u, "", "")
		}
	}
}

// LeavingUnits returns the units that wait for their objects to be copied to other clusters, or are being deleted
// because the copy is complete. successors are the receiving units that are running and reachable. late means that some
// other receiving unit is not running or not reachable yet.
func (in Input) LeavingUnits(units []model.UnitStatus) (leaving map[storage.UnitRef]bool, successors []model.UnitStatus, late bool) {
	leaving = map[storage.UnitRef]bool{}
	for _, stake := range in.Desired.LeavingUnits() {
		leaving[storage.UnitRef{Cluster: stake.Cluster, Unit: stake.Unit}] = true
	}
	for _, unit := range units {
		if unit.Phase == model.UnitDeleting && unit.Reason == model.ReasonObjectsCarried {
			leaving[storage.RefOf(unit)] = true
		}
	}
	if len(leaving) == 0 {
		return nil, nil, false
	}
	for _, unit := range status.RecordsOf(in.Desired.DueUnits(), units) {
		switch {
		case !in.Capabilities(unit.Cluster).HasKubernetesAccess():
		case unit.Phase == model.UnitRunning && in.MayCall(unit.Cluster):
			successors = append(successors, unit)
		default:
			late = true
		}
	}
	return leaving, successors, late
}
