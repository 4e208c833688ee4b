package decision

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// DesiredBuilder computes the desired state of one deployment.
type DesiredBuilder struct {
	Stored Stored
	// Evictions holds the requests that the deployment leave a cluster, by cluster. A nil entry lets the deployment use
	// that cluster again.
	Evictions map[string]*Eviction
	// CannotLeave lists the clusters that the deployment could not leave when last asked.
	CannotLeave []string
	Now         time.Time
	// MakePlan plans the stored deployment, avoiding the given clusters.
	MakePlan func(avoided []model.AvoidedCluster) (plan.Plan, error)
	// Unprobed returns the clusters that have not been probed yet.
	Unprobed func() []string
}

// Build computes the desired state: the plan, adjusted for pending requests. A request to leave a
// cluster is accepted only if the new plan does not use that cluster.
func (b DesiredBuilder) Build() status.Desired {
	if b.Stored.Deployment.DeletionRequestedAt != nil {
		return status.Desired{Deleting: true, Avoided: b.Stored.Deployment.AvoidedClusters}
	}
	desired := status.Desired{Avoided: b.Stored.Deployment.AvoidedClusters}
	if b.Stored.Package == nil {
		desired.Unplanned = true
		desired.PlanErr = &plan.Error{
			Reason: plan.ReasonPackageNotFound, Message: "package " + b.Stored.Deployment.PackageName + " does not exist",
		}
		return desired
	}
	for cluster, wanted := range b.Evictions {
		if wanted == nil {
			desired.Avoided = without(desired.Avoided, cluster)
		}
	}
	made, err := b.MakePlan(desired.Avoided)
	desired.Plan = made
	if err != nil {
		desired.Unplanned = true
		desired.PlanErr = b.tooSoon(&desired, asPlanError(err))
		return desired
	}
	if made.Shortfall != "" {
		desired.Unprobed = b.Unprobed()
	}
	for _, cluster := range slices.Sorted(maps.Keys(b.Evictions)) {
		if wanted := b.Evictions[cluster]; wanted != nil {
			b.leave(&desired, cluster, *wanted)
		}
	}
	// Keep reporting the clusters that the deployment failed to leave earlier.
	for _, cluster := range b.CannotLeave {
		if _, again := b.Evictions[cluster]; !again && slices.Contains(desired.Selected(), cluster) {
			desired.Stuck = append(desired.Stuck, cluster)
		}
	}
	slices.Sort(desired.Stuck)
	return desired
}

// tooSoon replaces the error that no cluster fits (NoFit) with AwaitingProbes while some clusters have not had their
// first health probe, because one of those may fit.
func (b DesiredBuilder) tooSoon(desired *status.Desired, err *plan.Error) *plan.Error {
	if err.Reason != plan.ReasonNoFit {
		return err
	}
	if desired.Unprobed = b.Unprobed(); len(desired.Unprobed) == 0 {
		return err
	}
	return plan.Errorf(model.ReasonAwaitingProbes, "%s", status.AwaitingProbesText(desired.Unprobed))
}

// leave accepts a request to leave a cluster, if possible.
func (b DesiredBuilder) leave(desired *status.Desired, cluster string, wanted Eviction) {
	avoids := slices.ContainsFunc(desired.Avoided, func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
	if avoids || !slices.Contains(desired.Selected(), cluster) {
		return // the deployment has already left the cluster, or is already trying to
	}
	avoided := model.AvoidedCluster{Cluster: cluster, Reason: wanted.Reason, Message: wanted.Message, Since: b.Now}
	trial := append(slices.Clone(desired.Avoided), avoided)
	made, err := b.MakePlan(trial)
	moved := status.Desired{Plan: made}
	if err != nil || len(made.Units) == 0 || slices.Contains(moved.Selected(), cluster) {
		desired.Stuck = append(desired.Stuck, cluster)
		return
	}
	desired.Plan, desired.Avoided, desired.NewlyAvoided = made, trial, append(desired.NewlyAvoided, avoided)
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

// Eviction asks a deployment to leave a cluster.
type Eviction struct{ Reason, Message string }
