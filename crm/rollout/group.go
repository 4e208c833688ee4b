package rollout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// The deployments of a group (its members) share one rollout. Merge combines their situations into one, and Decide
// evaluates the result like that of a single deployment. Each member then gets its part of the decision about each
// site.

// Group holds the situations of a group's members, or of one deployment that is in no group.
type Group []Situation

// lead returns the first member that is not withdrawn, that is, left out of the group's newest revision. That member
// supplies the values that all members have in common.
func (g Group) lead() *Situation {
	return &g[max(0, slices.IndexFunc(g, func(s Situation) bool { return !s.Withdrawn }))]
}

// Merge returns the situation of the whole group. Only its Policy, Previous and Clusters are merged.
func (g Group) Merge() Situation {
	whole := *g.lead()
	if whole.Policy.Group == "" {
		return whole
	}
	whole.Policy, whole.Previous = g.policy(), g.previous()
	whole.Clusters = g.sites(&whole.Policy)
	return whole
}

// policy merges the members' policies. The group's generation is the sum of the members' generations, so it changes
// whenever a member changes.
func (g Group) policy() Policy {
	p := g.lead().Policy
	p.Generation, p.UnknownTargets, p.UntriedMembers = 0, nil, nil
	var methods []string
	for i := range g {
		own := &g[i].Policy
		p.Generation, p.Paused, p.Fallback = p.Generation+own.Generation, p.Paused || own.Paused, max(p.Fallback, own.Fallback)
		p.MismatchMessage = cmp.Or(p.MismatchMessage, own.MismatchMessage)
		if g[i].Withdrawn {
			continue
		}
		p.Unapproved, p.OneSiteFirst = p.Unapproved || own.Unapproved, p.OneSiteFirst || own.OneSiteFirst
		p.RollsBack, p.BacksUpFirst = p.RollsBack && own.RollsBack, p.BacksUpFirst || own.BacksUpFirst
		p.Hindrance, p.GoodCheck = cmp.Or(p.Hindrance, own.Hindrance), cmp.Or(p.GoodCheck, own.GoodCheck)
		p.AllOrNone, p.UntriedMembers = p.AllOrNone || own.AllOrNone, append(p.UntriedMembers, own.UntriedMembers...)
		p.LosesObjectsElsewhere, p.UnknownTargets = p.LosesObjectsElsewhere || own.LosesObjectsElsewhere, append(p.UnknownTargets, own.UnknownTargets...)
		if own.Check != nil {
			methods = append(methods, g[i].methodOf(own.Check))
		}
	}
	if len(methods) > 0 {
		p.Check = &model.RolloutCheck{Method: strings.Join(methods, ", ")}
	}
	return p
}

func (s *Situation) methodOf(check *model.RolloutCheck) string { return check.Method + " of " + s.Key }

// previous returns the group's recorded status, or nil. All members have it, except those that have just joined.
func (g Group) previous() *model.RolloutStatus {
	var newest *model.RolloutStatus
	var generation uint64
	for i := range g {
		own := g[i].Previous
		if own == nil {
			continue
		}
		if generation += own.Generation; newest == nil || own.Revision > newest.Revision {
			newest = new(*own)
		}
	}
	if newest != nil {
		newest.Generation = generation
	}
	return newest
}

// Decide makes one decision for the whole group, and returns it split into one Decision for each member.
func (g Group) Decide(clock Clock) []Decision {
	whole := g.Merge()
	r, decided := decide(whole.Policy, whole.Previous, whole.Clusters, clock)
	if whole.Policy.Group == "" {
		return []Decision{decided}
	}
	shares := make([]Decision, len(g))
	for i := range g {
		shares[i] = decided
		shares[i].Status.Generation, shares[i].Steps = g[i].Policy.Generation, make([]Step, len(g[i].Clusters))
		shares[i].Withdraws = r.withdrawals(&g[i])
	}
	for i, c := range r.all {
		for _, p := range c.parts {
			if !p.isKeptOut {
				shares[p.memberAt].Steps[p.clusterAt] = r.share(c, r.steps[i], p)
			}
		}
	}
	return shares
}

// share derives one member's step from the step that was decided for the whole site.
func (r *round) share(c *Cluster, site Step, p part) Step {
	step := site
	step.Due, step.Begins = dueSoFar(p.Cluster), 0
	switch {
	case site.Begins == Release:
		step.Due, step.Begins = DueUpdate, Release
	case site.Begins != 0 && p.of.isNew():
		step.Due = DueNeither // the good revision has no unit for it
	case site.Begins != 0:
		if hold := r.ownHold(c, p, site.Begins); hold == (Hold{}) {
			step.Due, step.Begins = DueGood, site.Begins
		} else if !p.hasGood {
			step.GoodHold = hold
		}
	case p.isLost && c.Has != HasNone && !site.UpdateHold.isLastStep():
		r.repair(c, p, &step)
	}
	step.CallsCheck = site.CallsCheck && p.checkAt(!site.Unchecked) != nil && p.State == Running
	step.FailsCheck = site.FailsCheck && (p.Check.Failures > 0 || p.failedCheck() && !p.Check.Okay)
	if site.Due == DueNeither { // like a unit of a replaced update, it is untested if that update comes again
		step.InWave, step.FailsCheck = p.InWave, p.failedCheck()
	}
	step.FetchesModules, step.FetchesGoodModules = site.FetchesModules && !p.hasUpdate, site.FetchesGoodModules && !p.hasGood
	if !p.backsUp {
		step.BackupBeforeRevision = 0
	}
	r.recordAttempt(c, p.Cluster, &step)
	return step
}

// repair recreates the missing unit of a member. The member gets the update (the newest revision) if the other members
// at the site have the update, and otherwise the good revision (the newest one that has passed).
func (r *round) repair(c *Cluster, p part, step *Step) {
	due, alone := DueGood, *p.Cluster
	switch {
	case c.Has == HasUpdate && !r.abandoned():
		due = DueUpdate
		alone.GoodHold = p.UpdateHold
		alone.GoodNeed = p.UpdateNeed
	case r.Good == 0, p.of.isNew():
		return
	}
	if hold := r.firstHold(&alone, Repair); hold != (Hold{}) {
		step.GoodHold = hold
		return
	}
	step.Due, step.Begins = due, Repair
}

// ownGates are those gates (the functions in gates.go that make a change wait) whose inputs differ between the members
// at a site. A ReturnToGood or a Repair evaluates them for each member separately, so that one blocked member does not
// keep another member on a rejected revision.
var ownGates = []gate{unverified, planned, offline, restoring}

func (r *round) ownHold(c *Cluster, p part, change Change) Hold {
	return r.firstOf(ownGates, c.withFactsOf(p), change)
}

// withFactsOf returns a copy of a site in which the fields that ownGates read come from one member.
func (c *Cluster) withFactsOf(p part) *Cluster {
	site := *c
	site.Link, site.VolumeFull, site.InfrastructureDown = p.Link, p.VolumeFull, p.InfrastructureDown
	site.Unverified, site.Restoring, site.GoodHold = p.Unverified, p.Restoring, p.named(p.GoodHold)
	return &site
}

// leastBlockedPart returns a member that lacks the good revision at a site. It prefers a member that ownGates do not
// block.
func (r *round) leastBlockedPart(c *Cluster, change Change) part {
	at := slices.IndexFunc(c.parts, func(p part) bool { return lacksGood(p) && r.ownHold(c, p, change) == Hold{} })
	if at < 0 {
		at = slices.IndexFunc(c.parts, lacksGood) // fallbackOf has found one
	}
	return c.parts[at]
}

// isNew reports whether the group's good revision lacks the member.
func (s *Situation) isNew() bool { return s.Good != nil && s.Good.Withdrawn }

// withdrawals returns the function Decision.Withdraws for a member. The member leaves a site when the other members
// there change to a revision that does not include it.
func (r *round) withdrawals(s *Situation) func(cluster string) bool {
	if !s.Withdrawn && !s.isNew() && !r.all.any((*Cluster).isGoingBack) {
		return nil
	}
	return func(cluster string) bool {
		at, isSite := slices.BinarySearchFunc(r.all, cluster, func(c *Cluster, name string) int { return strings.Compare(c.Name, name) })
		switch {
		case !isSite:
			return s.Withdrawn
		case r.all[at].isGoingBack() && r.steps[at].Begins == 0:
			return s.cameAfter(r.all[at].ChangedFrom) && !r.all[at].ranBeforeChange(s)
		case r.steps[at].Due == DueGood:
			return s.isNew() && (s.Withdrawn || r.steps[at].Begins == ReturnToGood)
		}
		return s.Withdrawn && r.steps[at].Due == DueUpdate
	}
}

// ranBeforeChange reports whether a member served at a site when the present change began.
func (c *Cluster) ranBeforeChange(member *Situation) bool {
	return slices.ContainsFunc(c.parts, func(p part) bool { return p.of == member && p.ChangedFrom != 0 })
}
