package dispatch

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// wish is the desired state of a deployment.
type wish struct {
	// deleting means that no unit should exist.
	deleting bool
	// unplanned means that there is no plan (planErr says why), so everything stays as it is. A
	// failed plan must not tear down running units.
	unplanned bool
	planErr   *plan.Error
	plan      plan.Plan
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
func (w wish) awaits() bool {
	return w.planErr != nil && w.planErr.Reason == ReasonAwaitingProbes
}

// selected returns the clusters of the plan, in order.
func (w wish) selected() []string {
	clusters := make([]string, len(w.plan.Units))
	for i, unit := range w.plan.Units {
		clusters[i] = unit.TargetCluster
	}
	return clusters
}

// wisher computes the desired state.
type wisher struct {
	s situation
	// asked is the same as knowledge.asked.
	asked map[string]*request
	// stuck lists the clusters that the deployment could not leave when last asked.
	stuck []string
	now   time.Time
	// make plans the deployment of s, avoiding the given clusters.
	make func(avoided []model.AvoidedCluster) (plan.Plan, error)
	// unprobed returns the clusters that have not been probed yet.
	unprobed func() []string
}

// wish computes the desired state: the plan, adjusted for pending requests. A request to leave a
// cluster is accepted only if the new plan does not use that cluster.
func (i wisher) wish() wish {
	if i.s.deployment.DeletionRequestedAt != nil {
		return wish{deleting: true, avoided: i.s.deployment.AvoidedClusters}
	}
	w := wish{avoided: i.s.deployment.AvoidedClusters}
	if i.s.pkg == nil {
		w.unplanned = true
		w.planErr = &plan.Error{
			Reason: plan.ReasonPackageNotFound, Message: "package " + i.s.deployment.PackageName + " does not exist",
		}
		return w
	}
	for cluster, wanted := range i.asked {
		if wanted == nil {
			w.avoided = without(w.avoided, cluster)
		}
	}
	made, err := i.make(w.avoided)
	w.plan = made
	if err != nil {
		w.unplanned = true
		w.planErr = i.tooSoon(&w, asPlanError(err))
		return w
	}
	if made.Shortfall != "" {
		w.unprobed = i.unprobed()
	}
	for _, cluster := range slices.Sorted(maps.Keys(i.asked)) {
		if wanted := i.asked[cluster]; wanted != nil {
			i.leave(&w, cluster, *wanted)
		}
	}
	// Earlier requests that could not be met must still be reported.
	for _, cluster := range i.stuck {
		if _, again := i.asked[cluster]; !again && slices.Contains(w.selected(), cluster) {
			w.stuck = append(w.stuck, cluster)
		}
	}
	slices.Sort(w.stuck)
	return w
}

// tooSoon replaces a NoFit error with AwaitingProbes while some clusters have not been probed yet.
func (i wisher) tooSoon(w *wish, err *plan.Error) *plan.Error {
	if err.Reason != plan.ReasonNoFit {
		return err
	}
	if w.unprobed = i.unprobed(); len(w.unprobed) == 0 {
		return err
	}
	return plan.Errorf(ReasonAwaitingProbes, "%s", awaitingText(w.unprobed))
}

// leave accepts a request to leave a cluster, if possible.
func (i wisher) leave(w *wish, cluster string, wanted request) {
	avoids := slices.ContainsFunc(w.avoided, func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
	if avoids || !slices.Contains(w.selected(), cluster) {
		return // the deployment has already left the cluster, or is already trying to
	}
	avoided := model.AvoidedCluster{Cluster: cluster, Reason: wanted.reason, Message: wanted.message, Since: i.now}
	trial := append(slices.Clone(w.avoided), avoided)
	made, err := i.make(trial)
	moved := wish{plan: made}
	if err != nil || len(made.Units) == 0 || slices.Contains(moved.selected(), cluster) {
		w.stuck = append(w.stuck, cluster)
		return
	}
	w.plan, w.avoided, w.left = made, trial, append(w.left, avoided)
}

func without(avoided []model.AvoidedCluster, cluster string) []model.AvoidedCluster {
	return slices.DeleteFunc(slices.Clone(avoided), func(a model.AvoidedCluster) bool { return a.Cluster == cluster })
}

func asPlanError(err error) *plan.Error {
	var planErr *plan.Error
	if errors.As(err, &planErr) {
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
