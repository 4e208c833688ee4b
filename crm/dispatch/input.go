package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// input holds all inputs of a decision about a deployment.
type input struct {
	stored storedState
	// units are stored.units, updated with the latest results.
	units   []model.UnitStatus
	desired status.Desired
	// defaults and calmPeriod come from the dispatcher's configuration.
	defaults   rollout.Defaults
	calmPeriod time.Duration
	// cluster returns the document of a cluster.
	cluster func(name string) model.Cluster
	// known reports whether a cluster exists, and open whether it may be called. outage returns
	// its outage, or nil if it is reachable.
	known, open func(cluster string) bool
	outage      func(cluster string) *status.Outage
	site        func(cluster string) rollout.Site
	// history holds the stored revisions, or only the newest if the others don't matter.
	history rollout.History
	// planAgain plans a revision for the places of update, and matches it with units. update may be nil.
	planAgain func(revision model.Revision, update *plan.Plan) (plan.Plan, error)
	// capabilities returns how a cluster's CRM handles units, as far as the state's format allows. allCapabilities
	// has no such limit.
	capabilities, allCapabilities func(cluster string) plan.Capabilities
	// knowFields is Deps.KnowFields.
	knowFields func(since string) error
	// doubts says what the verification of the units forbids.
	doubts doubts
	// shardType is the shard type of the data grids if the deployment does not set one.
	shardType string
	// defaultCluster is the cluster to use if the deployment does not specify a placement.
	defaultCluster string
	// needsFormat means that more can be done once the state has storage.ContentFormat.
	needsFormat bool
	// now is the time to record. Waits are measured with the insight instead.
	now     time.Time
	insight insight
	// backups and backedUp are the results of backupsOf.
	backups  model.BackupStatus
	backedUp []model.Condition
	// backsUpFirst means that changes wait for backups, and backupsBefore has the state of those.
	backsUpFirst  bool
	backupsBefore map[string]rollout.Backup
}

// readInput collects the inputs of a decision. It commits nothing, and uses only the features that
// the state's format allows.
func (r *run) readInput(ctx context.Context, s storedState, pending pendingUpdates) (input, error) {
	now := r.now()
	units := pending.apply(s, now)
	r.addFindings(s.deployment.Key, units)
	pending.placeFound(&s.deployment)
	clusters := clusterFacts{r: r, known: make(map[string]*clusterFact, len(units)), windows: map[string]*model.Window{}}
	in := input{
		stored: s, units: units, defaults: r.cfg.rolloutDefaults(), calmPeriod: r.cfg.CalmPeriod, now: now, knowFields: r.deps.KnowFields,
		cluster: clusters.specOf, capabilities: clusters.capabilitiesOf, allCapabilities: clusters.capabilitiesOf,
		known:  func(cluster string) bool { return clusters.of(cluster).exists },
		open:   func(cluster string) bool { return clusters.of(cluster).open },
		outage: func(cluster string) *status.Outage { return clusters.of(cluster).outage },
		site:   func(cluster string) rollout.Site { return clusters.of(cluster).site },
	}
	in.backups, in.backedUp = r.backupsOf(&s.deployment)
	if policy := s.deployment.Backup; policy != nil && policy.BeforeChange && r.deps.BackUpBefore != nil {
		in.backsUpFirst, in.backupsBefore = true, r.backupsBefore(s.deployment.Key)
	}
	in.insight = r.insight(s.deployment, in.units)
	if in.shardType = shardType(s.deployment); in.shardType != s.deployment.ShardType && s.format < storage.ContentFormat {
		in.shardType, in.needsFormat = "", true // permanent once recorded: it is not changed later
	}
	in.defaultCluster = r.defaultCluster(s.deployment)
	err := r.planDesired(ctx, &in, pending)
	if shardType := pending.legacyShardType(&s.deployment); err == nil && shardType != "" {
		if units := reopenAdoption(&in.desired.Plan, in.units); units != nil {
			in.shardType, in.units = shardType, units
			err = r.planDesired(ctx, &in, pending)
		}
	}
	if err != nil {
		return input{}, err
	}
	if err := r.verify(ctx, &in); err != nil {
		return input{}, err
	}
	r.matchUnits(&in)
	in.planAgain = r.replanner(in)
	in.history, err = r.readHistory(ctx, in)
	return in, err
}

// readHistory returns the value of input.history.
func (r *run) readHistory(ctx context.Context, in input) (rollout.History, error) {
	switch s := in.stored; {
	case s.deployment.Revision == 0, in.desired.Deleting:
		return nil, nil
	case s.revision != nil && (s.revision.Revision == 1 || in.isRolledOut()):
		return rollout.History{*s.revision}, nil
	}
	return r.loadRevisions(ctx, in.stored.deployment.Key)
}

// replanner returns the value of input.planAgain.
func (r *run) replanner(in input) func(model.Revision, *plan.Plan) (plan.Plan, error) {
	return func(revision model.Revision, update *plan.Plan) (plan.Plan, error) {
		d := in.stored.deployment
		made, err := plan.MakeAgain(plan.Input{Deployment: d, Have: in.units, Policy: r.deps.Policy, ShardType: in.shardType}, revision, update,
			func(names []string) []plan.Cluster { return r.deps.Inventory.PlanClustersNamed(names, d.Key) })
		return plan.Keep(made, in.units, in.capabilities), err
	}
}

// planDesired plans the deployment of an input.
func (r *run) planDesired(ctx context.Context, in *input, pending pendingUpdates) error {
	planner, err := r.planner(ctx, in.stored, in.shardType, pending.noVolume(in.units), foundInMemory(&in.stored.deployment, in.units))
	if err != nil {
		return err
	}
	in.desired = desiredBuilder{
		stored: in.stored, asked: pending.asked, stuck: pending.stuck, now: in.now, make: planner,
		unprobed: r.deps.Inventory.Unprobed,
	}.build()
	r.holdForModules(ctx, in)
	if !in.desired.Unplanned && !in.desired.Deleting {
		in.units, in.shardType = plan.Adopt(in.desired.Plan, in.units), in.desired.Plan.ShardType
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
