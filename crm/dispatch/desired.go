package dispatch

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// desiredState is what should run for a deployment.
type desiredState struct {
	// deleting means that no unit should exist.
	deleting bool
	// unplanned means that the update has no plan (planErr says why), so nothing of it starts. A
	// failed plan must not tear down running units.
	unplanned bool
	planErr   *plan.Error
	// plan is the update's. good is that of the good revision, which governs the clusters in onGood.
	// The rollout sets those two, if the revisions differ.
	plan   plan.Plan
	good   *plan.Plan
	onGood map[string]bool
	// avoided is the value to record as the deployment's AvoidedClusters.
	avoided []model.AvoidedCluster
	// left holds the new entries of avoided. stuck lists the clusters that the deployment was asked
	// to leave but cannot.
	left  []model.AvoidedCluster
	stuck []string
	// unprobed lists the clusters that have not been probed yet and so may still be eligible. It is
	// set only if there are too few other clusters.
	unprobed []string
}

// awaits reports whether planning is waiting for clusters to be probed.
func (desired desiredState) awaits() bool {
	return desired.planErr != nil && desired.planErr.Reason == ReasonAwaitingProbes
}

// mayRepair reports whether a deployment without a plan may still get its good revision. A package that is
// disabled or gone starts nothing.
func (desired desiredState) mayRepair() bool {
	return desired.planErr.Reason != plan.ReasonPackageDisabled && desired.planErr.Reason != plan.ReasonPackageNotFound
}

// planIn returns the plan that governs the units of a cluster.
func (desired *desiredState) planIn(cluster string) *plan.Plan {
	if desired.onGood[cluster] {
		return desired.good
	}
	return &desired.plan
}

// dueUnits returns the unit of each selected cluster, from the plan that governs it.
func (desired desiredState) dueUnits() []model.DeploymentUnit {
	if desired.good == nil {
		return desired.plan.Units
	}
	units := slices.DeleteFunc(slices.Clone(desired.plan.Units), func(u model.DeploymentUnit) bool { return desired.onGood[u.TargetCluster] })
	for _, unit := range desired.good.Units {
		if desired.onGood[unit.TargetCluster] {
			units = append(units, unit)
		}
	}
	return units
}

// leaving returns the units that stay until others have their objects, by the plans that govern them.
func (desired desiredState) leaving() []plan.Stake {
	if desired.good == nil {
		return desired.plan.Leaving
	}
	isOnGood := func(s plan.Stake) bool { return desired.onGood[s.Cluster] }
	ofGood := slices.DeleteFunc(slices.Clone(desired.good.Leaving), func(s plan.Stake) bool { return !isOnGood(s) })
	return append(slices.DeleteFunc(slices.Clone(desired.plan.Leaving), isOnGood), ofGood...)
}

// selected returns the clusters of the plan, in order.
func (desired desiredState) selected() []string {
	clusters := make([]string, len(desired.plan.Units))
	for i, unit := range desired.plan.Units {
		clusters[i] = unit.TargetCluster
	}
	return clusters
}

// desiredBuilder computes the desired state.
type desiredBuilder struct {
	stored storedState
	// asked is the same as deploymentCache.asked.
	asked map[string]*request
	// stuck lists the clusters that the deployment could not leave when last asked.
	stuck []string
	now   time.Time
	// make plans the stored deployment, avoiding the given clusters.
	make func(avoided []model.AvoidedCluster) (plan.Plan, error)
	// unprobed returns the clusters that have not been probed yet.
	unprobed func() []string
}

// build computes the desired state: the plan, adjusted for pending requests. A request to leave a
// cluster is accepted only if the new plan does not use that cluster.
func (b desiredBuilder) build() desiredState {
	if b.stored.deployment.DeletionRequestedAt != nil {
		return desiredState{deleting: true, avoided: b.stored.deployment.AvoidedClusters}
	}
	desired := desiredState{avoided: b.stored.deployment.AvoidedClusters}
	if b.stored.pkg == nil {
		desired.unplanned = true
		desired.planErr = &plan.Error{
			Reason: plan.ReasonPackageNotFound, Message: "package " + b.stored.deployment.PackageName + " does not exist",
		}
		return desired
	}
	for cluster, wanted := range b.asked {
		if wanted == nil {
			desired.avoided = without(desired.avoided, cluster)
		}
	}
	made, err := b.make(desired.avoided)
	desired.plan = made
	if err != nil {
		desired.unplanned = true
		desired.planErr = b.tooSoon(&desired, asPlanError(err))
		return desired
	}
	if made.Shortfall != "" {
		desired.unprobed = b.unprobed()
	}
	for _, cluster := range slices.Sorted(maps.Keys(b.asked)) {
		if wanted := b.asked[cluster]; wanted != nil {
			b.leave(&desired, cluster, *wanted)
		}
	}
	// Earlier requests that could not be met must still be reported.
	for _, cluster := range b.stuck {
		if _, again := b.asked[cluster]; !again && slices.Contains(desired.selected(), cluster) {
			desired.stuck = append(desired.stuck, cluster)
		}
	}
	slices.Sort(desired.stuck)
	return desired
}

// tooSoon replaces a NoFit error with AwaitingProbes while some clusters have not been probed yet.
func (b desiredBuilder) tooSoon(desired *desiredState, err *plan.Error) *plan.Error {
	if err.Reason != plan.ReasonNoFit {
		return err
	}
	if desired.unprobed = b.unprobed(); len(desired.unprobed) == 0 {
		return err
	}
	return plan.Errorf(ReasonAwaitingProbes, "%s", awaitingText(desired.unprobed))
}

// leave accepts a request to leave a cluster, if possible.
func (b desiredBuilder) leave(desired *desiredState, cluster string, wanted request) {
	avoids := slices.ContainsFunc(desired.avoided, func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
	if avoids || !slices.Contains(desired.selected(), cluster) {
		return // the deployment has already left the cluster, or is already trying to
	}
	avoided := model.AvoidedCluster{Cluster: cluster, Reason: wanted.reason, Message: wanted.message, Since: b.now}
	trial := append(slices.Clone(desired.avoided), avoided)
	made, err := b.make(trial)
	moved := desiredState{plan: made}
	if err != nil || len(made.Units) == 0 || slices.Contains(moved.selected(), cluster) {
		desired.stuck = append(desired.stuck, cluster)
		return
	}
	desired.plan, desired.avoided, desired.left = made, trial, append(desired.left, avoided)
}

func without(avoided []model.AvoidedCluster, cluster string) []model.AvoidedCluster {
	return slices.DeleteFunc(slices.Clone(avoided), func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
}

func asPlanError(err error) *plan.Error {
	if planErr, ok := errors.AsType[*plan.Error](err); ok {
		return planErr
	}
	return &plan.Error{Reason: "PlanFailed", Message: err.Error()}
}

// planClusters prepares the clusters for the planner. To a deployment that is placed in a draining
// cluster, the cluster appears only cordoned. Package failover decides when the deployment leaves:
// it limits the rate of moves and stops them while the brake is on.
func planClusters(clusters []plan.Cluster, d model.Deployment) []plan.Cluster {
	for _, placed := range d.PlacedOn {
		at := slices.IndexFunc(clusters, func(c plan.Cluster) bool { return c.Draining && c.Name == placed.Cluster })
		avoided := slices.ContainsFunc(d.AvoidedClusters, func(a model.AvoidedCluster) bool { return a.Cluster == placed.Cluster })
		if at >= 0 && !avoided {
			clusters[at].Draining, clusters[at].Cordoned, clusters[at].ToLeave = false, true, true
		}
	}
	return clusters
}
