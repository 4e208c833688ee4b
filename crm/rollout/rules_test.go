package rollout

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// This file states the rules of DESIGN.md in terms of the model, without the code that is tested. Each
// function returns the rule that is broken, or "".

// judgeDecision judges a decision before it is carried out.
func (sc *scenario) judgeDecision(s *state, in input, d Decision) string {
	released := 0
	for at, step := range d.Steps {
		i := in.at[at]
		u, name := s.sites[i], siteNames[i]
		isRelease := step.Due == DueUpdate && !s.update().passed
		isEmpty := u.revision == 0 || u.pending && !u.serves
		isRejected := s.revisions[u.revision].rejected || d.Status.Cause == model.CauseRollbackHindered && u.revision > s.good()
		switch {
		case step.Begins == 0:
		case (u.closed || sc.isFrozen(i)) && u.serves && u.state != Failing && (isRelease || !isRejected):
			return "R9: " + name + " changes outside its window"
		case sc.hasWindow(i) && u.serves && u.state != Failing && !isRejected && !step.Revocable:
			return "R9: " + name + " would go on to change after its window has closed"
		case s.paused && (isRelease || !isEmpty && !isRejected):
			return "R5: " + name + " changes during a pause"
		case step.Due == DueUpdate && s.holdsObjects(i):
			return "R5: " + name + " loses its objects without permission"
		case isRelease:
			released++
			if gate := sc.closedGate(s, i, released); gate != "" {
				return fmt.Sprintf("R1: %s gets the update although %s", name, gate)
			}
		case s.has(i, s.good()), !isEmpty && !isRejected && u.revision > s.good():
			return "R2: " + name + " goes back, although it runs no rejected revision"
		}
	}
	if (d.Status.Phase == model.RolloutComplete || d.Status.Proven) && !s.update().passed {
		return sc.judgePass(s, d.Status.Proven)
	}
	return ""
}

// closedGate returns why a site must not get the update as the nth of its wave, or "".
func (sc *scenario) closedGate(s *state, i, nth int) string {
	spec, u := &sc.rollout, s.sites[i]
	inWaves, continues := spec.Way() == model.RolloutWaves, spec.OnFailure == model.OnFailureContinue
	isCurrent := s.status.revision == s.newest && !s.status.outdated
	hasFailed := isCurrent && s.status.phase == model.RolloutFailed && s.status.reason != model.RolloutClustersOffline
	needsApproval := spec.Canary != nil && !s.approved
	switch {
	case needsApproval && !spec.IsCanary(siteNames[i], nil):
		return "it has no approval"
	case hasFailed && (inWaves && !continues || s.status.reason == model.RolloutCheckFailed):
		return "the rollout has failed"
	case (u.offline || u.falters) && (spec.MaxOffline != nil || sc.everywhere):
		return "it is offline"
	case !inWaves, !s.hasOldUnits():
		return ""
	case u.offline, u.falters:
		return "it is offline, and so in no wave"
	case nth > spec.Wave.Of(len(s.sites), 1, 1):
		return "its wave is full"
	}
	isLate := hasFailed || s.stalled >= deadlineTicks
	for other, v := range s.sites {
		counts := !v.drained && !v.offline && !v.untried
		switch {
		case !counts, continues && isLate && v.state != Running:
		case s.has(other, s.newest) && (!sc.hasProved(v, false) || v.inWave && v.falters):
			return siteNames[other] + " has not passed"
		case !v.serves && u.serves && !v.closed && !sc.isFrozen(other) && !needsApproval && !s.holdsObjects(other):
			return siteNames[other] + " has no running unit"
		}
	}
	return ""
}

// hasOldUnits reports whether a wave has anything to protect.
func (s *state) hasOldUnits() bool {
	for i, u := range s.sites {
		isLost := u.pending && !u.serves && !s.has(i, s.good())
		if u.revision != 0 && !s.has(i, s.newest) && !isLost {
			return true
		}
	}
	return false
}

// hasProved reports whether a unit has run, soaked and passed its check. The last wave soaks only for a check.
func (sc *scenario) hasProved(u site, last bool) bool {
	if sc.rollout.Check != nil && !u.checked {
		return false
	}
	needsSoak := sc.rollout.Soak != nil && (!last || sc.rollout.Check != nil)
	return u.state == Running && (u.soaked || !needsSoak)
}

// judgePass judges a revision that becomes good, or would if it were replaced.
func (sc *scenario) judgePass(s *state, replaced bool) string {
	if s.asked && !s.approved {
		return "R6: the revision is good without its approval"
	}
	proved, behind := 0, 0
	for i, u := range s.sites {
		switch {
		case u.drained, u.untried:
		case u.inWave && u.falters && !replaced:
			return "R6: the revision is good, but " + siteNames[i] + " has fallen silent in its wave"
		case s.has(i, s.newest) && sc.hasProved(u, true):
			proved++
		case sc.isFrozen(i) && !s.has(i, s.newest):
		case (u.offline || u.closed && !s.has(i, s.newest) && (replaced || s.status.missed[i])) && !s.holdsObjects(i):
			behind++
		default:
			return "R6: the revision is good, but has not passed in " + siteNames[i]
		}
	}
	mayBeOffline := sc.rollout.MaxOffline != nil || sc.everywhere
	if proved == 0 || behind > 1 || behind == 1 && !mayBeOffline {
		return fmt.Sprintf("R6: the revision is good, but has passed in %d clusters, and %d are behind", proved, behind)
	}
	return ""
}

// judgeRest judges a state in which the leader has nothing more to record.
func (sc *scenario) judgeRest(s *state, o outcome) string {
	moves := slices.ContainsFunc(o.at, s.canStart)
	saysPaused := o.Status.Cause == model.CausePaused || strings.Contains(o.Status.Waits, "paused")
	for _, i := range o.at {
		u := s.sites[i]
		switch {
		case u.offline, u.falters:
		case u.revision == 0, !u.serves && u.pending && !s.canStart(i):
			return "R3: " + siteNames[i] + " has no unit, and gets none"
		case s.has(i, s.good()), moves, s.paused && saysPaused:
		case s.paused && o.Status.Cause == model.CauseRollbackHindered:
		case s.revisions[u.revision].rejected, o.Status.Cause == model.CauseRollbackHindered && s.has(i, s.newest):
			return "R4: " + siteNames[i] + " keeps a rejected revision"
		}
	}
	return ""
}

// judgeShares judges the steps of a group's members. judgeDecision judges each site's.
func judgeShares(s *state, shares *[len(memberKeys)]shared) string {
	for m, share := range shares {
		own, other := s.member(m), s.member(1-m)
		for i, step := range share.steps {
			u, name := own.sites[i], memberKeys[m]+" in "+siteNames[i]
			hasBegun := other.sites[i].revision == s.newest || s.update().passed
			switch changes := step.Due != DueNeither && !own.has(i, s.due(step)); {
			case changes && step.Begins == 0:
				return "R1: " + name + " changes, although no gate has admitted that"
			case step.Begins == Repair && changes && u.serves:
				return "R2: " + name + " is repaired, although it serves"
			case step.Begins == Repair && step.Due == DueUpdate && !hasBegun:
				return "R1: " + name + " gets the update by a repair, although its site has not begun"
			case step.Begins != 0 && step.Begins != Repair && !mayFollow(other, i, shares[1-m], step):
				return "R13: " + name + " changes without the other member"
			}
		}
	}
	return ""
}

// mayFollow reports whether a member has the revision that another one begins to get at a site, or gets it too.
func mayFollow(own state, i int, share shared, step Step) bool {
	due := own.due(step)
	return own.has(i, due) || share.steps[i].Due == step.Due || share.withdraws[i] && own.revisions[due].image == 0
}

// mixedText matches a status that names a site with members of two revisions, and its hold.
var mixedText = [...]*regexp.Regexp{
	regexp.MustCompile(`held in a(, b)?: its members run different revisions, and .`),
	regexp.MustCompile(`held in (a, )?b: its members run different revisions, and .`),
}

// judgeMembersAtRest is judgeRest for the members of a group.
func judgeMembersAtRest(s *state, o outcome) string {
	for _, i := range o.at {
		if !s.isGroup() || s.sites[i].offline {
			continue
		}
		for m, key := range memberKeys {
			own := s.member(m)
			if u := own.sites[i]; u.pending && !u.serves && !u.untried && !own.canStart(i) && own.revisions[s.good()].image != 0 {
				return "R3: " + siteNames[i] + " has no unit of " + key + ", and gets none"
			}
		}
		isNamed := mixedText[i].MatchString(o.Status.Waits)
		stock := s.member(1) // the rollout does not see the units of a withdrawn member, so R4 alone judges those
		if s.sites[i].mixed != isNamed && !s.canStart(i) && stock.update().image != 0 {
			return fmt.Sprintf("R13: the members in %s are mixed: %t, but the status says: %s", siteNames[i], s.sites[i].mixed, o.Status.Text())
		}
	}
	return ""
}

// goOn lets all pending events happen together, or else answers as a user would. It returns false if nothing is
// left to do.
func (sc *scenario) goOn(s *state, o outcome) bool {
	was := *s
	for at, i := range o.at {
		if s.canStart(i) {
			sc.start(s, i)
		}
		if o.Steps[at].CallsCheck {
			s.check(i)
		}
	}
	if *s == was && o.RequeueAfter > 0 {
		s.wait(o.RequeueAfter)
	}
	for i := range s.sites {
		if *s == was && !s.status.reason.NeedsApproval() && s.sites[i].closed {
			s.sites[0].closed, s.sites[1].closed, s.sites[2].closed = false, false, false
		}
	}
	switch status := s.status; {
	case *s != was:
		return true
	case s.paused:
		s.paused = false
	case s.update().quality == bad && sc.isHindered:
		s.apply(works)
	case s.update().quality == bad:
		s.rollBack(s.good())
	case status.reason.NeedsApproval():
		s.approved = true
	case status.cause == model.CauseObjects:
		s.allowed = true
	case status.phase != model.RolloutFailed && status.reason != model.RolloutClustersLost:
		return false
	}
	s.edit()
	return true
}

// judgeEnd ends all faults, and expects one revision everywhere. settles holds the states that are known to get there.
func (sc *scenario) judgeEnd(s state, settles map[fingerprint]bool) string {
	s.left = allowance{}
	for i := range s.sites {
		s.sites[i].offline, s.sites[i].falters = false, false
	}
	for range 50 {
		reached := s.fingerprint()
		if settles[reached] {
			return ""
		}
		o := sc.reconcile(&s)
		if o.broken != "" {
			return "after the faults have ended, " + o.broken
		}
		defer func() { settles[reached] = true }() // a failure ends the search, so this is true in all other cases
		if sc.goOn(&s, o) {
			continue
		}
		lacks := func(i int) bool {
			return !s.has(i, s.newest) && !sc.isFrozen(i) || s.has(i, s.newest) && s.sites[i].state != Running
		}
		if s.status.phase != model.RolloutComplete && s.status.cause != model.CauseFrozen || slices.ContainsFunc(o.at, lacks) {
			return fmt.Sprintf("R8: the fleet comes to rest at %+v: %s", s.sites, o.Status.Text())
		}
		return ""
	}
	return "R8: the fleet never comes to rest"
}

// judgePreview compares the preview of a change that was just stored with its waves, if nothing fails.
func (sc *scenario) judgePreview(s state) string {
	if slices.ContainsFunc(s.sites[:], func(u site) bool { return u.old != 0 && u.closed || u.falters }) {
		return "" // a change is about to be revoked, or nobody knows yet whether a site is lost
	}
	s.paused = false
	in := sc.read(&s)
	var want, got []string
	for _, wave := range Preview(in.policy, in.previous, in.clusters, Clock{Now: before}).Waves {
		if !wave.Offline {
			want = append(want, strings.Join(slices.Sorted(slices.Values(wave.Clusters)), "+"))
		}
	}
	update := s.newest
	for {
		o := sc.reconcile(&s)
		if len(o.updated) > 0 && s.newest == update {
			got = append(got, strings.Join(o.updated, "+"))
		}
		if o.broken != "" || s.newest != update || s.status.phase == model.RolloutFailed || !sc.goOn(&s, o) {
			break
		}
	}
	hasFailed := s.status.phase == model.RolloutFailed || s.revisions[update].rejected
	if hasFailed && sc.mayFailBeforeAWindow(&s) {
		want = want[:min(len(got), len(want))]
	}
	if !slices.Equal(got, want) {
		return fmt.Sprintf("R7: the waves are %v, but the preview had %v", got, want)
	}
	return ""
}

// mayFailBeforeAWindow reports whether the deadline runs for an offline cluster while another waits for its window.
func (sc *scenario) mayFailBeforeAWindow(s *state) bool {
	for i, u := range s.sites {
		if u.offline && !sc.hasWindow(i) {
			return sc.windows != ""
		}
	}
	return false
}
