package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A package may constrain the versions of its dependencies. A cluster then gets a revision only once each deployment
// of the dependency that is placed there runs a version that fits. So a site that returns after weeks gets the
// versions in the right order.

// Provider describes one deployment of a package that another package depends on.
type Provider struct {
	Key, Package, Project string
	// Clusters has an entry for each cluster that the deployment's plan selects, or in which it has a unit.
	Clusters map[string]Provision
	// SeenIndex is the log index up to which its plan has seen the documents of clusters, or 0 if it has no plan yet.
	// Unprobed are the clusters that the plan may still select after their first probe.
	SeenIndex uint64
	Unprobed  []string
}

// Provision is the state of a Provider in one cluster.
type Provision struct {
	// Version is the version of the unit that serves, and OldVersion that of an older one that still may. Either is ""
	// if there is no such unit, or if its version is unknown.
	Version, OldVersion string
	// IsPlaced means that the deployment is meant to run there. Runs means that Version runs, and no change is under way.
	IsPlaced, Runs bool
	// IsBehind means that the deployment's own rollout goes on without the cluster.
	IsBehind bool
}

// NewProvider describes a deployment by its status and its sorted unit records. p is its plan. If p is nil, the
// deployment counts as placed where it has units.
func NewProvider(d *model.Deployment, units []model.UnitStatus, p *plan.Plan) Provider {
	provider := Provider{Key: d.Key, Package: d.PackageName, Project: d.Project, Clusters: make(map[string]Provision, len(units))}
	for i := range units {
		if name := units[i].Cluster; i == 0 || name != units[i-1].Cluster {
			here := provisionOf(plan.UnitsIn(units, name))
			here.IsPlaced = p == nil && d.DeletionRequestedAt == nil
			provider.Clusters[name] = here
		}
	}
	for i := 0; p != nil && i < len(p.Units); i++ {
		here := provider.Clusters[p.Units[i].TargetCluster]
		here.IsPlaced = true
		provider.Clusters[p.Units[i].TargetCluster] = here
	}
	for _, name := range d.RolloutStatus.BehindClusters() {
		here := provider.Clusters[name]
		here.IsBehind = true
		provider.Clusters[name] = here
	}
	return provider
}

func provisionOf(there []model.UnitStatus) (here Provision) {
	newest := newestServing(there)
	if newest == nil {
		return here
	}
	isInDoubt := newest.Verification.State == model.Unverified || newest.Verification.State == model.Differs
	here.Runs = newest.RunsVersion() && !newest.OldPods && !isInDoubt
	if newest.Runs == "" {
		here.Version = newest.PackageVersion
	}
	for i := range there {
		old := &there[i]
		isGone := old.CRMID == "" || old.Reason == model.ReasonMachineLost
		if old != newest && !isGone && old.PackageVersion != here.Version {
			here.OldVersion = old.PackageVersion
		}
	}
	return here
}

// HasSeen reports whether the provider's plan has decided about a cluster, whose document last changed at this index.
func (p *Provider) HasSeen(cluster string, index uint64) bool {
	return p.Clusters[cluster].IsPlaced || p.SeenIndex > 0 && p.SeenIndex >= index && !slices.Contains(p.Unprobed, cluster)
}

// Origin is the version of a package that some content comes from.
type Origin struct {
	Version      string
	Dependencies []string
}

// OriginOf returns the origin of a stored revision, which may be nil.
func OriginOf(r *model.Revision) Origin {
	if r == nil {
		return Origin{}
	}
	return Origin{r.PackageVersion, r.Dependencies}
}

// DesiredOrigin returns the origin of the content that a deployment asks for. pkg is its package, or the version that
// it pins, and may be nil. A rollback that has copied a class keeps the origin of its target.
func (h History) DesiredOrigin(d *model.Deployment, pkg *model.Package) Origin {
	if pkg == nil || d.PinnedClass() != nil {
		return OriginOf(cmp.Or(h.Find(d.PinnedTo()), h.Find(d.Revision)))
	}
	return Origin{pkg.VersionName(), pkg.Dependencies}
}

// Judge compares the constraints of one deployment with what its dependencies run. It remembers its answers, because
// thousands of clusters run a few versions. It is for one goroutine.
type Judge struct {
	d         *model.Deployment
	providers []Provider
	allows    map[[3]string]bool
}

// NewJudge returns the Judge of a deployment. It ignores the providers of projects that the deployment may not use.
func NewJudge(d *model.Deployment, providers []Provider) Judge {
	isForeign := func(p Provider) bool { return p.Project != d.Project && p.Project != model.SharedProject }
	return Judge{d, slices.DeleteFunc(slices.Clone(providers), isForeign), map[[3]string]bool{}}
}

// fits reports whether a version satisfies a constraint. The empty version is left to the caller, and fits.
func (j Judge) fits(c model.Constraint, version string) bool {
	question := [3]string{c.Package, c.Range, version}
	if _, isKnown := j.allows[question]; !isKnown {
		j.allows[question] = version == "" || c.Allows(version)
	}
	return j.allows[question]
}

// Need says why some content must wait for a dependency in one cluster. The zero value means that it need not.
type Need struct {
	Hold Hold
	// IsBehind means that the dependency's rollout goes on without the cluster, so that this one does too.
	IsBehind bool
	// GoesBack means that the content is older than what the cluster has, so that a change to it can be a rollback.
	GoesBack bool
}

// need returns what the content of an origin waits for in a cluster, whose document last changed at this index.
func (j Judge) need(origin Origin, cluster string, index uint64) Need {
	for _, c := range model.ConstraintsIn(origin.Dependencies) {
		for i := range j.providers {
			p := &j.providers[i]
			if p.Package != c.Package {
				continue
			}
			if obstacle := j.obstacle(c, p, cluster, index); obstacle != "" {
				return Need{Hold: Hold{model.CauseDependency, j.text(origin, c, p, obstacle), UntilFactsChange}, IsBehind: p.Clusters[cluster].IsBehind}
			}
		}
	}
	return Need{}
}

// obstacle says how a provider fails to meet a constraint in a cluster, or returns "".
func (j Judge) obstacle(c model.Constraint, p *Provider, cluster string, index uint64) string {
	switch here := p.Clusters[cluster]; {
	case !p.HasSeen(cluster, index):
		return "has yet to be planned for it"
	case !here.IsPlaced:
		return ""
	case !j.fits(c, here.Version):
		return "runs " + here.Version
	case !j.fits(c, here.OldVersion):
		return "still runs " + here.OldVersion
	case !here.Runs:
		return "does not run such a version yet"
	}
	return ""
}

// Mismatch says which dependency runs in a cluster with a version that the origin rules out, or returns "".
func (j Judge) Mismatch(origin Origin, cluster string) string {
	for _, c := range model.ConstraintsIn(origin.Dependencies) {
		for i := range j.providers {
			p := &j.providers[i]
			if version := p.Clusters[cluster].Version; p.Package == c.Package && !j.fits(c, version) {
				return j.text(origin, c, p, "runs "+version)
			}
		}
	}
	return ""
}

func (j Judge) text(origin Origin, c model.Constraint, p *Provider, state string) string {
	return fmt.Sprintf("%s %s needs %s %s, and deployment %s %s", j.d.PackageName, cmp.Or(origin.Version, model.Latest), c.Package, c.Range, p.Key, state)
}

// readNeeds sets what the update and the good revision wait for in each cluster. A rollback never waits. But a cluster
// that has missed the rollback's target, for example because it was offline, gets a version that is new to it, and waits.
func (s *DeploymentInput) readNeeds(found *Situation) {
	if len(s.Providers) == 0 {
		return
	}
	d, judge := s.Deployment, NewJudge(s.Deployment, s.Providers)
	update, good := s.History.DesiredOrigin(d, s.Package), OriginOf(found.Good)
	if found.Policy.Good == found.Policy.Revision && s.Plan != nil {
		good = update
	}
	target := s.History.Find(d.PinnedTo())
	isRollback := target != nil && s.Plan != nil && !found.Policy.Passed && target.IsPlannedAs(s.Plan.Template, s.Plan.ClassSpec)
	for i := range found.Clusters {
		c := &found.Clusters[i]
		c.HasRunHere = !plan.NeverRanIn(s.Units, c.Name) || !plan.NeverRanIn(s.StoredUnits, c.Name)
		if c.Has == HasUpdate {
			continue
		}
		index := s.Site(c.Name).Index
		c.GoodNeed = judge.need(good, c.Name, index)
		if c.GoodNeed.Hold.Cause != "" {
			c.GoodNeed.GoesBack = found.Good == nil || cmp.Or(found.Good.ReturnTarget(), found.Good.Revision) < c.Revision
		}
		if !isRollback || c.Revision <= target.Revision {
			c.UpdateNeed = judge.need(update, c.Name, index)
		}
	}
}

// dependency is the gate that holds a release, a catch-up or a first unit until the cluster runs what it depends on.
// It comes before the gate for waves, so that such a cluster takes no place in a wave.
func dependency(_ *round, c *Cluster, change Change) Hold {
	switch {
	case change == Release:
		return c.UpdateNeed.Hold
	case change == CatchUp, change == Repair && !c.HasRunHere, change == ReturnToGood && !c.GoodNeed.GoesBack:
		return c.GoodNeed.Hold
	}
	return Hold{}
}

// awaitsDependency reports whether a cluster that answers lacks the update, and can't get it because of a dependency.
func (c *Cluster) awaitsDependency() bool {
	return c.online() && c.Has != HasUpdate && c.UpdateNeed.Hold.Cause != ""
}

// followsDependency reports whether the rollout goes on without a cluster, because that of its dependency does.
func (c *Cluster) followsDependency() bool { return c.Has != HasUpdate && c.UpdateNeed.IsBehind }
