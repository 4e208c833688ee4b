package status

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Desired is what should run for a deployment.
type Desired struct {
	// Deleting means that no unit should exist.
	Deleting bool
	// Unplanned means that the update has no plan (PlanErr says why), so nothing of it starts. A
	// failed plan must not tear down running units.
	Unplanned bool
	PlanErr   *plan.Error
	// Plan is the update's. Good is that of the good revision, which governs the clusters in OnGood.
	// The rollout sets those two, if the revisions differ.
	Plan   plan.Plan
	Good   *plan.Plan
	OnGood map[string]bool
	// Avoided is the value to record as the deployment's AvoidedClusters.
	Avoided []model.AvoidedCluster
	// Left holds the new entries of Avoided. Stuck lists the clusters that the deployment was asked
	// to leave but cannot.
	Left  []model.AvoidedCluster
	Stuck []string
	// Unprobed lists the clusters that have not been probed yet and so may still be eligible. It is
	// set only if there are too few other clusters.
	Unprobed []string
}

// Awaits reports whether planning is waiting for clusters to be probed.
func (desired Desired) Awaits() bool {
	return desired.PlanErr != nil && desired.PlanErr.Reason == model.ReasonAwaitingProbes
}

// MayRepair reports whether a deployment without a plan may still get its good revision. A package that is
// disabled or gone starts nothing.
func (desired Desired) MayRepair() bool {
	return desired.PlanErr.Reason != plan.ReasonPackageDisabled && desired.PlanErr.Reason != plan.ReasonPackageNotFound
}

// PlanIn returns the plan that governs the units of a cluster.
func (desired *Desired) PlanIn(cluster string) *plan.Plan {
	if desired.OnGood[cluster] {
		return desired.Good
	}
	return &desired.Plan
}

// DueUnits returns the unit of each selected cluster, from the plan that governs it.
func (desired Desired) DueUnits() []model.DeploymentUnit {
	if desired.Good == nil {
		return desired.Plan.Units
	}
	units := slices.DeleteFunc(slices.Clone(desired.Plan.Units), func(u model.DeploymentUnit) bool { return desired.OnGood[u.TargetCluster] })
	for _, unit := range desired.Good.Units {
		if desired.OnGood[unit.TargetCluster] {
			units = append(units, unit)
		}
	}
	return units
}

// Leaving returns the units that stay until others have their objects, by the plans that govern them.
func (desired Desired) Leaving() []plan.Stake {
	if desired.Good == nil {
		return desired.Plan.Leaving
	}
	isOnGood := func(s plan.Stake) bool { return desired.OnGood[s.Cluster] }
	ofGood := slices.DeleteFunc(slices.Clone(desired.Good.Leaving), func(s plan.Stake) bool { return !isOnGood(s) })
	return append(slices.DeleteFunc(slices.Clone(desired.Plan.Leaving), isOnGood), ofGood...)
}

// Selected returns the clusters of the plan, in order.
func (desired Desired) Selected() []string {
	clusters := make([]string, len(desired.Plan.Units))
	for i, unit := range desired.Plan.Units {
		clusters[i] = unit.TargetCluster
	}
	return clusters
}

// Staying returns the clusters that the deployment should leave but cannot.
func (desired Desired) Staying() []string {
	clusters := slices.Concat(desired.Plan.Stranded, desired.Stuck)
	slices.Sort(clusters)
	return slices.Compact(clusters)
}
