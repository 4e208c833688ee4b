package dispatch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// planner makes and caches the plans of deployments during one period of leadership.
type planner struct {
	*scope
	dispatcher *Dispatcher

	// mu guards the fields below.
	mu sync.Mutex
	// kept caches a deployment's plan while its units are in transition: every call result triggers a reconcile, but
	// none requires a new plan.
	kept map[string]*cachedPlan
	// epoch counts the cluster changes that affect planning.
	epoch uint64
}

// cachedPlan is a cached plan with its inputs.
type cachedPlan struct {
	generation, pkg uint64
	// index is the Raft log index of the state from which the plan was made. The inventory had reached it.
	index   uint64
	placed  []model.PlacedCluster
	avoided []model.AvoidedCluster
	epoch   uint64
	plan    plan.Plan
	made    time.Time
}

// settledPlanTTL is how long the plan of a deployment that runs at all sites stays cached although no unit is in
// transition.
const settledPlanTTL = time.Minute

// isWorthKeeping reports whether a plan should stay cached until the next reconcile, which is due after next. Planning
// for all sites costs more than polling one unit, and the polls of the sites are spread over many reconciles. k may be
// nil.
func (k *cachedPlan) isWorthKeeping(next time.Duration) bool {
	return k != nil && k.plan.Everywhere() && next > 0 && time.Since(k.made)+next < settledPlanTTL
}

// isValidFor reports whether planning again would give the same plan.
func (k *cachedPlan) isValidFor(s decision.Stored, avoided []model.AvoidedCluster, epoch uint64) bool {
	return k != nil && k.epoch == epoch && k.generation == s.Deployment.Generation && k.pkg == s.Package.ResourceVersion &&
		!s.Package.IsDisabled() && // that leaves the resource version of a pinned version as it is
		plan.SamePlaces(k.placed, s.Deployment.PlacedOn) && slices.EqualFunc(k.avoided, avoided, status.SameAvoided)
}

// planDesired plans the deployment of in, and stores the result in in.Desired.
func (p *planner) planDesired(ctx context.Context, in *decision.Input, pending decision.Pending) error {
	in.PlanIndex = in.Stored.Index
	makePlan, err := p.planFunc(ctx, in.Stored, &in.PlanIndex, in.ShardType, pending.NoVolumeReason(&in.Stored.Deployment, in.Units), foundInMemory(&in.Stored.Deployment, in.Units))
	if err != nil {
		return err
	}
	in.Desired = decision.DesiredBuilder{
		Stored: in.Stored, Evictions: pending.Evictions, CannotLeave: pending.CannotLeave, Now: in.Now, MakePlan: makePlan,
		Unprobed: p.deps.Inventory.Unprobed,
	}.Build()
	p.holdForModules(ctx, in)
	if !in.Desired.Unplanned && !in.Desired.Deleting {
		in.Units, in.ShardType = plan.AdoptLegacyUnits(in.Desired.Plan, in.Units), in.Desired.Plan.ShardType
		in.Stored.Deployment.Defaults = in.Desired.Plan.Defaults
	}
	return nil
}

// foundInMemory reports whether a deployment's units have served, but never on a volume, although the deployment has a
// volume claim or has never been placed. This happens if a unit without a volume was found already running.
func foundInMemory(d *model.Deployment, units []model.UnitStatus) bool {
	return !slices.ContainsFunc(units, plan.ServedOnVolume) && (d.VolumeClaim != "" || plan.NeverPlaced(d)) &&
		slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Served })
}

// planFunc returns a function that plans a deployment. The function returns the cached plan if the
// inputs have not changed, and then sets index to that of the cached plan.
func (p *planner) planFunc(ctx context.Context, s decision.Stored, index *uint64, shardType, noVolume string, inMemory bool) (func([]model.AvoidedCluster) (plan.Plan, error), error) {
	if s.Package == nil || s.Deployment.DeletionRequestedAt != nil {
		return nil, nil
	}
	kept, epoch := p.keptFor(s.Deployment.Key)
	if kept != nil && (noVolume != "" || inMemory || kept.plan.ShardType != shardType || kept.plan.Defaults != s.Deployment.Defaults) {
		kept = nil
	}
	if !kept.isValidFor(s, s.Deployment.AvoidedClusters, epoch) {
		// The inventory must include everything committed before this state, such as a cluster that
		// the deployment names.
		ctx, cancel := context.WithTimeout(ctx, p.cfg.StoreTimeout)
		defer cancel()
		if err := p.deps.Inventory.WaitFor(ctx, s.Index); err != nil {
			return nil, fmt.Errorf("wait for inventory: %w", err)
		}
	}
	return func(avoided []model.AvoidedCluster) (plan.Plan, error) {
		if kept.isValidFor(s, avoided, epoch) {
			*index = kept.index
			return kept.plan, nil
		}
		d := s.Deployment
		d.AvoidedClusters = avoided
		in := p.dispatcher.inputWithoutClusters(d, *s.Package)
		in.RecordedUnits = s.Units
		in.ShardType, in.LastRevision, in.NoVolume, in.FoundInMemory = shardType, s.Revision, noVolume, inMemory
		made, err := p.dispatcher.makePlan(in)
		if err == nil {
			p.keep(d.Key, &cachedPlan{
				generation: d.Generation, pkg: s.Package.ResourceVersion, index: s.Index,
				placed: made.Placed, avoided: avoided, epoch: epoch, plan: made, made: time.Now(),
			})
		}
		return made, err
	}, nil
}

// holdForModules leaves a deployment unchanged if its new revision needs a WebAssembly module that no node can supply.
// Otherwise a working data grid would be replaced by one that cannot answer calls.
func (p *planner) holdForModules(ctx context.Context, in *decision.Input) {
	made, before := &in.Desired.Plan, in.Stored.Revision
	if p.deps.MissingModule == nil || len(made.Units) == 0 {
		return
	}
	replacesRevision := before != nil && !before.IsPlannedAs(made.Template, made.ClassSpec)
	if !replacesRevision || !slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning }) {
		return
	}
	var urls []string
	for i := range made.Units {
		urls = append(urls, plan.ModuleURLs(made.Units[i].Functions)...)
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.StoreTimeout)
	defer cancel()
	if err := p.deps.MissingModule(ctx, urls); err != nil {
		in.Desired = status.Desired{
			Unplanned: true, Avoided: in.Stored.Deployment.AvoidedClusters,
			PlanErr: plan.Errorf(model.ReasonModuleMissing, "the change waits, and what runs goes on: %s", causeText(err)),
		}
	}
}

// matchUnits matches the planned units of in with its recorded units. It sets in.NeedsFormat if the result can be
// stored only in storage.ContentFormat.
func (p *planner) matchUnits(in *decision.Input) {
	kept := plan.MatchRecorded(in.Desired.Plan, in.Units, in.Capabilities)
	if in.Stored.Format < storage.ContentFormat && (kept.HasRenamedUnits() || len(kept.AwaitingHandover) > 0) {
		in.NeedsFormat = true
	}
	in.Desired.Plan = kept
}

// replanner returns the function for decision.Input.PlanAgain, which plans a stored revision again.
func (p *planner) replanner(in decision.Input) func(model.Revision, *plan.Plan) (plan.Plan, error) {
	return func(revision model.Revision, update *plan.Plan) (plan.Plan, error) {
		d := in.Stored.Deployment
		made, err := plan.MakeForRevision(plan.Input{Deployment: d, RecordedUnits: in.Units, Policy: p.deps.Policy, ShardType: in.ShardType}, revision, update,
			func(names []string) []plan.Cluster { return p.deps.Inventory.PlanClustersNamed(names, d.Key) })
		return plan.MatchRecorded(made, in.Units, in.Capabilities), err
	}
}

// maxCachedPlans limits the number of cached plans. Each takes some kilobytes, and thousands of deployments may be
// waiting in the call queue. A plan for a few clusters is cheap to make again.
const maxCachedPlans = 1000

// keep caches a plan, unless the cache is full. A plan for all sites is always cached, because it takes long to make.
func (p *planner) keep(key string, k *cachedPlan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.kept, key)
	if len(p.kept) < maxCachedPlans || k.plan.Everywhere() {
		p.kept[key] = k
	}
}

// keptFor returns the cached plan of a deployment or nil, and the current epoch.
func (p *planner) keptFor(key string) (*cachedPlan, uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.kept[key], p.epoch
}

// outdateAll invalidates all cached plans, because a cluster has changed.
func (p *planner) outdateAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.epoch++
}

func (p *planner) forget(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.kept, key)
}
