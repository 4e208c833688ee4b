package plan

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// why is the reason that a cluster was selected.
type why uint8

const (
	whyNamed why = iota
	whyKept
	whyPicked
	whyStandIn
	whyFailback
	whyStranded
	whyLastResort
	// whyOpen: the cluster is not registered, but its entry in the deployment's PlacedOn is kept, without a unit.
	whyOpen
)

// selection is a cluster that is selected for the deployment, also called a place. It is stored as an entry of the
// deployment's PlacedOn.
type selection struct {
	cluster int
	why     why
	// was is the index into PlacedOn of this cluster's existing entry. from is the index of the entry that this cluster
	// replaces. For both, -1 means none.
	was, from int
	// standsFor is the entry of target_envs that this cluster is a substitute (a stand-in) for, or "".
	standsFor string
	criteria  string
	needed    int
	unfit     bool
	// left is why the deployment should leave this cluster, if it stays only because no other cluster fits.
	left    rejection
	nodeIDs []uint64
	// detail explains the score with which the cluster was picked.
	detail string
}

// take selects a cluster.
func (w *work) take(p selection) {
	s := &w.states[p.cluster]
	s.taken, s.reserved = true, false
	s.self = p.standsFor == ""
	w.countSpread(p.cluster, 1)
	w.places = append(w.places, p)
}

// strand keeps the deployment in a cluster that it should leave, because no other cluster can replace that one. left is
// the reason why it should leave.
func (w *work) strand(p selection, left rejection) {
	p.why, p.left = whyStranded, left
	p.unfit = left < rejectedAvoided
	w.take(p)
	w.stranded = append(w.stranded, w.clusters[p.cluster].Name)
}

// choose selects the clusters. The clusters that the deployment names come first, because they count toward groups
// (sets of clusters to choose from, such as a targeted environment). Each group then gets its places in this order:
// places that may stay, new places, stand-ins, and places that should be left but have no successor. Picking new places
// is repeated until none is added, because after one is added, a spread constraint may allow another.
func (w *work) choose() {
	pending := w.settleNamed()
	if len(pending) > 0 {
		w.reserveGroups(1)
		pending = slices.DeleteFunc(pending, w.standIn)
		w.reserveGroups(-1)
	}
	for _, p := range pending {
		w.giveUp(p)
	}
	for g := range w.groups {
		w.settleGroup(&w.groups[g])
	}
	for before := -1; before != len(w.places); {
		before = len(w.places)
		for g := range w.groups {
			w.fill(&w.groups[g])
		}
		for g := range w.groups {
			w.standInGroup(&w.groups[g])
		}
	}
	for g := range w.groups {
		w.keepGroup(&w.groups[g])
	}
	w.order()
	w.succeed()
	for g := range w.groups {
		w.remember(&w.groups[g])
	}
}

// reserveGroups, with count 1, reserves the clusters in which groups already have places, so that they are not picked
// as stand-ins for named targets. It also adds them to the counts of the spread constraints. A count of -1 undoes this.
func (w *work) reserveGroups(count int) {
	for at := range w.d.PlacedOn {
		i := w.find(w.d.PlacedOn[at].Cluster)
		if w.states[i].placed != at || w.states[i].named || w.states[i].taken {
			continue
		}
		if slices.ContainsFunc(w.groups, func(g group) bool { return g.has(i) || w.isStanding(&g, at) }) {
			w.states[i].reserved = count > 0
			w.countSpread(i, count)
		}
	}
}

// remember stores the number of clusters that a group needs in the group's places, so that later plans keep that
// number. It does so only once that many clusters are known to reach the requested availability.
func (w *work) remember(g *group) {
	if w.want.fixed > 0 {
		return
	}
	if !g.decided {
		var selected []float64
		for _, p := range w.places {
			if w.counts(g, p) {
				selected = append(selected, w.states[p.cluster].availability)
			}
		}
		_, enough := w.want.number(selected)
		g.decided = enough && len(selected) >= g.number
	}
	for n := range w.places {
		if p := &w.places[n]; g.decided && p.criteria == g.criteria {
			p.needed = g.number
		}
	}
}

// order keeps the places in their previous order. A successor takes its predecessor's position, and
// new places come last.
func (w *work) order() {
	position := func(p selection) int {
		switch {
		case p.was >= 0:
			return p.was
		case p.from >= 0:
			return p.from
		}
		return len(w.d.PlacedOn)
	}
	slices.SortStableFunc(w.places, func(a, b selection) int { return cmp.Compare(position(a), position(b)) })
}

// succeed pairs each new place with a recorded place that is being dropped and has no successor yet. The new place then
// inherits the dropped place's data grid node ids. So the deployment's other units, which list those ids, don't change,
// whatever causes a move.
func (w *work) succeed() {
	gone := make([]bool, len(w.d.PlacedOn))
	for i := range gone {
		gone[i] = true
	}
	for _, p := range w.places {
		for _, at := range []int{p.was, p.from} {
			if at >= 0 {
				gone[at] = false
			}
		}
	}
	next := 0
	moved := false
	for n := range w.places {
		p := &w.places[n]
		if p.was >= 0 || p.from >= 0 {
			continue
		}
		for next < len(gone) && !gone[next] {
			next++
		}
		if next == len(gone) {
			break
		}
		p.from, moved = next, true
		next++
	}
	if moved {
		w.order()
	}
}

// pick returns the best of the given clusters for a new place, or -1. floor is the minimum availability that the
// cluster must have. If healthy is true, degraded clusters are excluded.
func (w *work) pick(fit []int, s scope, floor float64, healthy bool) int {
	w.searched = true
	w.measure(s)
	best, bestRank, bestHealth := -1, 0.0, 0
	for _, i := range fit {
		state := &w.states[i]
		if state.taken || state.reserved {
			continue
		}
		rank, health := w.rank(i, s), healthRank(&w.clusters[i])
		state.last = fits
		if w.in.Explain {
			state.score = score(rank, w.clusters[i].Status)
		}
		switch {
		case !w.spreads(i, s):
			state.last = rejectedSpread
			continue
		case state.availability < floor:
			state.last = rejectedAvailability
			continue
		case healthy && health > 0:
			continue
		}
		if best < 0 || health < bestHealth || health == bestHealth && (rank > bestRank || rank == bestRank && w.before(i, best)) {
			best, bestRank, bestHealth = i, rank, health
		}
	}
	return best
}

// compared describes the parts of the score with which a cluster was picked. It returns "" unless Input.Explain is set.
func (w *work) compared(i int, s scope) string {
	if !w.in.Explain {
		return ""
	}
	return w.comparison(i, &s)
}

// record returns the selection in the form that is stored in the deployment's PlacedOn.
func (w *work) record() []model.PlacedCluster {
	placed := make([]model.PlacedCluster, len(w.places))
	for n, p := range w.places {
		placed[n] = model.PlacedCluster{
			Cluster: w.clusters[p.cluster].Name, NodeIDs: p.nodeIDs, For: p.standsFor,
			Unfit: p.unfit, Wish: p.criteria, Needed: uint32(p.needed),
		}
		switch {
		case p.was >= 0:
			placed[n].Replaces = w.d.PlacedOn[p.was].Replaces
		case p.from >= 0:
			placed[n].Replaces = w.d.PlacedOn[p.from].Cluster
		}
		if i := w.find(placed[n].Replaces); i >= 0 && w.states[i].taken {
			placed[n].Replaces = ""
		}
	}
	return placed
}
