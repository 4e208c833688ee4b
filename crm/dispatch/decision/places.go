package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// settlePlaces matches the planned placement with the existing units. The plan says which cluster replaces which. The
// state of the old units determines which of them keeps running until its replacement runs. The result is recorded, so
// that it also applies under the next leader. It is pure.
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

// replaced returns the cluster whose unit keeps running while the deployment moves away from the cluster from. That is
// from itself if its unit is running or it replaced no other cluster. Otherwise it is the cluster that from was meant
// to replace.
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
