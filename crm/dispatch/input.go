package dispatch

import (
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// PlanInput is what the dispatcher would plan a deployment from now: who plans
// from it sees what will be. It may be called on any node.
func (d *Dispatcher) PlanInput(deployment model.Deployment, pkg model.Package) plan.Input {
	return plan.Input{
		Deployment: deployment, Package: pkg,
		Clusters:   planClusters(d.deps.Inventory.PlanClusters(deployment.Key), deployment),
		Neighbours: d.deps.Inventory, Policy: d.deps.Policy, ShardType: shardType(deployment),
		DefaultCluster: d.defaultCluster(deployment), NoVolume: d.notUpgraded(&deployment),
	}
}

// defaultCluster is where a deployment belongs while it does not say where. Only one that is
// new goes where this node's configuration says: others stay where they are.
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

// isNew tells whether nobody has looked at a deployment yet.
func isNew(d model.Deployment) bool {
	return d.ObservedGeneration == 0 && d.Revision == 0 && len(d.PlacedOn) == 0
}

// shardType is the type of a deployment's data grids where it names none. Their objects
// follow it to other clusters when they copy; data grids that exist are what they are.
func shardType(d model.Deployment) string {
	if d.ShardType != "" || !isNew(d) {
		return d.ShardType
	}
	return plan.CopyingShards
}
