package dispatch

import (
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// PlanInput returns the input that the dispatcher would use to plan a deployment now, so callers
// can predict the plan. It may be called on any node.
func (d *Dispatcher) PlanInput(deployment model.Deployment, pkg model.Package) plan.Input {
	return plan.Input{
		Deployment: deployment, Package: pkg,
		Clusters:   planClusters(d.deps.Inventory.PlanClusters(deployment.Key), deployment),
		Neighbours: d.deps.Inventory, Policy: d.deps.Policy, ShardType: shardType(deployment),
		DefaultCluster: d.defaultCluster(deployment), NoVolume: d.notUpgraded(&deployment),
	}
}

// defaultCluster returns the cluster for a deployment that does not specify a placement. Only a new
// deployment uses this node's configured default; existing ones stay where they are.
func (d *Dispatcher) defaultCluster(deployment model.Deployment) string {
	name := d.deps.Policy.DefaultCluster
	if name == "" || !isNew(deployment) || !plan.SaysNotWhere(deployment) {
		return deployment.DefaultCluster
	}
	if _, exists := d.deps.Inventory.Cluster(name); !exists {
		return ""
	}
	return name
}

// isNew reports whether a deployment has never been reconciled.
func isNew(d model.Deployment) bool {
	return d.ObservedGeneration == 0 && d.Revision == 0 && len(d.PlacedOn) == 0
}

// shardType returns the default shard type for a deployment's data grids. If they copy objects, the
// objects can follow the deployment to other clusters. Existing data grids keep their type.
func shardType(d model.Deployment) string {
	if d.ShardType != "" || !isNew(d) {
		return d.ShardType
	}
	return plan.CopyingShards
}
