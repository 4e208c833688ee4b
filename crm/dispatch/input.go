package dispatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// readInputs collects the inputs of a decision about a group's members, or about a single deployment. It writes nothing
// to the store, and uses only the features that the format version of the stored state allows.
func (r *run) readInputs(ctx context.Context, members []decision.Stored, pending []decision.Pending) (g decision.Group, err error) {
	g, now := make(decision.Group, len(members)), r.now()
	clusters := clusterFacts{r: r, known: make(map[string]*clusterFact, len(members[0].Units)), windows: map[string]*model.Window{}}
	for i, s := range members {
		if g[i], err = r.readInput(ctx, s, pending[i], clusters, now); err != nil {
			return nil, err
		}
	}
	needsAll := g.NeedsHistory()
	for i := range g {
		switch s := &g[i].Stored; {
		case s.Deployment.Revision == 0, g[i].Desired.Deleting:
		case s.Revision != nil && (s.Revision.Revision == 1 || !needsAll):
			g[i].History = rollout.History{*s.Revision}
		default:
			if g[i].History, err = r.records.loadRevisions(ctx, s.Deployment.Key); err != nil {
				return nil, err
			}
		}
		if err := r.providers.read(ctx, &g[i]); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// readInput returns the input of one deployment, without its history.
func (r *run) readInput(ctx context.Context, s decision.Stored, pending decision.Pending, clusters clusterFacts, now time.Time) (decision.Input, error) {
	units := pending.Apply(s, now)
	r.inspector.AddFindings(units)
	r.fullVolumeBackups.addTo(s.Deployment.Key, units)
	r.backups.addFailures(&s.Deployment, units)
	for i := range units {
		units[i].Recovering = units[i].Losses > 0 && slices.Contains(s.Recovering, units[i].Cluster)
	}
	if r.deps.AddDeliveries != nil {
		r.deps.AddDeliveries(s.Deployment.Key, units)
	}
	recordedDefaults := s.Deployment.Defaults
	s.Deployment.Defaults = r.deps.defaultsOf(s.Deployment)
	pending.PlaceWhereFound(&s.Deployment)
	pending.TakeFoundDefaults(&s)
	if s.Deployment.Defaults.Safe && !recordedDefaults.Safe && !r.deps.allKnowDefaults() { // a node of the previous release would not raise the format
		s.Deployment.Defaults = recordedDefaults
	}
	in := decision.Input{
		Stored: s, Units: units, Defaults: r.cfg.rolloutDefaults(), StablePeriod: r.cfg.StablePeriod, Now: now,
		WaitsForSites: !r.cfg.AssumeChecksPass, RecordedDefaults: recordedDefaults,
		Cluster: clusters.specOf, Capabilities: clusters.capabilitiesOf, AllCapabilities: clusters.capabilitiesOf,
		ClusterExists: func(cluster string) bool { return clusters.of(cluster).exists },
		MayCall:       func(cluster string) bool { return clusters.of(cluster).open },
		Outage:        func(cluster string) *status.Outage { return clusters.of(cluster).outage },
		Site:          func(cluster string) rollout.Site { return clusters.of(cluster).site },
	}
	in.Backups, in.BackedUp = r.backups.statusOf(&s.Deployment, units)
	if policy := s.Deployment.EffectiveBackup(); policy != nil && r.deps.BackUpBefore != nil {
		in.BacksUpFirst, in.CollectsChanges = policy.BeforeChange, policy.Changes
		in.BackupsBefore = r.backups.states(s.Deployment.Key)
	}
	in.LeaderState = r.leaderStateOf(s.Deployment, in.Units)
	in.ShardType = shardType(s.Deployment)
	if in.ShardType != s.Deployment.ShardType && s.Format < storage.ContentFormat {
		in.NeedsFormat = true
	}
	in.DefaultCluster = r.dispatcher.defaultCluster(s.Deployment)
	err := r.planner.planDesired(ctx, &in, pending)
	if shardType := pending.LegacyShardType(&s.Deployment); err == nil && shardType != "" {
		if units := decision.ReopenAdoption(&in.Desired.Plan, in.Units); units != nil {
			in.ShardType, in.Units = shardType, units
			err = r.planner.planDesired(ctx, &in, pending)
		}
	}
	if err != nil {
		return decision.Input{}, err
	}
	noteMissingVolumes(&in)
	if err := r.verify(ctx, &in); err != nil {
		return decision.Input{}, err
	}
	r.planner.matchUnits(&in)
	in.PlanAgain = r.planner.replanner(in)
	return in, nil
}

// verify handles unit records that come from a restored backup, or that were created for units found running. It
// advances their verification against what the clusters really run, and sets in.VerificationLimits. It must run before
// plan.MatchRecorded, because it decides what the units are known to run.
func (r *run) verify(ctx context.Context, in *decision.Input) error {
	if !in.Stored.WasRestored() && !slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Verification.State != "" }) {
		return nil
	}
	var older []plan.Plan
	if in.Stored.WasRestored() && in.NeedsVerification() {
		var err error
		if older, err = r.planRevisions(ctx, in); err != nil {
			return err
		}
	}
	in.Verify(older, r.digestOf)
	return nil
}

// planRevisions plans each stored revision of a deployment, and leaves out the revisions that cannot be planned.
func (r *run) planRevisions(ctx context.Context, in *decision.Input) (plans []plan.Plan, err error) {
	var update *plan.Plan
	if !in.Desired.Unplanned {
		update = &in.Desired.Plan
	}
	history, err := r.records.loadRevisions(ctx, in.Stored.Deployment.Key)
	classes := plan.KnownClasses(history, in.Stored.Package)
	for _, revision := range history {
		if revision, known := plan.Complete(revision, in.Stored.Deployment.Project, classes...); known {
			if made, unfit := r.planner.replanner(*in)(revision, update); unfit == nil {
				plans = append(plans, made)
			}
		}
	}
	return plans, err
}

// clusterFacts caches the facts about each cluster during one reconcile, which asks for them many times. It is not safe
// for concurrent use.
type clusterFacts struct {
	r     *run
	known map[string]*clusterFact
	// windows caches the parsed maintenance windows by their text, because many clusters have the same window.
	windows map[string]*model.Window
}

// clusterFact is what a decision needs to know of a cluster. outage is nil if the cluster is reachable.
type clusterFact struct {
	exists, open bool
	outage       *status.Outage
	site         rollout.Site
	capabilities plan.Capabilities
}

// of returns the facts of a cluster.
func (c clusterFacts) of(cluster string) *clusterFact {
	if f := c.known[cluster]; f != nil {
		return f
	}
	f := &clusterFact{open: c.r.mayCall(cluster), outage: c.r.outages.of(cluster)}
	view, exists := c.r.deps.Inventory.Cluster(cluster)
	f.exists = exists
	if exists {
		f.capabilities = view.Capabilities()
	}
	switch {
	case exists && !plan.Reachable(view.Health):
		f.site.Link, f.outage = rollout.Offline, cmp.Or(f.outage, status.OutageOf(view.Health))
		f.site.PodEvictionMessage = view.Health.Eviction()
	case !f.open, view.Health.IsSilent():
		f.site.Link = rollout.Unresponsive
	case view.Health.Agent != nil && c.r.deps.SinceLastAnswer != nil:
		f.site.SinceLastAnswer = c.r.deps.SinceLastAnswer(cluster)
	}
	f.site.InOutage = f.outage != nil
	f.site.Environments = view.Spec.Environments
	f.site.Index = view.Spec.ResourceVersion
	if text := view.Spec.Window; text != "" {
		if c.windows[text] == nil {
			c.windows[text] = model.WindowOf(text)
		}
		f.site.Window = c.windows[text]
	}
	c.known[cluster] = f
	return f
}

func (c clusterFacts) specOf(cluster string) model.Cluster {
	view, _ := c.r.deps.Inventory.Cluster(cluster)
	return view.Spec
}

func (c clusterFacts) capabilitiesOf(cluster string) plan.Capabilities {
	return c.of(cluster).capabilities
}

// noteMissingVolumes sets LacksVolume in the records of running units that should have a volume by default, but keep
// their objects in memory.
func noteMissingVolumes(in *decision.Input) {
	if in.Desired.Unplanned || in.Desired.Deleting {
		return
	}
	p := &in.Desired.Plan
	lacks := p.Defaults.Volume && p.NoVolume != "" && p.ClassSpec.LeavesOutPersistent() && !in.Stored.Deployment.SeveralClusters()
	for i := range in.Units {
		u := &in.Units[i]
		u.LacksVolume = lacks && u.Volume == nil && u.Phase == model.UnitRunning
	}
}
