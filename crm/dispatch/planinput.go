package dispatch

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// PlanInput returns the input that the dispatcher would use to plan a deployment now, so callers
// can predict the plan. It may be called on any node.
func (d *Dispatcher) PlanInput(deployment model.Deployment, pkg model.Package) plan.Input {
	deployment.Defaults = d.deps.defaultsOf(deployment)
	in := d.inputWithoutClusters(deployment, pkg)
	in.PreviewOnly = true
	in.Clusters = planClusters(d.deps.Inventory.PlanClusters(deployment.Key), deployment)
	return in
}

// makePlan makes the plan for an input that inputWithoutClusters has built. It reads only the clusters that the plan
// needs.
func (d *Dispatcher) makePlan(in plan.Input) (plan.Plan, error) {
	buffer := d.clusterBuffers.Get().(*[]plan.Cluster)
	defer d.clusterBuffers.Put(buffer)
	return plan.MakeLazy(in,
		func(names []string) []plan.Cluster {
			return planClusters(d.deps.Inventory.PlanClustersNamed(names, in.Deployment.Key), in.Deployment)
		},
		func() []plan.Cluster {
			*buffer = d.deps.Inventory.PlanClustersInto(*buffer, in.Deployment.Key)
			return planClusters(*buffer, in.Deployment)
		})
}

func (d *Dispatcher) inputWithoutClusters(deployment model.Deployment, pkg model.Package) plan.Input {
	return plan.Input{
		Deployment: deployment, Package: pkg,
		Neighbours: d.deps.Inventory, Policy: d.deps.Policy, ShardType: shardType(deployment),
		DefaultCluster: d.defaultCluster(deployment),
	}
}

// defaultsOf returns the set of defaults that applies to a deployment. A new deployment gets the defaults of release
// 1.0 (Safe) only if all nodes are upgraded, so that any node that becomes the leader plans it the same way.
func (deps *Deps) defaultsOf(deployment model.Deployment) model.DeploymentDefaults {
	if !decision.IsNew(deployment) {
		return deployment.Defaults
	}
	return model.DeploymentDefaults{Safe: deps.allKnowDefaults()}
}

func (deps *Deps) allKnowDefaults() bool {
	return deps.AllUpgraded == nil || deps.AllUpgraded() == nil
}

// defaultCluster returns the cluster for a deployment that does not specify a placement. Only a new
// deployment uses this node's configured default; existing ones stay where they are.
func (d *Dispatcher) defaultCluster(deployment model.Deployment) string {
	name := d.deps.Policy.DefaultCluster
	if name == "" || !decision.IsNew(deployment) || !plan.HasNoPlacement(deployment) {
		return deployment.DefaultCluster
	}
	if _, exists := d.deps.Inventory.Cluster(name); !exists {
		return ""
	}
	return name
}

// shardType returns the default shard type for a deployment's data grids. A new deployment gets the type that copies
// objects between data grids, so that the objects can follow it to other clusters. Existing data grids keep their type.
func shardType(d model.Deployment) string {
	if d.ShardType != "" || !decision.IsNew(d) {
		return d.ShardType
	}
	return plan.ReplicatingShardType
}

// planClusters prepares the clusters for the planner. If deployment d is placed in a draining cluster, the planner sees
// that cluster as only cordoned, so that it does not move d at once. Package failover decides when d leaves: it limits
// the rate of moves, and stops them while most clusters seem lost.
func planClusters(clusters []plan.Cluster, d model.Deployment) []plan.Cluster {
	for _, placed := range d.PlacedOn {
		at := slices.IndexFunc(clusters, func(c plan.Cluster) bool { return c.Draining && c.Name == placed.Cluster })
		avoided := slices.ContainsFunc(d.AvoidedClusters, func(a model.AvoidedCluster) bool { return a.Cluster == placed.Cluster })
		if at >= 0 && !avoided {
			clusters[at].Draining, clusters[at].Cordoned, clusters[at].DrainPending = false, true, true
		}
	}
	return clusters
}
