package plan

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// SelectedClusters returns the clusters of the plan's units, in order.
func (p Plan) SelectedClusters() []string {
	clusters := make([]string, len(p.Units))
	for i := range p.Units {
		clusters[i] = p.Units[i].TargetCluster
	}
	return clusters
}

// MissingTargets returns the entries of target_envs that are neither a cluster nor an environment, and that no other
// cluster stands in for.
func (p Plan) MissingTargets() []string {
	return slices.DeleteFunc(slices.Clone(p.UnknownEnvs), func(name string) bool { return slices.Contains(p.UnknownWithStandIn, name) })
}

// SuccessorOf returns the unit that replaces the unit of a cluster that is no longer selected. The
// old unit should keep running until the successor runs.
func (p Plan) SuccessorOf(cluster string) (model.DeploymentUnit, bool) {
	if cluster == "" {
		return model.DeploymentUnit{}, false
	}
	for i := range p.Units {
		if p.replaces(p.Units[i].TargetCluster) == cluster {
			return p.Units[i], true
		}
	}
	return model.DeploymentUnit{}, false
}

// replaces returns the cluster that a selected cluster replaces, or "" for none.
func (p Plan) replaces(cluster string) string {
	for _, place := range p.Placed {
		if place.Cluster == cluster {
			return place.Replaces
		}
	}
	return ""
}

// SamePlaces reports whether two values of a deployment's PlacedOn are identical, so that there is nothing to record.
func SamePlaces(a, b []model.PlacedCluster) bool {
	return slices.EqualFunc(a, b, func(a, b model.PlacedCluster) bool {
		return a.Cluster == b.Cluster && a.For == b.For && a.Replaces == b.Replaces && a.Unfit == b.Unfit &&
			a.Wish == b.Wish && a.Needed == b.Needed && slices.Equal(a.NodeIDs, b.NodeIDs)
	})
}
