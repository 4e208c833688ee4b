package rollout

import (
	"cmp"
	"time"
	"unique"

	"github.com/oprc/oprc-pm/model"
)

// This file models a small fleet for the search: the store, the units and the dispatcher around the real Decide.

const (
	// A soak takes one tick, and the deadline two.
	tick          = time.Minute
	deadlineTicks = 2
	// heldSite is where a held image would lose objects.
	heldSite = 1
)

var siteNames = [...]string{"a", "b", "c"}

// quality is how an image behaves. A bad one fails its check, or never starts if there is no check.
type quality uint8

const (
	works quality = iota
	bad
	losesObjects
)

// stored is a revision. A rollback has the image of its target.
type stored struct {
	// image is the number of the revision that first had this content.
	image            uint8
	quality          quality
	passed, rejected bool
}

// site is a cluster with its unit.
type site struct {
	// falters means that it is silent, and not offline yet.
	drained, offline, falters bool
	// revision is that of the unit's record, or 0 if there is none. pending means that the cluster lacks the unit.
	revision                       uint8
	state                          State
	pending, serves, untried       bool
	sent, inWave, okay, checkFails bool
	// closed means that its window is. old is the revision that serves while a change can still be revoked, or 0.
	closed bool
	old    uint8
	// aged means that the leader has seen the unit run for a soak.
	aged bool
	// soaked and checked are what has really happened to the unit. Only the rules read them.
	soaked, checked bool
	// mixed means that the members of a group have no revision in common. called means that a member's check is due.
	mixed, called bool
}

// recorded is a status without its texts and times.
type recorded struct {
	phase                       model.RolloutPhase
	reason                      model.RolloutReason
	cause                       model.RolloutCause
	revision, updated           uint8
	behind, lost, missed        [len(siteNames)]bool
	unapproved, returns, proven bool
	// outdated means that the deployment has a newer generation.
	outdated bool
}

// allowance counts the events that a history may still have.
type allowance struct{ applies, undos, pauses, disturbances uint8 }

// state is all that decides how a history goes on. It is comparable, and has no timestamps.
type state struct {
	revisions [8]stored
	newest    uint8
	sites     [len(siteNames)]site
	status    recorded
	stalled   uint8
	// paused, approved and allowed are the user's word on the newest revision. asked means that it needs an approval.
	paused, approved, allowed, asked bool
	left                             allowance
	// members is set for a group, and sites then sums them up. The leader dies when diesIn has counted down the gaps
	// between the parts of its writes.
	members unique.Handle[members]
	diesIn  uint8
}

// scenario is a policy under which the search runs.
type scenario struct {
	rollout    model.Rollout
	everywhere bool
	// isHindered means that a rollback can't be written.
	isHindered bool
	// windows has a letter for each site: w if it has a window, and f if it is frozen.
	windows string
	// releases makes it a group, see release. newMember means that the second member comes with the first of them.
	releases  []string
	newMember bool
	decisions map[state]*groupDecision
}

// The time of the search stands still, so a window opens and closes by being replaced.
var openWindow, closedWindow = model.WindowOf("00:00-24:00 UTC"), model.WindowOf("12:00-13:00 UTC")

func (sc *scenario) hasWindow(i int) bool { return i < len(sc.windows) && sc.windows[i] == 'w' }

func (sc *scenario) isFrozen(i int) bool { return i < len(sc.windows) && sc.windows[i] == 'f' }

func (sc *scenario) firstState(disturbances uint8) state {
	s := state{newest: 1, left: allowance{2, 1, 1, disturbances}, status: recorded{phase: model.RolloutComplete, revision: 1, updated: 3}}
	s.revisions[1] = stored{image: 1, passed: true}
	for i := range s.sites {
		s.sites[i] = site{revision: 1, state: Running, serves: true}
	}
	if sc.releases != nil {
		sc.formGroup(&s)
	}
	return s
}

func (s *state) update() stored { return s.revisions[s.newest] }

// goodBefore returns the newest revision up to a number that has passed and is not rejected.
func (s *state) goodBefore(number uint8) uint8 {
	for number > 0 && (!s.revisions[number].passed || s.revisions[number].rejected) {
		number--
	}
	return number
}

func (s *state) good() uint8 { return s.goodBefore(s.newest) }

func (s *state) isRollback() bool { return s.update().image != s.newest }

func (s *state) has(i int, revision uint8) bool {
	return !s.sites[i].mixed && s.revisions[s.sites[i].revision].image == s.revisions[revision].image
}

func (s *state) holdsObjects(i int) bool {
	return s.update().quality == losesObjects && !s.allowed && i == heldSite && s.sites[i].revision != 0
}

func (s *state) add(r stored) {
	s.newest++
	s.revisions[s.newest], s.approved, s.allowed, s.asked = r, false, false, false
	if s.isGroup() { // the results of a check belong to the group's revision
		s.forUnits(func(u *site) { u.okay, u.checkFails, u.checked = false, false, false })
	}
}

func (s *state) apply(q quality) {
	if s.status.proven && s.status.revision == s.newest {
		s.revisions[s.newest].passed = true
	}
	s.add(stored{image: s.newest + 1, quality: q})
}

func (s *state) rollBack(target uint8) {
	for between := target + 1; between <= s.newest; between++ {
		s.revisions[between].rejected = true
	}
	s.add(stored{image: s.revisions[target].image, passed: true})
	s.paused = false
}

// undoTarget returns the revision that rollout undo chooses, or 0.
func (s *state) undoTarget() uint8 {
	target := s.good()
	for target > 0 && s.revisions[target].image == s.update().image {
		target = s.goodBefore(target - 1)
	}
	return target
}

// input is what Read would give to Decide. at has the index of each cluster's site.
type input struct {
	policy   Policy
	previous *model.RolloutStatus
	clusters []Cluster
	at       []int
}

func (sc *scenario) read(s *state) input {
	if s.isGroup() {
		whole := sc.readGroup(s).Merge()
		return input{whole.Policy, whole.Previous, whole.Clusters, groupSites}
	}
	passed, complete := s.update().passed, s.status.revision == s.newest && s.status.phase == model.RolloutComplete
	update := Update{
		Generation: 2, Revision: uint64(s.newest), Good: uint64(s.good()), Passed: passed, Rollback: s.isRollback() && !complete,
		Unapproved: sc.rollout.Canary != nil && !passed && !s.approved, Fallback: FallbackRestore,
	}
	if passed {
		update.Fallback = FallbackSame
	} else if sc.isHindered {
		update.Fallback = FallbackHindered
	}
	d := model.Deployment{Rollout: new(sc.rollout), Placement: &model.Placement{Everywhere: sc.everywhere}}
	d.Rollout.Paused = s.paused
	in := input{policy: NewPolicy(&d, update, Defaults{Deadline: deadlineTicks * tick}), previous: s.status.expand()}
	for i := range s.sites {
		if !s.sites[i].drained {
			in.clusters, in.at = append(in.clusters, sc.cluster(s, i)), append(in.at, i)
		}
	}
	return in
}

func (sc *scenario) site(s *state, i int) (there Site) {
	if s.sites[i].offline {
		there.Link = Offline
	} else if s.sites[i].falters {
		there.Link = Unresponsive
	}
	switch {
	case sc.isFrozen(i):
		there.Window = neverOpen
	case s.sites[i].closed:
		there.Window = closedWindow
	case sc.hasWindow(i):
		there.Window = openWindow
	}
	return there
}

// Only a status that shows progress gets the time of this clock.
func (s *state) clock() Clock { return Clock{Now: before, StalledFor: time.Duration(s.stalled) * tick} }

func (sc *scenario) cluster(s *state, i int) Cluster {
	u := &s.sites[i]
	c := Cluster{
		Name: siteNames[i], State: u.state, Revision: uint64(u.revision), Serves: u.serves, NeverRanHere: u.untried,
		Canary: sc.rollout.IsCanary(siteNames[i], nil), Unchanged: s.update().passed,
	}
	there := sc.site(s, i)
	c.Link, c.Window, c.Down = there.Link, there.Window, u.state == Failing && u.old == 0
	if u.aged {
		c.TimeInPhase = tick
	}
	if s.holdsObjects(i) {
		c.UpdateHold = objectsHold
	}
	switch {
	case s.has(i, s.newest):
		c.Has, c.InWave, c.UpdateSent, c.Check.Okay = HasUpdate, u.inWave, u.sent && u.revision == s.newest, u.okay
		if u.checkFails {
			c.Check.Failures = model.CheckFailures
		}
	case s.has(i, s.good()):
		c.Has = HasGood
	case u.revision == 0, u.pending && !u.serves:
	case s.revisions[u.revision].rejected:
		c.Has = HasRejected
	case u.revision < s.good():
		c.Has, c.RunsOlderRevision = HasOlder, true
	default:
		c.Has = HasOther
	}
	return c
}

func (r recorded) expand() *model.RolloutStatus {
	names := func(set [len(siteNames)]bool) *[]string {
		var list []string
		for i, in := range set {
			if in {
				list = append(list, siteNames[i])
			}
		}
		return listOf(list)
	}
	status := &model.RolloutStatus{
		Phase: r.phase, Reason: r.reason, Cause: r.cause, Generation: 2, Revision: uint64(r.revision), Updated: uint32(r.updated),
		Behind: names(r.behind), Lost: names(r.lost), Missed: names(r.missed), Unapproved: r.unapproved, Return: r.returns,
	}
	if r.outdated {
		status.Generation--
	}
	return status
}

func record(status *model.RolloutStatus) recorded {
	set := func(names []string) (set [len(siteNames)]bool) {
		for _, name := range names {
			set[name[0]-'a'] = true
		}
		return set
	}
	return recorded{
		phase: status.Phase, reason: status.Reason, cause: status.Cause, revision: uint8(status.Revision), updated: uint8(status.Updated),
		behind: set(status.BehindClusters()), lost: set(status.LostClusters()), missed: set(status.MissedClusters()),
		unapproved: status.Unapproved, returns: status.Return, proven: status.Proven,
	}
}

// outcome is the last decision of a reconcile, with all that began in it.
type outcome struct {
	input
	Decision
	// updated lists the clusters that began to get the update.
	updated []string
	// broken is the first rule that a decision broke, or "".
	broken string
	// died means that the leader has recorded only a part of the decision.
	died bool
}

// reconcile decides and records until nothing more changes, as the dispatcher does after each event.
func (sc *scenario) reconcile(s *state) (o outcome) {
	for range 6 {
		was := *s
		if sc.decideOnce(s, &o); o.broken != "" || o.died {
			return o
		}
		if *s == was {
			o.broken = cmp.Or(sc.judgeRest(s, o), judgeMembersAtRest(s, o))
			return o
		}
	}
	o.broken = "the decisions do not come to rest"
	return o
}

func (sc *scenario) decideOnce(s *state, o *outcome) {
	if s.isGroup() {
		sc.decideForGroup(s, o)
		return
	}
	o.input = sc.read(s)
	o.Decision = Decide(o.policy, o.previous, o.clusters, s.clock())
	if o.broken = sc.judgeDecision(s, o.input, o.Decision); o.broken == "" {
		s.carryOut(o)
	}
}

func (s *state) carryOut(o *outcome) {
	for at, step := range o.Steps {
		i := o.at[at]
		u := &s.sites[i]
		if step.Begins != 0 {
			var old uint8
			if step.Revocable && u.serves {
				old = cmp.Or(u.old, u.revision)
			}
			*u = site{offline: u.offline, falters: u.falters, closed: u.closed, old: old, serves: u.serves, untried: u.untried, revision: s.newest, pending: true}
			if step.Due == DueGood {
				u.revision = s.good()
			}
			if s.has(i, s.newest) && !u.offline {
				o.updated = append(o.updated, siteNames[i])
			}
		}
		u.inWave, u.sent = step.InWave, u.revision == s.newest && (u.sent || !u.offline)
		s.asked = s.asked || o.policy.Unapproved && !o.clusters[at].Canary && !s.has(i, s.newest)
		s.tidy(i)
	}
	s.recordStatus(o)
}

// tidy clears what nobody looks at any more, because equal states must compare equal.
func (s *state) tidy(i int) {
	u := &s.sites[i]
	if !u.inWave {
		u.okay, u.checkFails, u.aged = false, false, false
	}
	if s.update().passed || !s.has(i, s.newest) {
		u.soaked, u.checked, u.sent = false, false, false
	}
}

func (s *state) recordStatus(o *outcome) {
	if s.status = record(&o.Status); !o.Status.Since.IsZero() {
		s.stalled = 0
	}
	switch o.Status.Phase {
	case model.RolloutComplete:
		s.revisions[s.newest].passed, s.approved, s.asked = true, false, false
	case model.RolloutRolledBack:
		s.rollBack(s.good())
	}
}

// canStart reports whether the unit of a site is on its way.
func (s *state) canStart(i int) bool {
	if s.isGroup() {
		return s.nextToStart(i) >= 0
	}
	u := &s.sites[i]
	return u.revision != 0 && u.state == Starting && !u.offline && !u.falters && (s.has(i, s.newest) || s.has(i, s.good()))
}

func (sc *scenario) start(s *state, i int) {
	if s.isGroup() {
		sc.startMember(s, i)
		return
	}
	u := &s.sites[i]
	if u.old != 0 && u.closed {
		*u = site{closed: true, revision: u.old, state: Running, serves: true}
		return
	}
	if u.old, u.pending, u.state = 0, false, Failing; s.revisions[u.revision].quality != bad || sc.rollout.Check != nil {
		u.state, u.serves, u.untried = Running, true, false
	}
}

func (s *state) check(i int) {
	if s.isGroup() {
		s.checkMember(i)
		return
	}
	u := &s.sites[i]
	u.checkFails = s.update().quality == bad
	u.okay, u.checked = !u.checkFails, !u.checkFails
}

// wait lets the time pass until the next decision is due.
func (s *state) wait(d time.Duration) {
	if s.status.phase == model.RolloutProgressing {
		s.stalled = min(deadlineTicks, s.stalled+uint8(d/tick))
	}
	s.forUnits(func(u *site) {
		if u.state == Running && u.inWave {
			u.aged, u.soaked = true, true
		}
	})
}

func (s *state) forUnits(change func(*site)) {
	if s.isGroup() {
		s.forMembers(func(_ int, own *state) { own.forUnits(change) })
		return
	}
	for i := range s.sites {
		change(&s.sites[i])
	}
}

func (u *site) lose() {
	u.state, u.pending, u.serves, u.okay, u.aged, u.old = Starting, true, false, false, false, 0
}

func (s *state) changeLeader() {
	s.stalled = 0
	s.forUnits(func(u *site) { u.okay, u.checkFails, u.aged = false, false, false })
}

// forgetChecks is what a new generation does.
func (s *state) forgetChecks() {
	s.forUnits(func(u *site) { u.okay, u.checkFails = false, false })
}

// edit stores a new generation of the deployment.
func (s *state) edit() {
	s.status.outdated = true
	s.forgetChecks()
}
