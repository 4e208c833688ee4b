package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Compare lists the changes that lead from the recorded units of a deployment (have) to the units of a plan. They are
// sorted by cluster, with removals last. It is pure. A plan without units counts as no plan, and all recorded units
// stay.
func Compare(p Plan, have []model.UnitStatus) []model.PlanChange {
	changes := make([]model.PlanChange, 0, len(p.Units)+len(have))
	wanted := make(map[string]*model.DeploymentUnit, len(p.Units)) // by cluster
	for n := range p.Units {
		wanted[p.Units[n].TargetCluster] = &p.Units[n]
	}
	byCluster := map[string][]model.UnitStatus{}
	for _, record := range have {
		byCluster[record.Cluster] = append(byCluster[record.Cluster], record)
	}
	for n := range p.Units {
		change := arrival(p, n, byCluster)
		if slices.Contains(p.Blocked, change.Cluster) {
			change.Reason, change.Waits = "its secrets need access to Kubernetes", true
		}
		changes = append(changes, change)
	}
	for _, record := range have {
		if record.Adoption != "" {
			changes = append(changes, model.PlanChange{Action: ChangeKeep, Cluster: record.Cluster, Unit: record.ID, Reason: "created by the legacy package manager, and not wanted here"})
		} else if unit := wanted[record.Cluster]; unit == nil || unit.ID != record.ID {
			changes = append(changes, departure(p, unit, record))
		}
	}
	slices.SortStableFunc(changes, func(a, b model.PlanChange) int {
		aGoes, bGoes := a.Action == ChangeRemove, b.Action == ChangeRemove
		switch {
		case a.Cluster != b.Cluster:
			return strings.Compare(a.Cluster, b.Cluster)
		case aGoes != bGoes:
			return cmp.Compare(b2i(aGoes), b2i(bGoes))
		}
		return strings.Compare(a.Unit, b.Unit)
	})
	return changes
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// arrival returns the change that brings the planned unit p.Units[n] into its cluster.
func arrival(p Plan, n int, byCluster map[string][]model.UnitStatus) model.PlanChange {
	unit, replaces := &p.Units[n], p.replaces(p.Units[n].TargetCluster)
	change := model.PlanChange{Action: ChangeCreate, Cluster: unit.TargetCluster, Unit: unit.ID, Reason: "new in this cluster"}
	var old, moved string
	for _, record := range slices.Concat(byCluster[unit.TargetCluster], byCluster[replaces]) {
		switch {
		case record.Cluster == unit.TargetCluster && record.ID == unit.ID:
			switch {
			case record.Phase != model.UnitDeleting && record.Content() != unit.Content():
				return model.PlanChange{Action: ChangeInPlace, Cluster: record.Cluster, Unit: record.ID, Reason: "changed; its data grid stays", Waits: p.DropsSites}
			case record.Phase != model.UnitDeleting && record.Runs != "":
				return model.PlanChange{Action: ChangeKeep, Cluster: record.Cluster, Unit: record.ID, Reason: "its change waits for the cluster"}
			case record.Phase != model.UnitDeleting:
				return model.PlanChange{Action: ChangeKeep, Cluster: record.Cluster, Unit: record.ID}
			}
			change.Reason = "was being removed, but is wanted again"
		case record.Phase == model.UnitDeleting:
		case record.Cluster == unit.TargetCluster && (old == "" || record.Phase == model.UnitRunning):
			old = record.ID
		case record.Cluster == replaces && (moved == "" || record.Phase == model.UnitRunning):
			moved = record.ID
		}
	}
	switch {
	case old != "":
		change.Action, change.Replaces, change.Reason = ChangeReplace, old, "changed"
	case moved != "":
		change.Replaces, change.Reason = moved, "moves here from cluster "+replaces
	}
	_, here := p.UnitAtStakeIn(unit.TargetCluster)
	_, there := p.UnitAtStakeIn(replaces)
	change.Waits = here || there || p.BlocksAllNewUnits()
	return change
}

// departure returns what happens to a recorded unit that is not in the plan. unit is the desired
// unit in its cluster, or nil if there is none.
func departure(p Plan, unit *model.DeploymentUnit, record model.UnitStatus) model.PlanChange {
	change := model.PlanChange{Action: ChangeRemove, Cluster: record.Cluster, Unit: record.ID}
	isRecord := func(s UnitAtStake) bool { return s.Cluster == record.Cluster && s.Unit == record.ID }
	switch {
	case slices.ContainsFunc(p.UnitsAtStake, isRecord):
		change.Action, change.Reason, change.Waits = ChangeKeep, "stays for the objects of "+p.Class+" in its data grid", true
	case record.Phase == model.UnitDeleting:
		change.Reason, change.UnderWay = "being removed", true
	case p.LeavesUnchanged(record.Cluster):
		change.Action, change.Reason = ChangeKeep, "stays until its successor can get its secrets"
	case unit == nil && p.DropsSites:
		change.Action, change.Reason, change.Waits = ChangeKeep, "stays while the change waits", true
	case len(p.Units) == 0 && !p.Everywhere():
		change.Action, change.Reason = ChangeKeep, "there is no plan, so everything stays"
	case unit != nil:
		change.Reason = "replaced by " + unit.ID
	case slices.Contains(p.UnknownEnvs, record.Cluster):
		change.Action, change.Reason = ChangeKeep, "the cluster does not exist any more"
	default:
		change.Reason = "the cluster is no longer selected"
		if successor, moved := p.SuccessorOf(record.Cluster); moved {
			change.Reason = "moves to cluster " + successor.TargetCluster
		}
	}
	change.HoldsObjects = change.Action == ChangeRemove && HoldsObjects(p, record, Capabilities{})
	switch {
	case !change.HoldsObjects:
	case slices.ContainsFunc(p.AwaitingHandover, isRecord):
		change.Reason += "; another unit first receives its objects, but the very last writes may be lost"
	case p.TakesOverVolume(&record):
		change.Reason += ", which keeps its objects"
	case record.Volume != nil:
		change.Reason += "; objects stay behind on claim " + record.LiveClaim()
	default:
		change.Reason += "; its data grid is deleted, with the objects that only it holds"
	}
	return change
}
