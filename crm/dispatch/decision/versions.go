package decision

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Revisions and unit records say which version of the package they run. Nothing of that is recorded until the state
// uses versions, so that those who don't pay nothing.

func (s Stored) usesVersions() bool { return s.Format >= storage.VersionsFormat }

// ConstrainedPackages returns the packages whose versions the deployment, or one of its revisions, constrains.
func (in *Input) ConstrainedPackages() (packages []string) {
	if !in.Stored.usesVersions() || in.Desired.Deleting {
		return nil
	}
	add := func(dependencies []string) {
		for _, c := range model.ConstraintsIn(dependencies) {
			packages = append(packages, c.Package)
		}
	}
	if in.Stored.Package != nil {
		add(in.Stored.Package.Dependencies)
	}
	for i := range in.History {
		add(in.History[i].Dependencies)
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

// noteOrigin records the deployment's version in its newest revision, and reports whether that has changed the
// revision. A new pin with the same content starts no revision, so this is its only trace.
func (in Input) noteOrigin(revision *model.Revision) (changed bool) {
	d := &in.Stored.Deployment
	if !in.Stored.usesVersions() || revision.Withdrawn {
		return false
	}
	origin, was := in.History.DesiredOrigin(d, in.Stored.Package), rollout.OriginOf(revision)
	if origin.Version == was.Version && slices.Equal(origin.Dependencies, was.Dependencies) {
		return false
	}
	revision.PackageVersion, revision.Dependencies = origin.Version, origin.Dependencies
	if revision.Revision == d.Revision && d.Pin() != "" {
		revision.Repinned, revision.Promotion = d.PinnedTo() == 0, cmp.Or(d.MadeBy().Promotion, revision.Promotion)
	}
	return true
}

// markVersions records in each unit the version that it runs, and a dependency that does not fit that version.
func (in *Input) markVersions(units []model.UnitStatus, roll rolloutResult) {
	if !in.Stored.usesVersions() {
		return
	}
	d := &in.Stored.Deployment
	judge, desired := rollout.NewJudge(d, in.Providers), in.History.DesiredOrigin(d, in.Stored.Package)
	for i := range units {
		u := &units[i]
		var origin rollout.Origin
		switch own := in.History.Find(u.Revision); {
		case u.Content() == plan.UnknownContent: // it was found running, so its record's revision says nothing
		case !in.Desired.Unplanned && isPlanned(u, &in.Desired.Plan):
			origin = desired
		case roll.GoodPlan != nil && isPlanned(u, roll.GoodPlan):
			origin = rollout.OriginOf(roll.Good)
		case own != nil:
			origin = rollout.OriginOf(own)
		default:
			continue
		}
		u.PackageVersion, u.UnmetConstraint = origin.Version, ""
		if plan.CouldServe(*u) && u.Runs == "" {
			u.UnmetConstraint = judge.Mismatch(origin, u.Cluster)
		}
	}
}

func isPlanned(u *model.UnitStatus, p *plan.Plan) bool {
	planned := p.UnitIn(u.Cluster)
	return planned != nil && planned.Content() == u.Content()
}

// Provider describes the deployment to its dependents, as a recorded decision leaves it. planIndex is the log index
// from which its plan was made.
func (in *Input) Provider(decided *Decision, planIndex uint64) rollout.Provider {
	d, desired := in.Stored.Deployment, &decided.Desired
	d.RolloutStatus = decided.Observed.RolloutStatus
	made := &desired.Plan
	if desired.Unplanned {
		made = nil
	}
	p := rollout.NewProvider(&d, decided.Units, made)
	if desired.PlanErr == nil || desired.PlanErr.Reason != model.ReasonAwaitingProbes {
		p.SeenIndex, p.Unprobed = planIndex, desired.Unprobed
	}
	return p
}

// UnplannedProvider describes a deployment that this leader has not planned yet.
func (s *Stored) UnplannedProvider() rollout.Provider {
	p := rollout.NewProvider(&s.Deployment, s.Units, nil)
	for name, here := range p.Clusters {
		here.Runs = here.Runs && !s.WasRestored()
		p.Clusters[name] = here
	}
	return p
}
