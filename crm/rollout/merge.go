package rollout

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file merges the views that the deployments of a group (its members) have of each site. The dispatcher stores the
// unit records of one site in one command, so a release has either begun for all members there, or for none.

// part is one member's view of a site.
type part struct {
	*Cluster
	of *Situation
	// memberAt is the member's index in the group. clusterAt is the site's index in the member's Clusters.
	memberAt, clusterAt int
	// isKeptOut means that the member selects the site, but gets no unit there.
	isKeptOut bool
	// isAwaited means that the member has no unit here because the site runs a revision from before the member joined.
	// isLost means that the member has no unit here for any other reason.
	isAwaited, isLost bool
	// hasUpdate means that the member needs no change to be at the update (the newest revision). hasGood means that it
	// needs no change to be at the good revision (the newest one that has passed).
	hasUpdate, hasGood bool
	// backsUp means that the member is to be backed up now. askForBackups sets it.
	backsUp bool
}

func lacksGood(p part) bool { return !p.hasGood && !p.isKeptOut }

// named returns h with the member's key put before its text.
func (p part) named(h Hold) Hold {
	if h.Cause != "" {
		h.Text = p.of.Key + ": " + h.Text
	}
	return h
}

// checkAt returns the member's check (a method call that must succeed), or nil. That is the update's check if the site
// is in the current wave, the set of sites where the update is being tested. Otherwise it is the good revision's check.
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
		for _, name := range g[i].ExcludedSites {
			if len(views[name]) > 0 {
				views[name] = append(views[name], part{Cluster: &Cluster{Name: name, NeverRanHere: true}, of: &g[i], isKeptOut: true})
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
	c := Cluster{Name: first.Name, SinceLastAnswer: first.SinceLastAnswer, Window: first.Window, Canary: first.Canary, NeverRanHere: true, Unchanged: true, SameAsGood: true, parts: parts}
	c.classifyParts(policy)
	for _, p := range c.parts {
		c.Link, c.VolumeFull, c.InfrastructureDown = max(c.Link, p.Link), cmp.Or(c.VolumeFull, p.VolumeFull), c.InfrastructureDown || p.InfrastructureDown
		c.Unverified, c.Restoring = c.Unverified || p.Unverified, max(c.Restoring, p.Restoring)
		c.UpdateHold, c.GoodHold = cmp.Or(c.UpdateHold, p.named(p.UpdateHold)), cmp.Or(c.GoodHold, p.named(p.GoodHold))
		c.NeverRanHere, c.Unchanged, c.SameAsGood = c.NeverRanHere && p.NeverRanHere, c.Unchanged && p.Unchanged, c.SameAsGood && p.SameAsGood
		c.Backup.Begun = c.Backup.Begun || p.Backup.Begun
		if c.Backup.Failure == "" && p.Backup.Failure != "" {
			c.Backup.Failure = p.of.Key + ": " + p.Backup.Failure
		}
		c.mergeHealth(p)
		c.Preparation.merge(p)
		c.mergeAttempt(p)
		c.mergeNeeds(p)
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

// mergeHealth merges one member's health into the site's. The site has trouble if any member has. Likewise, the site's
// revision is suspected of causing the trouble if any member's revision is.
func (c *Cluster) mergeHealth(p part) {
	c.PriorSickness, c.RevisionSuspected = cmp.Or(c.PriorSickness, p.PriorSickness), c.RevisionSuspected || p.RevisionSuspected
	if c.Trouble == "" && p.Trouble != "" {
		c.Trouble = p.of.Key + ": " + p.Trouble
	}
	if c.PreCheck.problem() == "" {
		c.PreCheck = p.PreCheck
		c.PreCheck.Method = p.of.Key
	}
}

// mergeAttempt merges one member's last change into the site's. If any member cannot start its new pods, that counts
// for the whole site.
func (c *Cluster) mergeAttempt(p part) {
	c.ChangedFrom, c.Setback = max(c.ChangedFrom, p.ChangedFrom), cmp.Or(c.Setback, p.Setback)
	c.ChangeUnfinished = c.ChangeUnfinished || p.ChangeUnfinished
	if c.StartObstacle == "" && p.StartObstacle != "" {
		c.StartObstacle, c.ObstacleAge = p.of.Key+": "+p.StartObstacle, p.ObstacleAge
	}
}

// merge merges one member's preparation for a change into the site's. The site waits for the download of the
// WebAssembly modules of all members that change.
func (t *Preparation) merge(p part) {
	t.Begun, t.Elapsed = t.Begun || p.Preparation.Begun, max(t.Elapsed, p.Preparation.Elapsed)
	add := func(site *ModuleDownload, own ModuleDownload, isNeeded bool) {
		if isWorse := own.Unusable || site.Progress == ""; isNeeded && own.Incomplete && isWorse {
			*site = own
		}
	}
	add(&t.Update, p.Preparation.Update, !p.hasUpdate)
	add(&t.Good, p.Preparation.Good, !p.hasGood)
}

// classifyParts determines what each member lacks at the site, and which revision the site has as a whole.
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
		p.isAwaited = isOccupied && p.Has == HasNone && p.NeverRanHere && p.of.cameAfter(c.Revision)
		p.isLost = p.Has == HasNone && !p.isAwaited
		getsItByRepair := p.isLost && isOccupied && hasBegun && p.UpdateHold == Hold{}
		p.hasUpdate = p.Has == HasUpdate || getsItByRepair
		p.hasGood = p.Has == HasGood || p.Has == HasUpdate && p.FormerContent == HasGood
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
	c.RunsOlderRevision = c.Has == HasOlder
}

// cameAfter reports whether the member joined the group after the given revision, that is, whether it was absent from
// that revision or a later one. It is false for a member that was deleted and applied again: the history from before
// the deletion is lost, and the sites must get the member back.
func (s *Situation) cameAfter(number uint64) bool {
	for _, r := range slices.Backward(s.History) {
		if r.Withdrawn || r.Rejoined {
			return r.Withdrawn && r.Revision >= number
		}
	}
	return false
}

// contentOfParts returns HasUpdate if all members have the update. Otherwise it returns the members' Content that most
// needs a change.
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
	case p.of.isNew() && (p.Has == HasOlder || p.FormerContent == HasOlder): // it has joined before it passed, and must serve on
		return HasOther
	case p.Has == HasUpdate:
		return p.FormerContent
	}
	return p.Has
}

// isMixed reports whether the members at a site run different revisions of the group. That can happen when a missing
// unit is recreated at a site that is behind.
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

// lacks reports whether a member is known to run something else than the given revision of the group. It is false for a
// member whose missing unit is about to be recreated.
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

// only returns the parts that satisfy a predicate, or all parts if none does.
func (c *Cluster) only(is func(part) bool) []part {
	if !slices.ContainsFunc(c.parts, is) {
		return c.parts
	}
	return slices.DeleteFunc(slices.Clone(c.parts), func(p part) bool { return !is(p) })
}

// mergeServing sets the site's Serves and Down from only those units that a release would change. So if one member is
// down, a release that fixes only that member need not wait for the site's maintenance window. A site that has the
// update serves only if all units that the update affects serve; otherwise it counts against max_unavailable.
func (c *Cluster) mergeServing() {
	c.Down = true
	for _, p := range c.only(func(p part) bool { return !p.hasUpdate && (p.Has != HasNone || p.Down) }) {
		c.Serves, c.Down, c.TimeUntilDown = c.Serves || p.Serves, c.Down && p.Down, max(c.TimeUntilDown, p.TimeUntilDown)
	}
	if c.Has == HasUpdate {
		c.Serves = !slices.ContainsFunc(c.only(isAffected), func(p part) bool { return !p.Serves })
	}
}

// isAffected reports whether a member is changed or tested at a site that has the update.
func isAffected(p part) bool { return !p.Unchanged || p.InWave || p.Unchecked }

// mergeProgress takes the site's progress from its slowest member, among the members that are changed or tested.
func (c *Cluster) mergeProgress() {
	counts := isAffected
	if c.Has == HasGood {
		counts = func(p part) bool { return p.Has != HasNone }
	}
	counted := c.only(counts)
	last := slices.MinFunc(counted, func(a, b part) int {
		return cmp.Or(cmp.Compare(b.State.trouble(), a.State.trouble()), first(a.failedCheck(), b.failedCheck()), cmp.Compare(a.TimeInPhase, b.TimeInPhase))
	})
	c.State, c.TimeInPhase, c.Unit, c.LastMessage, c.member = last.State, last.TimeInPhase, last.Unit, last.LastMessage, last.of.Key
	for _, p := range counted {
		c.InWave, c.Unchecked = c.InWave || p.InWave && c.Has == HasUpdate, c.Unchecked || p.Unchecked
		c.UpdateSent, c.Queued = c.UpdateSent || p.UpdateSent && !p.Unchanged && c.Has == HasUpdate, c.Queued || p.Queued
		if c.State == Running {
			c.TimeInPhase = min(c.TimeInPhase, p.TimeInPhase) // the soak counts from the last start
		}
	}
}

func (p part) failedCheck() bool { return p.Unit != nil && p.Unit.FailsCheck }

// trouble orders the states from the best to the worst.
func (s State) trouble() int { return slices.Index([]State{Running, Starting, Failing, Refused}, s) }

// mergeChecks combines the members' checks. The site's check is okay if the checks of all members are okay, and
// otherwise has the worst result.
func (c *Cluster) mergeChecks() {
	okay, busy := true, false
	for _, p := range c.parts {
		check := p.checkAt(c.InWave)
		if check == nil || p.Has == HasNone {
			continue
		}
		okay, busy = okay && p.Check.Okay, busy || p.Check.Busy
		isFirstTrouble := c.Check.Method == "" && p.Check.UnreachedReason != ""
		if p.Check.Failures > c.Check.Failures || isFirstTrouble {
			c.Check = p.Check
			c.Check.Method = p.of.methodOf(check)
		}
	}
	c.Check.Okay, c.Check.Busy = okay, busy
}

// mergeNeeds merges what one member waits for into the site.
func (c *Cluster) mergeNeeds(p part) {
	c.HasRunHere = c.HasRunHere || p.HasRunHere
	c.UpdateNeed = cmp.Or(c.UpdateNeed, p.UpdateNeed)
	if lacksGood(p) {
		c.GoodNeed = cmp.Or(c.GoodNeed, p.GoodNeed)
	}
}
