package plan

import (
	"cmp"
	"slices"
)

// settleGroup decides how many clusters a group needs, and which of its current places stay. A group is a set of
// clusters to choose from, such as the members of a targeted environment. A place is one cluster's entry in the
// deployment's PlacedOn. A member that is already selected for another target counts toward the number too.
func (w *work) settleGroup(g *group) {
	standing := w.sortPlaces(g)
	for _, i := range g.members {
		if s := &w.states[i]; s.taken && s.self {
			g.up.add(s.availability)
		} else if !s.taken && w.rejectNew(i, false) == fits {
			g.fit = append(g.fit, i)
		}
	}
	slices.SortStableFunc(g.fit, func(a, b int) int {
		return cmp.Compare(w.states[b].availability, w.states[a].availability)
	})
	w.number(g, standing)

	if room := max(0, g.number-g.up.count); len(standing) > room {
		// The healthiest places stay; on a tie, the earliest.
		slices.SortStableFunc(standing, func(a, b int) int {
			return cmp.Compare(healthRank(w.placedIn(a)), healthRank(w.placedIn(b)))
		})
		standing = standing[:room]
		slices.Sort(standing)
	}
	for _, at := range standing {
		i := w.find(w.d.PlacedOn[at].Cluster)
		p := selection{cluster: i, why: whyKept, was: at, from: -1, criteria: g.criteria}
		if w.isStanding(g, at) {
			p.standsFor = g.environment
		}
		g.up.add(w.states[i].availability)
		w.take(p)
	}
	for _, at := range g.standing {
		w.states[w.find(w.d.PlacedOn[at].Cluster)].reserved = true
	}
}

func (w *work) placedIn(at int) *Cluster { return &w.clusters[w.find(w.d.PlacedOn[at].Cluster)] }

// isStanding reports whether PlacedOn[at] is a stand-in for a group's environment: a cluster outside the environment
// that is used in place of a member.
func (w *work) isStanding(g *group, at int) bool {
	return g.environment != "" && w.d.PlacedOn[at].For == g.environment && !g.has(w.find(w.d.PlacedOn[at].Cluster))
}

// sortPlaces classifies a group's entries in PlacedOn. It returns the indices of those that may stay. It adds those
// that the deployment must leave to g.leaving. It adds stand-ins to g.standing if failback may replace them with a
// member of the group.
func (w *work) sortPlaces(g *group) (staying []int) {
	for at := range w.d.PlacedOn {
		record := &w.d.PlacedOn[at]
		i := w.find(record.Cluster)
		if w.states[i].placed != at || w.states[i].taken || w.states[i].named {
			continue
		}
		standing := w.isStanding(g, at)
		switch reason := w.rejectPlaced(i, record, g.criteria); {
		case reason == rejectedAbsent:
			// The cluster is not registered, so its environments are unknown. To tell whether it belonged to this
			// group, compare the digest of the selection criteria that was recorded with the place (Wish) with the
			// group's.
			if standing || record.For == "" && (g.environment == "" || record.Wish == g.criteria) {
				g.leaving = append(g.leaving, at)
			}
		case !standing && (!g.has(i) || w.belongsElsewhere(g, record.For)):
		case reason != fits:
			g.leaving = append(g.leaving, at)
		case standing && w.failback:
			g.standing = append(g.standing, at)
		default:
			staying = append(staying, at)
		}
	}
	// Replace lost clusters first.
	urgency := func(at int) int {
		switch i := w.find(w.d.PlacedOn[at].Cluster); {
		case w.states[i].absent:
			return 0
		case w.states[i].avoided:
			return 1
		case w.clusters[i].Draining:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(g.leaving, func(a, b int) int { return cmp.Compare(urgency(a), urgency(b)) })
	return staying
}

// belongsElsewhere reports whether standsFor, the target that a place stands in for, is a current target other than the
// group g.
func (w *work) belongsElsewhere(g *group, standsFor string) bool {
	return standsFor != "" && standsFor != g.environment &&
		(slices.ContainsFunc(w.named, func(t target) bool { return t.name == standsFor }) ||
			slices.ContainsFunc(w.groups, func(other group) bool { return other.environment == standsFor }))
}

// number decides how many places a group needs. The number then stays until the desired state
// changes, so that a deployment does not grow and shrink as clusters come and go. It may still grow
// while there are too few clusters to meet the requirements.
func (w *work) number(g *group, staying []int) {
	if w.want.fixed > 0 {
		g.number = w.want.fixed
		return
	}
	same := false
	for at := range w.d.PlacedOn {
		record := &w.d.PlacedOn[at]
		if record.Wish == g.criteria && record.Needed > 0 {
			g.number, g.decided = w.want.limit(int(record.Needed)), true
			return
		}
		// If the place's recorded digest of the selection criteria still matches some other group, the deployment's
		// requirements have not changed, so they are unchanged for this group too.
		same = same || slices.ContainsFunc(w.groups, func(other group) bool { return other.criteria == record.Wish })
	}
	availabilities := w.memory.availabilities[:0]
	for _, i := range g.members {
		if s := &w.states[i]; s.taken && s.self {
			availabilities = append(availabilities, s.availability)
		}
	}
	held := len(availabilities) + len(staying) + len(g.leaving) + len(g.standing)
	for _, at := range staying {
		if !w.isStanding(g, at) {
			availabilities = append(availabilities, w.states[w.find(w.d.PlacedOn[at].Cluster)].availability)
		}
	}
	availabilities = w.appendBest(availabilities, g, staying)
	g.number, g.decided = w.want.number(availabilities)
	if (same || len(g.members) == 0) && held > g.number {
		g.number = w.want.limit(held)
	}
}

// appendBest appends, highest first, the availabilities of the members that could get a new place.
// It skips members that are selected or hold one of the places in except.
func (w *work) appendBest(list []float64, g *group, except []int) []float64 {
	w.searched = true
	for _, i := range g.fit {
		s := &w.states[i]
		if !s.taken && !s.reserved && (s.placed < 0 || !slices.Contains(except, s.placed)) {
			list = append(list, s.availability)
		}
	}
	w.memory.availabilities = list
	return list
}

// count returns how many places a group has.
func (w *work) count(g *group) int {
	count := 0
	for _, p := range w.places {
		if w.counts(g, p) {
			count++
		}
	}
	return count
}

// present returns how many of a group's places are in registered clusters. The others are only kept open, and have no
// unit.
func (w *work) present(g *group) int {
	count := 0
	for n := range w.places {
		if p := &w.places[n]; !w.isVacant(p) && w.counts(g, *p) {
			count++
		}
	}
	return count
}

// counts reports whether a selected cluster counts toward the number that a group needs. A cluster that the deployment
// names but should leave does not count.
func (w *work) counts(g *group, p selection) bool {
	switch {
	case p.standsFor != "":
		return p.standsFor == g.environment
	case w.isVacant(&p):
		return p.criteria == g.criteria
	}
	toLeave := w.states[p.cluster].named && (p.why == whyStranded || p.why == whyLastResort)
	return !toLeave && g.has(p.cluster)
}

// fill picks new clusters for a group until it has the number that it needs. It also replaces stand-ins, but only with
// healthy members.
func (w *work) fill(g *group) {
	for {
		open := g.number - w.count(g)
		if open <= 0 {
			return
		}
		onlyHealthy := open <= len(g.standing)
		floor := 0.0
		if w.want.quorum || !g.up.reaches(w.want.availability) {
			floor = g.up.floor(w.appendBest(w.memory.availabilities[:0], g, nil), open, w.want.availability)
		}
		i := w.pick(g.fit, g.scope, floor, onlyHealthy)
		if i < 0 && floor > 0 {
			i = w.pick(g.fit, g.scope, 0, onlyHealthy)
		}
		if i < 0 {
			return
		}
		p := selection{cluster: i, why: whyPicked, was: -1, from: w.predecessor(g), criteria: g.criteria, detail: w.compared(i, g.scope)}
		if onlyHealthy {
			p.why = whyFailback
		}
		g.up.add(w.states[i].availability)
		w.take(p)
	}
}

// predecessor returns the index into PlacedOn of the place that the group's next new cluster replaces, or -1 for none.
// It removes that place from g.leaving or g.standing.
func (w *work) predecessor(g *group) int {
	from := -1
	switch {
	case len(g.leaving) > 0:
		from, g.leaving = g.leaving[0], g.leaving[1:]
	case len(g.standing) > 0 && g.number-w.count(g) <= len(g.standing):
		from = g.standing[0]
		w.states[w.find(w.d.PlacedOn[from].Cluster)].reserved = false
		g.standing = g.standing[1:]
	}
	return from
}

// standInGroup fills an environment's missing places after all its members have been tried: existing stand-ins stay,
// and clusters from failover.backups are added.
func (w *work) standInGroup(g *group) {
	for w.count(g) < g.number {
		switch {
		case len(g.standing) > 0:
			w.takeStanding(g, g.standing[0])
			g.standing = g.standing[1:]
		case g.environment != "" && (w.failover || w.firstToLeave(g) >= 0) && w.takeBackup(g):
		default:
			return
		}
	}
}

// firstToLeave returns the index of the first place in g.leaving whose cluster exists, or -1 for
// none.
func (w *work) firstToLeave(g *group) int {
	return slices.IndexFunc(g.leaving, func(at int) bool { return !w.isGone(at) })
}

// keepGroup keeps places that the deployment should leave, as long as the group is short of places because no cluster
// was found to replace them.
func (w *work) keepGroup(g *group) {
	for w.count(g) < g.number && len(g.leaving) > 0 {
		w.strandLast(g)
	}
}

func (w *work) takeStanding(g *group, at int) {
	i := w.find(w.d.PlacedOn[at].Cluster)
	w.take(selection{cluster: i, why: whyKept, was: at, from: -1, standsFor: g.environment, criteria: g.criteria})
}

func (w *work) takeBackup(g *group) bool {
	i := w.pickBackup()
	if i < 0 {
		return false
	}
	p := selection{cluster: i, why: whyStandIn, was: -1, from: -1, criteria: g.criteria}
	if !g.has(i) {
		p.standsFor = g.environment
	}
	if len(g.leaving) > 0 {
		first := 0
		if !w.failover {
			first = w.firstToLeave(g) // without failover, only places in existing clusters move
		}
		p.from = g.leaving[first]
		g.leaving = slices.Delete(g.leaving, first, first+1)
	}
	w.take(p)
	return true
}

// strandLast keeps the last place of g.leaving, which is the least urgent to leave, because no other cluster can
// replace it.
func (w *work) strandLast(g *group) {
	at := g.leaving[len(g.leaving)-1]
	g.leaving = g.leaving[:len(g.leaving)-1]
	record := &w.d.PlacedOn[at]
	i := w.find(record.Cluster)
	p := selection{cluster: i, was: at, from: -1, criteria: g.criteria}
	if w.isStanding(g, at) {
		p.standsFor = g.environment
	}
	if w.isGone(at) {
		w.keepOpen(at, p.standsFor, g.criteria)
		return
	}
	w.strand(p, w.rejectPlaced(i, record, g.criteria))
}
