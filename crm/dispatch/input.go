package dispatch

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// readInput collects the inputs of a decision. It commits nothing, and uses only the features that
// the state's format allows.
func (r *run) readInput(ctx context.Context, s decision.Stored, pending decision.Pending) (decision.Input, error) {
	now := r.now()
	units := pending.Apply(s, now)
	r.addFindings(s.Deployment.Key, units)
	pending.PlaceFound(&s.Deployment)
	clusters := clusterFacts{r: r, known: make(map[string]*clusterFact, len(units)), windows: map[string]*model.Window{}}
	in := decision.Input{
		Stored: s, Units: units, Defaults: r.cfg.rolloutDefaults(), CalmPeriod: r.cfg.CalmPeriod, Now: now, KnowFields: r.deps.KnowFields,
		Cluster: clusters.specOf, Capabilities: clusters.capabilitiesOf, AllCapabilities: clusters.capabilitiesOf,
		Known:  func(cluster string) bool { return clusters.of(cluster).exists },
		Open:   func(cluster string) bool { return clusters.of(cluster).open },
		Outage: func(cluster string) *status.Outage { return clusters.of(cluster).outage },
		Site:   func(cluster string) rollout.Site { return clusters.of(cluster).site },
	}
	in.Backups, in.BackedUp = r.backupsOf(&s.Deployment)
	if policy := s.Deployment.Backup; policy != nil && policy.BeforeChange && r.deps.BackUpBefore != nil {
		in.BacksUpFirst, in.BackupsBefore = true, r.backupsBefore(s.Deployment.Key)
	}
	in.Insight = r.insight(s.Deployment, in.Units)
	if in.ShardType = shardType(s.Deployment); in.ShardType != s.Deployment.ShardType && s.Format < storage.ContentFormat {
		in.ShardType, in.NeedsFormat = "", true // permanent once recorded: it is not changed later
	}
	in.DefaultCluster = r.defaultCluster(s.Deployment)
	err := r.planDesired(ctx, &in, pending)
	if shardType := pending.LegacyShardType(&s.Deployment); err == nil && shardType != "" {
		if units := decision.ReopenAdoption(&in.Desired.Plan, in.Units); units != nil {
			in.ShardType, in.Units = shardType, units
			err = r.planDesired(ctx, &in, pending)
		}
	}
	if err != nil {
		return decision.Input{}, err
	}
	if err := r.verify(ctx, &in); err != nil {
		return decision.Input{}, err
	}
	r.matchUnits(&in)
	in.PlanAgain = r.replanner(in)
	in.History, err = r.readHistory(ctx, in)
	return in, err
}

// readHistory returns the value of input.history.
func (r *run) readHistory(ctx context.Context, in decision.Input) (rollout.History, error) {
	switch s := in.Stored; {
	case s.Deployment.Revision == 0, in.Desired.Deleting:
		return nil, nil
	case s.Revision != nil && (s.Revision.Revision == 1 || in.IsRolledOut()):
		return rollout.History{*s.Revision}, nil
	}
	return r.loadRevisions(ctx, in.Stored.Deployment.Key)
}

// replanner returns the value of input.planAgain.
func (r *run) replanner(in decision.Input) func(model.Revision, *plan.Plan) (plan.Plan, error) {
	return func(revision model.Revision, update *plan.Plan) (plan.Plan, error) {
		d := in.Stored.Deployment
		made, err := plan.MakeAgain(plan.Input{Deployment: d, Have: in.Units, Policy: r.deps.Policy, ShardType: in.ShardType}, revision, update,
			func(names []string) []plan.Cluster { return r.deps.Inventory.PlanClustersNamed(names, d.Key) })
		return plan.Keep(made, in.Units, in.Capabilities), err
	}
}

// planDesired plans the deployment of an input.
func (r *run) planDesired(ctx context.Context, in *decision.Input, pending decision.Pending) error {
	planner, err := r.planner(ctx, in.Stored, in.ShardType, pending.NoVolume(in.Units), foundInMemory(&in.Stored.Deployment, in.Units))
	if err != nil {
		return err
	}
	in.Desired = decision.DesiredBuilder{
		Stored: in.Stored, Evictions: pending.Evictions, Stuck: pending.Stuck, Now: in.Now, Make: planner,
		Unprobed: r.deps.Inventory.Unprobed,
	}.Build()
	r.holdForModules(ctx, in)
	if !in.Desired.Unplanned && !in.Desired.Deleting {
		in.Units, in.ShardType = plan.Adopt(in.Desired.Plan, in.Units), in.Desired.Plan.ShardType
	}
	return nil
}

// PlanInput returns the input that the dispatcher would use to plan a deployment now, so callers
// can predict the plan. It may be called on any node.
func (d *Dispatcher) PlanInput(deployment model.Deployment, pkg model.Package) plan.Input {
	in := d.inputWithoutClusters(deployment, pkg)
	in.Clusters = planClusters(d.deps.Inventory.PlanClusters(deployment.Key), deployment)
	return in
}

// makePlan plans an input of inputWithoutClusters. It reads only the clusters that the plan needs.
func (d *Dispatcher) makePlan(in plan.Input) (plan.Plan, error) {
	buffer := d.clusterBuffers.Get().(*[]plan.Cluster)
	defer d.clusterBuffers.Put(buffer)
	return plan.MakeNarrow(in,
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
		DefaultCluster: d.defaultCluster(deployment), NoVolume: d.notUpgraded(&deployment),
	}
}

// defaultCluster returns the cluster for a deployment that does not specify a placement. Only a new
// deployment uses this node's configured default; existing ones stay where they are.
func (d *Dispatcher) defaultCluster(deployment model.Deployment) string {
	name := d.deps.Policy.DefaultCluster
	if name == "" || !decision.IsNew(deployment) || !plan.SaysNotWhere(deployment) {
		return deployment.DefaultCluster
	}
	if _, exists := d.deps.Inventory.Cluster(name); !exists {
		return ""
	}
	return name
}

// shardType returns the default shard type for a deployment's data grids. If they copy objects, the
// objects can follow the deployment to other clusters. Existing data grids keep their type.
func shardType(d model.Deployment) string {
	if d.ShardType != "" || !decision.IsNew(d) {
		return d.ShardType
	}
	return plan.CopyingShards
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
