package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A unit that is leaving its cluster keeps running next to its successors until their data
// grids have all its objects. The data grids copy the objects on their own.

// markLeaving gives a running unit a message for as long as it stays only for its objects.
func markLeaving(leaving []plan.Stake, units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		switch stays := slices.Contains(leaving, plan.Stake{Cluster: u.Cluster, Unit: u.ID}); {
		case stays && u.Phase == model.UnitRunning && u.Message == "":
			*u = sayReason(*u, model.ReasonAwaitingCopies)
		case !stays && u.Reason == model.ReasonAwaitingCopies:
			*u = say(*u, "", "")
		}
	}
}

// Leaving returns the units that wait for their objects to be copied, or are being deleted because
// the copy is complete. successors are the receiving units that are running and reachable. late reports
// whether another successor is still expected.
func (in Input) Leaving(units []model.UnitStatus) (leaving map[storage.UnitRef]bool, successors []model.UnitStatus, late bool) {
	leaving = map[storage.UnitRef]bool{}
	for _, stake := range in.Desired.Leaving() {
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
		case !in.Capabilities(unit.Cluster).Seen():
		case unit.Phase == model.UnitRunning && in.Open(unit.Cluster):
			successors = append(successors, unit)
		default:
			late = true
		}
	}
	return leaving, successors, late
}
