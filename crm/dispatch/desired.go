package dispatch

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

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
func (b desiredBuilder) build() status.Desired {
	if b.stored.deployment.DeletionRequestedAt != nil {
		return status.Desired{Deleting: true, Avoided: b.stored.deployment.AvoidedClusters}
	}
	desired := status.Desired{Avoided: b.stored.deployment.AvoidedClusters}
	if b.stored.pkg == nil {
		desired.Unplanned = true
		desired.PlanErr = &plan.Error{
			Reason: plan.ReasonPackageNotFound, Message: "package " + b.stored.deployment.PackageName + " does not exist",
		}
		return desired
	}
	for cluster, wanted := range b.asked {
		if wanted == nil {
			desired.Avoided = without(desired.Avoided, cluster)
		}
	}
	made, err := b.make(desired.Avoided)
	desired.Plan = made
	if err != nil {
		desired.Unplanned = true
		desired.PlanErr = b.tooSoon(&desired, asPlanError(err))
		return desired
	}
	if made.Shortfall != "" {
		desired.Unprobed = b.unprobed()
	}
	for _, cluster := range slices.Sorted(maps.Keys(b.asked)) {
		if wanted := b.asked[cluster]; wanted != nil {
			b.leave(&desired, cluster, *wanted)
		}
	}
	// Earlier requests that could not be met must still be reported.
	for _, cluster := range b.stuck {
		if _, again := b.asked[cluster]; !again && slices.Contains(desired.Selected(), cluster) {
			desired.Stuck = append(desired.Stuck, cluster)
		}
	}
	slices.Sort(desired.Stuck)
	return desired
}

// tooSoon replaces a NoFit error with AwaitingProbes while some clusters have not been probed yet.
func (b desiredBuilder) tooSoon(desired *status.Desired, err *plan.Error) *plan.Error {
	if err.Reason != plan.ReasonNoFit {
		return err
	}
	if desired.Unprobed = b.unprobed(); len(desired.Unprobed) == 0 {
		return err
	}
	return plan.Errorf(model.ReasonAwaitingProbes, "%s", status.AwaitingText(desired.Unprobed))
}

// leave accepts a request to leave a cluster, if possible.
func (b desiredBuilder) leave(desired *status.Desired, cluster string, wanted request) {
	avoids := slices.ContainsFunc(desired.Avoided, func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
	if avoids || !slices.Contains(desired.Selected(), cluster) {
		return // the deployment has already left the cluster, or is already trying to
	}
	avoided := model.AvoidedCluster{Cluster: cluster, Reason: wanted.reason, Message: wanted.message, Since: b.now}
	trial := append(slices.Clone(desired.Avoided), avoided)
	made, err := b.make(trial)
	moved := status.Desired{Plan: made}
	if err != nil || len(made.Units) == 0 || slices.Contains(moved.Selected(), cluster) {
		desired.Stuck = append(desired.Stuck, cluster)
		return
	}
	desired.Plan, desired.Avoided, desired.Left = made, trial, append(desired.Left, avoided)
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
