package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// DeploymentInput is the input of Read: a deployment with everything that its rollout depends on.
type DeploymentInput struct {
	Deployment *model.Deployment
	// Package may be nil. If a revision was stored without its class, the class is taken from Package.
	Package *model.Package
	History History
	// Plan is the plan of the update (the newest revision), after plan.MatchRecorded has matched it with the recorded
	// units, or nil if there is no plan. Places is the placement that will be recorded.
	Plan   *plan.Plan
	Places []model.PlacedCluster
	// PlanGood plans an earlier revision for the same placement, and completes the result with plan.MatchRecorded.
	PlanGood func(good model.Revision) (plan.Plan, error)
	// Units are the unit records, sorted by cluster. StoredUnits are the same records before the latest results from
	// the clusters were applied.
	Units, StoredUnits []model.UnitStatus
	// Providers are the deployments of the packages whose versions the deployment constrains.
	Providers []Provider
	// Site returns the description of a cluster.
	Site     func(cluster string) Site
	Defaults Defaults
	Now      time.Time
	// Cluster returns a cluster by name, or the zero value if the name is unknown. It is needed only for
	// rollbacks, so it may be nil.
	Cluster func(name string) model.Cluster
}

// Site holds the facts about a cluster that do not depend on any deployment.
type Site struct {
	// PodEvictionMessage says why the site's pods were evicted, or is "". Such a site counts as Offline although its
	// agent answers.
	PodEvictionMessage string
	// Link is the state of the connection to the cluster.
	Link Link
	// SinceLastAnswer is how long ago a site that is Online last answered. It is 0 for a cluster without an agent.
	SinceLastAnswer time.Duration
	// Index is the log index at which the cluster's document last changed.
	Index uint64
	// InOutage means that the cluster is offline, or has only just come back.
	InOutage     bool
	Environments []string
	Window       *model.Window
}

// Situation is the input of Decide and Preview for one deployment, together with the revisions and plans that it was
// computed from.
type Situation struct {
	// Key is the deployment's key. Previous is its recorded rollout status, or nil.
	Key      string
	Previous *model.RolloutStatus
	Policy   Policy
	Clusters []Cluster
	// History holds the revisions from before this decision. If the deployment is a member of a group (deployments that
	// share one rollout), History has an entry for each revision of the group.
	History History
	// Withdrawn means that the group's newest revision does not include this deployment. Clusters is then empty.
	Withdrawn bool
	// ExcludedSites are the sites that match placement.everywhere, but take no new unit. They come from the update's
	// plan.
	ExcludedSites []string
	// Update is the newest revision. If its number is higher than the deployment's Revision, it has yet to be stored.
	Update model.Revision
	// Amended are the earlier revisions that the update rejects, or whose good status it removes. They have yet to be
	// stored.
	Amended []model.Revision
	// Good is the good revision (the newest one that has passed), or nil. GoodPlan is its plan, or nil if it cannot be
	// planned for the current placement. If the update is the good revision, GoodPlan is DeploymentInput.Plan.
	Good     *model.Revision
	GoodPlan *plan.Plan
	// RollbackDocument is the deployment document that a rollback would store. It is set with FallbackRestore.
	RollbackDocument *model.Deployment
}

// Read computes the Situation of a deployment that is in no group. See ReadGroup.
func Read(s DeploymentInput) Situation { return ReadGroup([]DeploymentInput{s})[0] }

// ReadGroup finds the update and the good revision of a group, and determines which of them each selected cluster has.
// It takes all members, or one deployment that is in no group. While some member has no plan, the plans of the other
// members are ignored.
func ReadGroup(members []DeploymentInput) Group {
	all := subjects(slices.Clone(members))
	all.align()
	isPlanned := !all.any(func(s *DeploymentInput) bool { return s.Plan == nil && !s.Deployment.IsWithdrawn() })
	updates, asksReturn := make([]model.Revision, len(all)), false
	if isPlanned {
		updates, asksReturn = all.updates()
	}
	found := make(Group, len(all))
	for i, s := range all {
		if !isPlanned || s.Deployment.IsWithdrawn() {
			s.Plan = nil
		}
		found[i] = s.read(updates[i], asksReturn, all)
	}
	all.findRevertTargets(found)
	if all[0].Deployment.Group() != "" {
		all.shareGroupState(found)
	}
	return found
}

// read returns the situation of one member. newest is its update, or zero if the group has no plan.
func (s *DeploymentInput) read(newest model.Revision, asksReturn bool, all subjects) Situation {
	d := s.Deployment
	found := Situation{Key: d.Key, Previous: d.RolloutStatus, History: s.History, Withdrawn: d.IsWithdrawn(), Update: newest}
	update := Update{Generation: d.Generation, Revision: cmp.Or(newest.Revision, d.Revision), Unplanned: newest.Revision == 0, Rollback: asksReturn}
	if !update.Unplanned {
		if update.Revision != d.Revision {
			s.History = append(slices.Clip(s.History), newest)
		}
		found.Amended = s.amend(&found.Update, all)
	}
	noGood := s.findGood(&found)
	if found.Good != nil {
		update.Good, update.GoodOrigin = found.Good.Revision, s.History.originOf(found.Good)
		update.GoodIsProvisional, update.GoodCheck = found.Good.Provisional, CheckOf(found.Good, d)
	}
	if s.Plan != nil {
		s.describe(&update, &found)
		found.ExcludedSites = s.Plan.ExcludedSites
	}
	found.Policy = NewPolicy(d, update, s.Defaults)
	if s.Plan != nil && s.History.IsUntried(&found.Update, s.Units) {
		found.Policy.UntriedMembers = []string{d.Key}
	}
	found.Clusters = s.clusters(&found, noGood)
	s.readNeeds(&found)
	return found
}

// CheckOf returns the check (a method call that must succeed) for the units of revision r, or nil. It uses the
// revision's own check, because the method that the current document d names may not exist in that revision's class. If
// the user has removed the check from d, no revision is checked.
func CheckOf(r *model.Revision, d *model.Deployment) *model.RolloutCheck {
	check := r.Deployment.Check()
	if d.Check() == nil || check == nil || !slices.Contains(r.Bindings, check.Method) {
		return nil
	}
	return check
}

// findGood sets Good and GoodPlan. If the good revision has no plan, it returns why.
func (s *DeploymentInput) findGood(found *Situation) (noPlan Hold) {
	if found.Good = s.History.Good(); found.Good == nil || found.Good.Withdrawn || found.Withdrawn {
		return Hold{}
	}
	if s.Plan != nil && found.Good.Revision == found.Update.Revision {
		found.GoodPlan = s.Plan
		return Hold{}
	}
	good, known := plan.Complete(*found.Good, s.Deployment.Project, plan.KnownClasses(s.History, s.Package)...)
	found.Good = &good
	if !known {
		text := fmt.Sprintf("the class of revision %d was not stored, so apply the former package to go back to it", good.Revision)
		return Hold{model.CauseGoodUnplanned, text, UntilUserActs}
	}
	made, err := s.PlanGood(good)
	if err != nil {
		return Hold{model.CauseGoodUnplanned, fmt.Sprintf("revision %d can't run there: %v", good.Revision, err), UntilUserActs}
	}
	found.GoodPlan = &made
	return Hold{}
}

// describe fills in the remaining fields of an update that has a plan.
func (s *DeploymentInput) describe(update *Update, found *Situation) {
	d, good, status := s.Deployment, found.Good, s.Deployment.RolloutStatus
	update.UnknownTargets, update.LosesObjectsElsewhere = s.Plan.MissingTargets(), s.Plan.WaitsForDeselectedCluster()
	update.LiftsWindows = found.Update.LiftsWindows
	isGood := update.Good == update.Revision
	// With placement.everywhere, the unit of a site depends on no other site, so a revision need not pass again when
	// the selector changes.
	update.Passed = isGood && (d.Everywhere() || good.Generation == d.Generation || sameSpec(good.Deployment, DocumentForRevision(*d, s.Plan)))
	update.Rollback = update.Rollback && update.Passed && !hasReturned(status, update.Revision)
	// The first revision needs no approval, because it replaces nothing.
	hasCanaries := len(d.Rollout.Canaries()) > 0 && update.Revision > 1
	update.Unapproved = hasCanaries && !isGood && d.Rollout.Approved != found.Update.Approval()
	switch {
	case good == nil:
	case good.Withdrawn: // see restoreAll
		update.Fallback = FallbackRestore
	case update.Passed:
		update.Fallback = FallbackSame
	default:
		s.findFallback(update, found, isGood)
	}
}

// hasReturned reports whether the rollback that created a revision has completed. After the control plane is restored
// from a backup, the status shows CauseUnverified instead of Complete, and the rollback still counts as completed.
func hasReturned(status *model.RolloutStatus, revision uint64) bool {
	if status == nil || status.Revision != revision || status.Return {
		return false
	}
	return status.Phase == model.RolloutComplete || status.Cause == model.CauseUnverified
}

// findFallback determines what a rollback would do. It produces no document that would combine the good revision's
// functions with another class.
func (s *DeploymentInput) findFallback(update *Update, found *Situation, isGood bool) {
	now, good := DocumentForRevision(*s.Deployment, s.Plan), found.Good
	sameClass := isGood || good.Runs(s.Plan.ClassSpec)
	if sameClass && sameSpec(good.Deployment, now) {
		update.Fallback = FallbackSame
		return
	}
	if good.Class == nil && !sameClass {
		update.Fallback, update.Hindrance = FallbackHindered, fmt.Sprintf("revision %d can't be restored", good.Revision)
		return
	}
	if now.Everywhere() && !s.Plan.DropsSites && s.Cluster != nil {
		good = new(s.History.WithCurrentSites(*good, &now, s.Cluster))
	}
	allowed, _ := WithAllowedPlacement(*good, &now, s.Cluster)
	update.Fallback, found.RollbackDocument = FallbackRestore, new(s.History.Restore(allowed, &now))
}
