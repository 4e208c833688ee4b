package rollout

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file merges the members' views of each site. The dispatcher stores the records of one site in one command, so a
// release has either begun for all members there, or for none.

// part is one member's view of a site.
type part struct {
	*Cluster
	of *Situation
	// memberAt and clusterAt are its indices in the group, and in the member's clusters.
	memberAt, clusterAt int
	// isKeptOut means that the member selects the site, but gets no unit there.
	isKeptOut bool
	// isAwaited means that the site runs a revision from before the member came. isLost means that the member has no
	// unit for any other reason.
	isAwaited, isLost bool
	// hasUpdate and hasGood mean that the member needs no release, and no change to the good revision.
	hasUpdate, hasGood bool
	// backsUp is set by askForBackups.
	backsUp bool
}

func lacksGood(p part) bool { return !p.hasGood && !p.isKeptOut }

// named returns a member's hold with its name.
func (p part) named(h Hold) Hold {
	if h.Cause != "" {
		h.Text = p.of.Key + ": " + h.Text
	}
	return h
}

// checkAt returns the member's check for a site that is in a wave, or else has caught up. It may be nil.
func (p part) checkAt(inWave bool) *model.RolloutCheck {
	if inWave {
		return p.of.Policy.Check
	}
	return p.of.Policy.GoodCheck
}

// sites returns the union of the members' clusters, sorted by name.
func (g Group) sites(policy *Policy) []Cluster {
	views := make(map[string][]part, len(g[0].Clusters))
	for i := range g {
		for j := range g[i].Clusters {
			c := &g[i].Clusters[j]
			views[c.Name] = append(views[c.Name], part{Cluster: c, of: &g[i], memberAt: i, clusterAt: j})
		}
	}
	for i := range g {
		for _, name := range g[i].KeptOut {
			if len(views[name]) > 0 {
				views[name] = append(views[name], part{Cluster: &Cluster{Name: name, Untried: true}, of: &g[i], isKeptOut: true})
			}
		}
	}
	sites := make([]Cluster, 0, len(views))
	for _, name := range slices.Sorted(maps.Keys(views)) {
		sites = append(sites, mergeSite(policy, views[name]))
	}
	return sites
}

var neverOpen = model.WindowOf(model.WindowNever)

func mergeSite(policy *Policy, parts []part) Cluster {
	first := parts[0].Cluster
	c := Cluster{Name: first.Name, Silence: first.Silence, Window: first.Window, Canary: first.Canary, Untried: true, Unchanged: true, SameAsGood: true, parts: parts}
	c.classifyParts(policy)
	for _, p := range c.parts {
		c.Link, c.Full, c.Broken = max(c.Link, p.Link), cmp.Or(c.Full, p.Full), c.Broken || p.Broken
		c.Unverified, c.Restoring = c.Unverified || p.Unverified, max(c.Restoring, p.Restoring)
		c.UpdateHold, c.GoodHold = cmp.Or(c.UpdateHold, p.named(p.UpdateHold)), cmp.Or(c.GoodHold, p.named(p.GoodHold))
		c.Untried, c.Unchanged, c.SameAsGood = c.Untried && p.Untried, c.Unchanged && p.Unchanged, c.SameAsGood && p.SameAsGood
		c.Backup.Begun = c.Backup.Begun || p.Backup.Begun
		if c.Backup.Failure == "" && p.Backup.Failure != "" {
			c.Backup.Failure = p.of.Key + ": " + p.Backup.Failure
		}
		c.mergeHealth(p)
		c.Turn.merge(p)
		c.mergeAttempt(p)
		if p.isKeptOut {
			c.refused, c.Window = p.of.Key, neverOpen
		}
	}
	c.mergeServing()
	if c.Has == HasUpdate || c.Has == HasGood {
		c.mergeProgress()
		c.mergeChecks()
	}
	return c
}

// mergeHealth adds a member. Any member's trouble makes the site sick, and any member's new content may be its cause.
func (c *Cluster) mergeHealth(p part) {
	c.Excuse, c.Suspect = cmp.Or(c.Excuse, p.Excuse), c.Suspect || p.Suspect
	if c.Trouble == "" && p.Trouble != "" {
		c.Trouble = p.of.Key + ": " + p.Trouble
	}
	if c.Exam.ailment() == "" {
		c.Exam = p.Exam
		c.Exam.Method = p.of.Key
	}
}

// mergeAttempt adds a member. Any member's obstacle is that of the site.
func (c *Cluster) mergeAttempt(p part) {
	c.ChangedFrom, c.Setback = max(c.ChangedFrom, p.ChangedFrom), cmp.Or(c.Setback, p.Setback)
	c.IsUnsettled = c.IsUnsettled || p.IsUnsettled
	if c.Obstacle == "" && p.Obstacle != "" {
		c.Obstacle, c.ObstacleFor = p.of.Key+": "+p.Obstacle, p.ObstacleFor
	}
}

// merge adds a member. The site waits for the modules of all members that change.
func (t *Turn) merge(p part) {
	t.Begun, t.For = t.Begun || p.Turn.Begun, max(t.For, p.Turn.For)
	add := func(site *Download, own Download, isNeeded bool) {
		if isWorse := own.Unusable || site.Progress == ""; isNeeded && own.Lacks && isWorse {
			*site = own
		}
	}
	add(&t.Update, p.Turn.Update, !p.hasUpdate)
	add(&t.Good, p.Turn.Good, !p.hasGood)
}

// classifyParts says what each member lacks at the site, and which revision the site has as a whole.
func (c *Cluster) classifyParts(policy *Policy) {
	isOccupied, hasBegun := false, policy.Passed
	for _, p := range c.parts {
		if p.Has != HasNone {
			isOccupied, c.Revision = true, max(c.Revision, p.Revision)
			hasBegun = hasBegun || p.Has == HasUpdate && p.Revision == policy.Revision
		}
	}
	for i := range c.parts {
		p := &c.parts[i]
		p.isAwaited = isOccupied && p.Has == HasNone && p.Untried && p.of.cameAfter(c.Revision)
		p.isLost = p.Has == HasNone && !p.isAwaited
		getsItByRepair := p.isLost && isOccupied && hasBegun && p.UpdateHold == Hold{}
		p.hasUpdate = p.Has == HasUpdate || getsItByRepair
		p.hasGood = p.Has == HasGood || p.Has == HasUpdate && p.Former == HasGood
		if p.of.isNew() {
			p.hasGood = p.Has == HasNone || p.MayHoldObjects
		}
	}
	c.parts = slices.DeleteFunc(c.parts, func(p part) bool { return p.isKeptOut && !p.isAwaited })
	c.Has = contentOfParts(c.parts)
	isEmpty := !isOccupied && slices.ContainsFunc(c.parts, lacksGood)
	if c.Has == HasGood && (isEmpty || policy.Passed) { // only lost members lack anything
		c.Has = HasNone
	}
	c.Older = c.Has == HasOlder
}

// cameAfter reports whether the member was no part of the group at a revision, or at a later one. The history from
// before its deletion is lost, and the sites must get it back.
func (s *Situation) cameAfter(number uint64) bool {
	for _, r := range slices.Backward(s.History) {
		if r.Withdrawn || r.Rejoined {
			return r.Withdrawn && r.Revision >= number
		}
	}
	return false
}

// contentOfParts returns HasUpdate if all members have it, and otherwise the content that most needs a change.
func contentOfParts(parts []part) Content {
	if !slices.ContainsFunc(parts, func(p part) bool { return !p.hasUpdate }) {
		return HasUpdate
	}
	for _, content := range []Content{HasRejected, HasOlder, HasOther} {
		if slices.ContainsFunc(parts, func(p part) bool { return p.countsAs() == content }) {
			return content
		}
	}
	return HasGood
}

// countsAs returns the member's content at a site that lacks the update.
func (p part) countsAs() Content {
	switch {
	case p.hasGood, p.isLost: // a lost member is repaired by itself
		return HasGood
	case p.isAwaited:
		return HasOlder
	case p.of.isNew() && (p.Has == HasOlder || p.Former == HasOlder): // it has joined before it passed, and must serve on
		return HasOther
	case p.Has == HasUpdate:
		return p.Former
	}
	return p.Has
}

// isMixed reports whether the members at a site have no revision in common, as after a repair at a site that is behind.
func (c *Cluster) isMixed() bool {
	if c.parts == nil || c.Has == HasNone || c.Has == HasUpdate {
		return false
	}
	allHave := func(number uint64) bool {
		return !slices.ContainsFunc(c.parts, func(p part) bool { return p.lacks(number) })
	}
	if allHave(c.Revision) { // the usual case, which needs no search
		return false
	}
	return !slices.ContainsFunc(c.parts[0].of.History, func(r model.Revision) bool { return r.Group.Name != "" && allHave(r.Revision) })
}

// lacks reports whether a member is known to have something else than its part of the group's revision. One that a
// repair is about to reach does not.
func (p part) lacks(number uint64) bool {
	due, own := p.of.History.Find(number), p.of.History.Find(p.Revision)
	switch {
	case due == nil, due.Group.Name == "":
		return false
	case p.Has == HasNone:
		return !due.Withdrawn && (p.isAwaited || p.of.isNew())
	}
	return own != nil && own.Template != due.Template
}

// only returns the parts for which a condition holds, or all parts if it holds for none.
func (c *Cluster) only(is func(part) bool) []part {
	if !slices.ContainsFunc(c.parts, is) {
		return c.parts
	}
	return slices.DeleteFunc(slices.Clone(c.parts), func(p part) bool { return !is(p) })
}

// mergeServing judges by the units that a release would change, so that a fix for one member waits for no window. A site
// that has the update counts against max_unavailable unless all units serve that the update affects.
func (c *Cluster) mergeServing() {
	c.Down = true
	for _, p := range c.only(func(p part) bool { return !p.hasUpdate && (p.Has != HasNone || p.Down) }) {
		c.Serves, c.Down, c.DownIn = c.Serves || p.Serves, c.Down && p.Down, max(c.DownIn, p.DownIn)
	}
	if c.Has == HasUpdate {
		c.Serves = !slices.ContainsFunc(c.only(isAffected), func(p part) bool { return !p.Serves })
	}
}

// isAffected reports whether a member is changed or tested at a site that has the update.
func isAffected(p part) bool { return !p.Unchanged || p.InWave || p.Unchecked }

// mergeProgress describes the site by the member that has come least far, among those that are changed or tested.
func (c *Cluster) mergeProgress() {
	counts := isAffected
	if c.Has == HasGood {
		counts = func(p part) bool { return p.Has != HasNone }
	}
	counted := c.only(counts)
	last := slices.MinFunc(counted, func(a, b part) int {
		return cmp.Or(cmp.Compare(b.State.trouble(), a.State.trouble()), first(a.failedCheck(), b.failedCheck()), cmp.Compare(a.For, b.For))
	})
	c.State, c.For, c.Unit, c.Heard, c.member = last.State, last.For, last.Unit, last.Heard, last.of.Key
	for _, p := range counted {
		c.InWave, c.Unchecked = c.InWave || p.InWave && c.Has == HasUpdate, c.Unchecked || p.Unchecked
		c.Sent, c.Queued = c.Sent || p.Sent && !p.Unchanged && c.Has == HasUpdate, c.Queued || p.Queued
		if c.State == Running {
			c.For = min(c.For, p.For) // the soak counts from the last start
		}
	}
}

func (p part) failedCheck() bool { return p.Unit != nil && p.Unit.FailsCheck }

// trouble orders the states from the best to the worst.
func (s State) trouble() int { return slices.Index([]State{Running, Starting, Failing, Refused}, s) }

// mergeChecks sums up the members' checks. The site's check is okay if all are, and otherwise has the worst result.
func (c *Cluster) mergeChecks() {
	okay, busy := true, false
	for _, p := range c.parts {
		check := p.checkAt(c.InWave)
		if check == nil || p.Has == HasNone {
			continue
		}
		okay, busy = okay && p.Check.Okay, busy || p.Check.Busy
		isFirstTrouble := c.Check.Method == "" && p.Check.Unreached != ""
		if p.Check.Failures > c.Check.Failures || isFirstTrouble {
			c.Check = p.Check
			c.Check.Method = p.of.methodOf(check)
		}
	}
	c.Check.Okay, c.Check.Busy = okay, busy
}
