package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unique"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// This file adds a group to the model of the search: two members at the sites a and b, around the real ReadGroup and
// Group.Decide. The state still describes one deployment, whose unit is all that the group has at a site. So the events
// and the rules stay the same.

var (
	memberKeys = [...]string{"cart", "stock"}
	groupSites = []int{0, 1}
)

type members [len(memberKeys)]struct {
	// parts has the member's part of each of the group's images. Its image is 0 if the group lacks the member.
	parts [8]stored
	units [2]site
}

func (s *state) isGroup() bool { return s.members != unique.Handle[members]{} }

func (s *state) text() string {
	if s.isGroup() {
		return fmt.Sprintf("%+v\nmembers: %+v", *s, s.members.Value())
	}
	return fmt.Sprintf("%+v", *s)
}

func (sc *scenario) formGroup(s *state) {
	var all members
	for m := range all {
		if m == 0 || !sc.newMember {
			all[m].parts[1].image, all[m].units = 1, [2]site(s.sites[:])
		}
	}
	s.members, s.sites[2], s.status.updated = unique.Make(all), site{drained: true}, 2
}

// member returns the state as if a member were alone.
func (s *state) member(m int) state {
	own, stored := *s, s.members.Value()[m]
	own.members = unique.Handle[members]{}
	for number := range s.newest + 1 {
		r := &own.revisions[number]
		r.image, r.quality = stored.parts[r.image].image, stored.parts[r.image].quality
	}
	for i, u := range stored.units {
		u.offline, u.closed = s.sites[i].offline, s.sites[i].closed
		own.sites[i] = u
	}
	return own
}

// forMembers changes the units of each member, and sums up the sites again.
func (s *state) forMembers(change func(m int, own *state)) {
	all, views := s.members.Value(), [len(memberKeys)]state{}
	for m := range all {
		views[m] = s.member(m)
		change(m, &views[m])
		for i := range all[m].units {
			u := views[m].sites[i]
			u.offline, u.closed = false, false
			all[m].units[i] = u
		}
	}
	s.members = unique.Make(all)
	for _, i := range groupSites {
		s.sites[i] = s.sumUp(i, &views)
	}
}

// sumUp describes the members' units at a site as one unit.
func (s *state) sumUp(i int, views *[len(memberKeys)]state) site {
	sum := site{offline: s.sites[i].offline, closed: s.sites[i].closed, state: Running, okay: true, soaked: true, checked: true, mixed: true}
	for m := range views {
		own, u := &views[m], &views[m].sites[i]
		isNew := own.update().image != 0 && (u.untried || own.revisions[s.good()].image == 0)
		if isNew && u.pending && !u.serves && !own.has(i, s.newest) && !own.has(i, s.good()) {
			*u = site{} // no call is due for this record, and no repair
		}
	}
	for number := uint8(1); number <= s.newest && sum.mixed; number++ {
		sum.revision, sum.mixed = number, !views[0].has(i, number) || !views[1].has(i, number)
	}
	var odd uint8
	for m := range views {
		own, u := &views[m], views[m].sites[i]
		if !own.has(i, s.good()) && (odd == 0 || s.revisions[u.revision].rejected || u.revision < odd && !s.revisions[odd].rejected) {
			odd = max(u.revision, 1)
		}
		if u.revision == 0 {
			continue
		}
		isAffected := s.update().passed || !own.has(i, s.good()) || !own.has(i, s.newest) || u.inWave
		if isAffected && sum.state != Failing && u.state != Running {
			sum.state = u.state
		}
		sum.serves, sum.pending, sum.old = sum.serves || u.serves, sum.pending || u.pending && isAffected, max(sum.old, u.old)
		sum.okay, sum.soaked, sum.checked = sum.okay && !u.awaitsCall(), sum.soaked && u.soaked, sum.checked && u.checked
	}
	if sum.mixed { // it counts as the revision that most needs a change
		sum.revision = odd
	}
	return sum
}

// release applies a letter for each member: g, b or h for a new image that is good, bad or held, = for the one that
// was last applied, and 1 for the first. A member that has none yet gets a good one.
func (s *state) release(letters string) {
	all, last, whole := s.members.Value(), s.newest, works
	for s.revisions[last].image != last {
		last--
	}
	for m, letter := range letters {
		part := stored{image: s.newest + 1, quality: quality(max(0, strings.IndexRune("gbh", letter)))}
		if from := map[rune]uint8{'=': last, '1': 1}[letter]; all[m].parts[from].image != 0 {
			part = all[m].parts[from]
		}
		if all[m].parts[s.newest+1] = part; whole != bad {
			whole = cmp.Or(part.quality, whole)
		}
	}
	s.members = unique.Make(all)
	s.apply(whole)
}

// nextToStart returns a member whose unit is on its way at a site, or -1.
func (s *state) nextToStart(i int) int {
	for m := range memberKeys {
		if own := s.member(m); own.canStart(i) {
			return m
		}
	}
	return -1
}

// startMember follows decision.RevokeTogether: the first call that would interrupt a unit decides for all members.
func (sc *scenario) startMember(s *state, i int) {
	next := s.nextToStart(i)
	first := s.member(next).sites[i]
	decides := first.old != 0 && first.serves
	s.forMembers(func(m int, own *state) {
		switch u := &own.sites[i]; {
		case decides && u.closed && u.old != 0 && !u.serves:
			*u = site{}
		case decides && u.closed && u.old != 0:
			sc.start(own, i)
		case m == next:
			u.old = 0
			sc.start(own, i)
		case decides:
			u.old = 0
		}
	})
}

func (u *site) awaitsCall() bool { return u.called && !u.okay && !u.checkFails }

// checkMember calls the next check at a site. A bad image fails the check of the other member, which may be unchanged.
func (s *state) checkMember(i int) {
	isDone := false
	s.forMembers(func(m int, own *state) {
		if !isDone && own.sites[i].awaitsCall() {
			other := s.member(1 - m)
			own.revisions[s.newest].quality, isDone = other.update().quality, true
			own.check(i)
		}
	})
}

func (s *state) loseMember(m, i int) {
	s.forMembers(func(other int, own *state) {
		if other == m {
			own.sites[i].lose()
		}
	})
}

// readGroup is ReadGroup, with what the dispatcher adds to it.
func (sc *scenario) readGroup(s *state) Group {
	var subjects []DeploymentInput
	for m := range memberKeys {
		if m == 0 || !sc.newMember || s.newest > 1 {
			subjects = append(subjects, sc.subject(s, m))
		}
	}
	g := ReadGroup(subjects)
	for m := range g {
		own := s.member(m)
		for i := range g[m].Clusters {
			c, u := &g[m].Clusters[i], own.sites[i]
			c.Serves, c.Check.Okay = u.serves, u.okay
			if u.checkFails {
				c.Check.Failures = model.CheckFailures
			}
			if u.aged || u.state == Running && u.revision != s.newest {
				c.TimeInPhase = tick
			}
			if m == 1 && s.holdsObjects(i) {
				c.UpdateHold = objectsHold
			}
		}
	}
	return g
}

// subject returns a member as it is stored once its newest revision is.
func (sc *scenario) subject(s *state, m int) DeploymentInput {
	own := s.member(m)
	d := model.Deployment{Key: memberKeys[m], Placement: &model.Placement{Everywhere: true}, Rollout: new(sc.rollout)}
	d.Rollout.Group = "shop"
	history := s.history(&own, d)
	update := history[len(history)-1]
	d.Generation, d.Revision, d.RolloutStatus = 2, update.Revision, s.status.expand()
	d.Rollout.Paused = s.paused && (m == 0) == sc.newMember // a pause of one member is enough
	if s.isRollback() {
		d.Rollout.ReturnTo, d.Rollout.PinnedClass, d.Rollout.Withdrawn = update.ReturnTarget(), update.Class, update.Withdrawn
	}
	if s.approved {
		d.Rollout.Approved = update.Approval()
	}
	units := own.records()
	return DeploymentInput{
		Deployment: &d, History: history, Plan: new(planOf(update)), Units: units, StoredUnits: units, Defaults: Defaults{Deadline: deadlineTicks * tick},
		PlanGood: func(good model.Revision) (plan.Plan, error) { return planOf(good), nil },
		Site:     func(name string) Site { return sc.site(s, slices.Index(siteNames[:], name)) },
	}
}

// history returns a member's revisions. It has none from before it came.
func (s *state) history(own *state, d model.Deployment) History {
	h := make(History, 0, s.newest)
	for number := uint8(1); number <= s.newest; number++ {
		whole, image := s.revisions[number], own.revisions[number].image
		r := model.Revision{
			Revision: uint64(number), DeploymentKey: d.Key, Template: strconv.Itoa(int(image)), Class: &model.Class{}, Deployment: d, Withdrawn: image == 0,
			Group: model.GroupRevision{Name: "shop", Since: 1, Content: strconv.Itoa(int(whole.image))},
		}
		r.Deployment.Functions = []model.FunctionDeploymentSpec{{FunctionKey: r.Template}}
		if whole.passed {
			r.GoodSince = &before
		}
		if whole.image != number {
			r.Cause = model.ReturnCause(uint64(whole.image))
		}
		if image != 0 || len(h) > 0 {
			h = append(h, r)
		}
	}
	return h
}

func planOf(r model.Revision) plan.Plan {
	units := []model.DeploymentUnit{{ID: "unit", StandsFor: r.Template, TargetCluster: "a"}, {ID: "unit", StandsFor: r.Template, TargetCluster: "b"}}
	return plan.Plan{Template: r.Template, Functions: r.Deployment.Functions, SiteSelection: "all", Units: units}
}

// records returns those of a member's units, which change in place.
func (s *state) records() []model.UnitStatus {
	records := make([]model.UnitStatus, 0, len(groupSites))
	for _, i := range groupSites {
		u := s.sites[i]
		record := model.UnitStatus{
			ID: "unit", Cluster: siteNames[i], StandsFor: strconv.Itoa(int(s.revisions[u.revision].image)), Phase: model.UnitDeploying, Revision: uint64(u.revision),
			UnitCall:    model.UnitCall{CRMID: "unit", Stuck: u.state == Failing},
			UnitRollout: model.UnitRollout{OldRevision: uint64(u.old), InWave: u.inWave, Untried: u.untried},
		}
		switch {
		case u.revision == 0:
			continue
		case u.state == Running:
			record.Phase = model.UnitRunning
		case u.pending && u.serves:
			record.Runs = "old"
		case u.pending:
			record.Phase, record.CRMID = model.UnitPending, ""
		}
		if u.sent {
			record.Attempts = 1
		}
		records = append(records, record)
	}
	return records
}

// shared is a member's share of a decision, by site.
type shared struct {
	steps                [2]Step
	withdraws, renumbers [2]bool
}

// due returns the number of the revision that a step gives.
func (s *state) due(step Step) uint8 {
	if step.Due == DueGood {
		return s.good()
	}
	return s.newest
}

// groupDecision has the members' shares, and a step for each site: that of a member, unless only that one is repaired.
type groupDecision struct {
	Decision
	shares [len(memberKeys)]shared
}

// mostRemembered limits the memory for scenario.decisions.
const mostRemembered = 100_000

// decideForGroup is decideOnce for a group. ReadGroup takes most of the search's time, so it remembers the decisions.
func (sc *scenario) decideForGroup(s *state, o *outcome) {
	key := *s
	key.left, key.diesIn = allowance{}, 0
	d := sc.decisions[key]
	if d == nil {
		if len(sc.decisions)%mostRemembered == 0 {
			sc.decisions = map[state]*groupDecision{}
		}
		d = decideGroup(sc.readGroup(s), s.clock())
		sc.decisions[key] = d
	}
	o.at, o.Decision = groupSites, d.Decision
	if o.broken = cmp.Or(judgeShares(s, &d.shares), sc.judgeDecision(s, o.input, o.Decision)); o.broken == "" {
		sc.write(s, o, &d.shares)
	}
}

func decideGroup(g Group, clock Clock) *groupDecision {
	var shares [len(memberKeys)]shared
	sites, merged, decisions := make([]Step, len(groupSites)), g.Merge().Clusters, g.Decide(clock)
	for m, d := range decisions {
		for _, i := range groupSites {
			shares[m].withdraws[i] = d.Withdraws != nil && d.Withdraws(siteNames[i])
		}
		for i, step := range d.Steps {
			c := &g[m].Clusters[i]
			shares[m].steps[i], shares[m].renumbers[i] = step, c.HasRejectedNumber || c.Has == HasUpdate && !c.Unchanged && step.Begins == Release
			if sites[i].CallsCheck = sites[i].CallsCheck || step.CallsCheck; step.Begins != 0 && (step.Begins != Repair || merged[i].Has == HasNone) {
				sites[i].Due, sites[i].Begins, sites[i].Revocable = step.Due, step.Begins, step.Revocable
			}
		}
	}
	return &groupDecision{Decision{Status: decisions[0].Status, Steps: sites, RequeueAfter: decisions[0].RequeueAfter}, shares}
}

// write records a decision in the order of decision.Write.split, with each site in a part of its own.
func (sc *scenario) write(s *state, o *outcome, shares *[len(memberKeys)]shared) {
	was := *s
	dies := func() bool {
		if s.diesIn > 0 && *s != was {
			s.diesIn--
			was, o.died = *s, s.diesIn == 0
		}
		if o.died {
			s.changeLeader()
		}
		return o.died
	}
	decided := *s
	s.asked = s.asked || sc.rollout.Canary != nil && !s.update().passed && !s.approved && !s.has(1, s.newest)
	storesRevision := s.status.revision != s.newest || o.Status.Phase == model.RolloutComplete && !s.update().passed
	if storesRevision {
		s.recordStatus(o)
		s.forMembers(func(int, *state) {})
	}
	for _, i := range groupSites {
		if dies() {
			return
		}
		s.forMembers(func(m int, own *state) { own.carryOutShare(i, &shares[m], decided.due(shares[m].steps[i])) })
		if o.Steps[i].Begins != 0 && s.has(i, decided.newest) && !s.sites[i].offline {
			o.updated = append(o.updated, siteNames[i])
		}
	}
	if !storesRevision {
		s.recordStatus(o)
	}
}

// carryOutShare changes a member's record as the dispatcher does: by what it is due, whether or not a change begins.
func (s *state) carryOutShare(i int, share *shared, due uint8) {
	u, step := &s.sites[i], share.steps[i]
	switch {
	case share.withdraws[i]:
		*u = site{}
		return
	case step.Due == DueNeither:
	case !s.has(i, due):
		var old uint8
		if step.Revocable {
			old = cmp.Or(u.old, u.revision, 1)
		}
		*u = site{offline: u.offline, old: old, serves: u.serves, untried: u.untried || u.revision == 0, revision: due, pending: true}
	case share.renumbers[i] && step.Begins == Release:
		u.revision = due
	case share.renumbers[i]:
		u.revision = s.good()
	}
	if step.Due != DueNeither {
		u.inWave = step.InWave
	}
	u.called, u.sent = step.CallsCheck, u.revision == s.newest && (u.sent || !u.offline)
	s.tidy(i)
}

// deaths offers an event again for each gap between the parts of the writes that follow it.
func (sc *scenario) deaths(event string, after state, next func(event string, after state)) {
	if !after.isGroup() || after.left.disturbances == 0 {
		return
	}
	after.left.disturbances--
	for after.diesIn = 1; ; after.diesIn++ {
		if probe := after; !sc.reconcile(&probe).died {
			return
		}
		next(fmt.Sprintf("%s, and the leader dies in gap %d", event, after.diesIn), after)
	}
}
