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
	// Unplanned means that the newest revision has no plan, so none of its units start. PlanErr says why. A failed plan
	// must not tear down running units.
	Unplanned bool
	PlanErr   *plan.Error
	// Plan is the plan of the newest revision. Earlier has the clusters that should run an earlier revision instead,
	// and maps each to that revision. That is usually the good revision, the newest one that has passed.
	Plan    plan.Plan
	Earlier map[string]*rollout.EarlierRevision
	// Avoided is the value to record as the deployment's AvoidedClusters.
	Avoided []model.AvoidedCluster
	// NewlyAvoided holds the new entries of Avoided. Stuck lists the clusters that the deployment was asked to leave
	// but cannot.
	NewlyAvoided []model.AvoidedCluster
	Stuck        []string
	// Unprobed lists the clusters that have not been probed yet and so may still be eligible. It is
	// set only if there are too few other clusters.
	Unprobed []string
}

// AwaitsProbes reports whether planning is waiting for clusters to be probed.
func (desired Desired) AwaitsProbes() bool {
	return desired.PlanErr != nil && desired.PlanErr.Reason == model.ReasonAwaitingProbes
}

// MayRepair reports whether missing units may still be recreated from the good revision, although the deployment has no
// plan. They may not if the package is disabled or deleted.
func (desired Desired) MayRepair() bool {
	return desired.PlanErr.Reason != plan.ReasonPackageDisabled && desired.PlanErr.Reason != plan.ReasonPackageNotFound
}

// PlanIn returns the plan that applies to a cluster: the plan in Earlier if there is one, and otherwise Plan.
func (desired *Desired) PlanIn(cluster string) *plan.Plan {
	if earlier := desired.Earlier[cluster]; earlier != nil {
		return earlier.Plan
	}
	return &desired.Plan
}

// DueUnits returns the unit that each selected cluster should run, taken from the plan that applies to that cluster.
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

// LeavingUnits returns the units that are to be deleted once other units have copies of their objects. For each
// cluster, it uses the plan that applies there.
func (desired Desired) LeavingUnits() []plan.UnitAtStake {
	leaving := slices.DeleteFunc(slices.Clone(desired.Plan.AwaitingHandover), func(s plan.UnitAtStake) bool { return desired.Earlier[s.Cluster] != nil })
	for cluster, earlier := range desired.Earlier {
		for _, stake := range earlier.Plan.AwaitingHandover {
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

// StrandedClusters returns the clusters that the deployment should leave but cannot.
func (desired Desired) StrandedClusters() []string {
	clusters := slices.Concat(desired.Plan.Stranded, desired.Stuck)
	slices.Sort(clusters)
	return slices.Compact(clusters)
}
