package status

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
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
	// Plan is the update's. Earlier has the clusters that another revision governs, which is usually the good one.
	Plan    plan.Plan
	Earlier map[string]*rollout.Earlier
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
	if earlier := desired.Earlier[cluster]; earlier != nil {
		return earlier.Plan
	}
	return &desired.Plan
}

// DueUnits returns the unit of each selected cluster, from the plan that governs it.
func (desired Desired) DueUnits() []model.DeploymentUnit {
	if len(desired.Earlier) == 0 {
		return desired.Plan.Units
	}
	units := slices.DeleteFunc(slices.Clone(desired.Plan.Units), func(u model.DeploymentUnit) bool { return desired.Earlier[u.TargetCluster] != nil })
	for _, cluster := range slices.Sorted(maps.Keys(desired.Earlier)) {
		if unit := desired.PlanIn(cluster).UnitIn(cluster); unit != nil {
			units = append(units, *unit)
		}
	}
	return units
}

// Leaving returns the units that stay until others have their objects, by the plans that govern them.
func (desired Desired) Leaving() []plan.Stake {
	leaving := slices.DeleteFunc(slices.Clone(desired.Plan.Leaving), func(s plan.Stake) bool { return desired.Earlier[s.Cluster] != nil })
	for cluster, earlier := range desired.Earlier {
		for _, stake := range earlier.Plan.Leaving {
			if stake.Cluster == cluster {
				leaving = append(leaving, stake)
			}
		}
	}
	return leaving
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
