package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

// assignNodeIDs gives the data grid in each selected cluster its node ids. In order of preference, these are the ids
// that the user set, the ids that are recorded for the cluster, the ids of the cluster that it replaces, or new ids.
// Ids are unique and never 0.
func (w *work) assignNodeIDs() {
	taken := map[uint64]bool{0: true}
	claim := func(p *selection, ids []uint64) {
		for _, id := range ids {
			if !taken[id] {
				taken[id] = true
				p.nodeIDs = append(p.nodeIDs, id)
			}
		}
	}
	// Sort the selected clusters by name, so that collisions of ids are resolved the same way for any order of
	// selection.
	byName := make([]*selection, len(w.places))
	for n := range w.places {
		byName[n] = &w.places[n]
	}
	slices.SortFunc(byName, func(a, b *selection) int { return cmp.Compare(a.cluster, b.cluster) })

	given := w.givenNodeIDs()
	for _, p := range byName {
		claim(p, given[p.cluster])
	}
	for _, p := range byName {
		if len(p.nodeIDs) == 0 && p.was >= 0 {
			claim(p, w.d.PlacedOn[p.was].NodeIDs)
		}
	}
	for _, p := range byName {
		if len(p.nodeIDs) == 0 && p.from >= 0 {
			claim(p, w.d.PlacedOn[p.from].NodeIDs)
		}
	}
	for _, p := range byName {
		for try := 0; len(p.nodeIDs) == 0; try++ {
			claim(p, []uint64{nodeID(w.d.Key, w.clusters[p.cluster].Name, try)})
		}
	}
}

// givenNodeIDs returns the node ids that the user set in odgm.env_node_ids, by cluster. It looks under the cluster's
// name, then under the target that the cluster stands in for, then under a targeted environment. An environment's ids
// go to its first selected cluster that has none yet.
func (w *work) givenNodeIDs() map[int][]uint64 {
	if w.d.ODGM == nil || len(w.d.ODGM.EnvNodeIDs) == 0 {
		return nil
	}
	all, given := w.d.ODGM.EnvNodeIDs, map[int][]uint64{}
	for _, p := range w.places {
		for _, name := range []string{w.clusters[p.cluster].Name, p.standsFor} {
			if ids := all[name]; len(ids) > 0 && len(given[p.cluster]) == 0 && !w.environment(name) {
				given[p.cluster] = ids
			}
		}
	}
	for g := range w.groups {
		ids := all[w.groups[g].environment]
		if len(ids) == 0 {
			continue
		}
		for _, p := range w.places {
			if len(given[p.cluster]) == 0 && w.of(&w.groups[g], &p) {
				given[p.cluster] = ids
				break
			}
		}
	}
	return given
}

// of reports whether a selected cluster belongs to a group (a set of clusters to choose from, such as an environment),
// as a member or as a substitute for one.
func (w *work) of(g *group, p *selection) bool {
	if p.standsFor == "" && w.isVacant(p) {
		return p.criteria == g.criteria
	}
	return p.standsFor == g.environment || g.has(p.cluster)
}

// environment reports whether name is a targeted environment.
func (w *work) environment(name string) bool {
	return slices.ContainsFunc(w.groups, func(g group) bool { return g.environment == name })
}

// nodeID derives a data grid's node id from the deployment and the cluster. try changes the result after a collision.
// The id has 32 bits, because existing data grids never got wider ids.
func nodeID(deployment, cluster string, try int) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%d", deployment, cluster, try))
	return uint64(binary.BigEndian.Uint32(sum[:]))
}
