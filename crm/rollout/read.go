package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Subject is a deployment with all that its rollout depends on.
type Subject struct {
	Deployment *model.Deployment
	// Package may be nil. Its classes complete the revisions that were stored without their class.
	Package *model.Package
	History History
	// Plan is the update's plan after plan.Keep, or nil if it has none. Places are the places that will be recorded.
	Plan   *plan.Plan
	Places []model.PlacedCluster
	// PlanGood returns a revision's plan for the same places, after plan.Keep.
	PlanGood func(good model.Revision) (plan.Plan, error)
	// Units are the records, sorted by cluster. Stored are those before the latest results were applied.
	Units, Stored []model.UnitStatus
	Site          func(cluster string) Site
	Defaults      Defaults
	Now           time.Time
	// Cluster is as in AtTodaysSites. Only Restored needs it, so it may be nil.
	Cluster func(name string) model.Cluster
}

// Site describes a cluster, whatever it runs.
type Site struct {
	// Eviction says why a site is Offline although its agent answers, or is "".
	Eviction string
	Link     Link
	// Silence is how long ago a site that is Online has last answered. It is 0 for a cluster without an agent.
	Silence time.Duration
	// Lost means that the cluster is offline, or has only just returned.
	Lost         bool
	Environments []string
	Window       *model.Window
}

// Situation is the input of Decide and Preview, with the revisions and plans that it was read from.
type Situation struct {
	// Key is the deployment's, and Previous is its recorded status, or nil.
	Key      string
	Previous *model.RolloutStatus
	Policy   Policy
	Clusters []Cluster
	// History holds the revisions before this decision. A member of a group has an entry for each of the group's.
	History History
	// Withdrawn means that the deployment's group asks for a revision without it. It has no Clusters then.
	Withdrawn bool
	// KeptOut is that of the update's plan.
	KeptOut []string
	// Update is the newest revision. If its number is not the deployment's yet, it is still to be stored.
	Update model.Revision
	// Amended are the earlier revisions whose standing the update changes. They are still to be stored.
	Amended []model.Revision
	// Good is the good revision, or nil. GoodPlan is its plan, or nil if it has none on these places. It is
	// the Subject's Plan if the update is the good revision.
	Good     *model.Revision
	GoodPlan *plan.Plan
	// Restored is the document that a rollback stores. It is set with FallbackRestore.
	Restored *model.Deployment
}

// Read is ReadGroup for a deployment that is in no group.
func Read(s Subject) Situation { return ReadGroup([]Subject{s})[0] }

// ReadGroup finds the two revisions of a group, and what each selected cluster has of them. It takes all members, or one
// deployment that is in no group. While some member has no plan, the plans of the others don't count.
func ReadGroup(members []Subject) Group {
	all := subjects(slices.Clone(members))
	all.align()
	isPlanned := !all.any(func(s *Subject) bool { return s.Plan == nil && !s.Deployment.IsWithdrawn() })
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
	all.findWaysBack(found)
	if all[0].Deployment.Group() != "" {
		all.agree(found)
	}
	return found
}

// read returns the situation of one member. newest is its update, or zero if the group has no plan.
func (s *Subject) read(newest model.Revision, asksReturn bool, all subjects) Situation {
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
		found.KeptOut = s.Plan.KeptOut
	}
	found.Policy = NewPolicy(d, update, s.Defaults)
	if s.Plan != nil && s.History.IsUntried(&found.Update, s.Units) {
		found.Policy.Untried = []string{d.Key}
	}
	found.Clusters = s.clusters(&found, noGood)
	return found
}

// CheckOf returns the check for the units of a revision, or nil. The document's method may be newer than the class of
// that revision. But a user who removes the check ends all calls.
func CheckOf(r *model.Revision, d *model.Deployment) *model.RolloutCheck {
	check := r.Deployment.Check()
	if d.Check() == nil || check == nil || !slices.Contains(r.Bindings, check.Method) {
		return nil
	}
	return check
}

// findGood sets Good and GoodPlan. If the good revision has no plan, it returns why.
func (s *Subject) findGood(found *Situation) (noPlan Hold) {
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

// describe completes the description of an update that has a plan.
func (s *Subject) describe(update *Update, found *Situation) {
	d, good, status := s.Deployment, found.Good, s.Deployment.RolloutStatus
	update.Unknown, update.HeldElsewhere = s.Plan.Missing(), s.Plan.HoldsElsewhere()
	update.LiftsWindows = found.Update.LiftsWindows
	isGood := update.Good == update.Revision
	// The unit of a site depends on no other site, so another selector has nothing to prove.
	update.Passed = isGood && (d.Everywhere() || good.Generation == d.Generation || sameSpec(good.Deployment, Document(*d, s.Plan)))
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

// hasReturned reports whether the rollback that made a revision has been complete. A restore does not reopen it.
func hasReturned(status *model.RolloutStatus, revision uint64) bool {
	if status == nil || status.Revision != revision || status.Return {
		return false
	}
	return status.Phase == model.RolloutComplete || status.Cause == model.CauseUnverified
}

// findFallback finds out what a rollback would do. It writes no document that would mix the good revision's
// functions with another class.
func (s *Subject) findFallback(update *Update, found *Situation, isGood bool) {
	now, good := Document(*s.Deployment, s.Plan), found.Good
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
		good = new(s.History.AtTodaysSites(*good, &now, s.Cluster))
	}
	update.Fallback, found.Restored = FallbackRestore, new(s.History.Restore(*good, &now))
}
