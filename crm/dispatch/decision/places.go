package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// settlePlaces completes planned, the clusters that the plan selects for a deployment; before is the recorded
// selection. If the deployment moves, the plan says which cluster replaces which. settlePlaces uses the state of the
// old units to decide which of them keeps running until its replacement runs. The result is recorded, so that it also
// applies under the next leader. It is pure.
func settlePlaces(before, planned []model.PlacedCluster, units []model.UnitStatus) (places []model.PlacedCluster, moves []status.Movement) {
	places = slices.Clone(planned)
	for i := range places {
		p := &places[i]
		if plan.IsPlaced(before, p.Cluster) || p.Replaces == "" {
			if !holds(planned, units, p.Replaces) {
				p.Replaces = "" // the unit is gone, or wanted again
			}
			continue
		}
		at := slices.IndexFunc(before, func(old model.PlacedCluster) bool { return old.Cluster == p.Replaces })
		if at < 0 {
			continue
		}
		from := before[at]
		moves = append(moves, status.Movement{From: from.Cluster, To: p.Cluster, IsFailback: from.For == p.Cluster})
		p.Replaces = replaced(from, planned, units)
	}
	return places, moves
}

// replaced returns the cluster whose unit keeps running while the deployment moves away from from.Cluster, or "" if
// there is none. Usually that is from.Cluster. But if its unit is not running, and it was itself still taking over from
// another cluster, the unit in that other cluster keeps running.
func replaced(from model.PlacedCluster, places []model.PlacedCluster, units []model.UnitStatus) string {
	serves := slices.ContainsFunc(units, func(u model.UnitStatus) bool {
		return u.Cluster == from.Cluster && u.Phase == model.UnitRunning
	})
	switch {
	case !serves && holds(places, units, from.Replaces):
		return from.Replaces
	case holds(places, units, from.Cluster):
		return from.Cluster
	}
	return ""
}

// holds reports whether a cluster is no longer selected, but still has a unit that could serve.
func holds(places []model.PlacedCluster, units []model.UnitStatus, cluster string) bool {
	return cluster != "" && !plan.IsPlaced(places, cluster) &&
		slices.ContainsFunc(units, func(u model.UnitStatus) bool {
			return u.Cluster == cluster && (plan.CouldServe(u) || plan.ServedOnVolume(u) && u.Phase == model.UnitPending)
		})
}
