package plan

import (
	"hash/fnv"

	"github.com/oprc/oprc-pm/model"
)

const (
	// These are the weights of the two parts of a cluster's suitability: how few units it has for its size, and how
	// little of its CPU and memory is in use.
	loadWeight = 3.0
	useWeight  = 1.0
	// unknownUse is the usage in percent that is assumed if a CRM does not report its resource usage.
	unknownUse = 50
	// unitsPerNode is the number of units per node at which the function freeness returns 0.5, for a cluster that has
	// no capacity set. usualNodes is assumed if a CRM does not report its nodes.
	unitsPerNode = 10.0
	usualNodes   = 3
	usualWeight  = 100.0
)

// suitability rates a cluster for one more unit from 0 to 1, regardless of which other clusters are selected. It is the
// weighted mean of the cluster's freeness, its unused share of CPU and memory, and the optional affinity terms that it
// satisfies.
func (w *work) suitability(i int) float64 {
	sum := loadWeight*freeness(&w.clusters[i], w.weight(i)) + useWeight*(1-use(&w.clusters[i]))
	total := loadWeight + useWeight
	for k := range w.terms {
		t := &w.terms[k]
		if t.required {
			continue
		}
		total += t.weight
		if t.holds(w.clusters[i].Name) {
			sum += t.weight
		}
	}
	return sum / total
}

// freeness starts at 1 and falls as a cluster gets more units. It is 0.5 when the unit count, with
// the new unit, equals size * weight / usualWeight.
func freeness(c *Cluster, weight uint32) float64 {
	if weight == 0 {
		return 0
	}
	size := float64(c.Capacity)
	if c.Capacity <= 0 {
		size = unitsPerNode * float64(nodesOf(c))
	}
	return 1 / (1 + float64(c.Units+1)*usualWeight/(float64(weight)*size))
}

func nodesOf(c *Cluster) uint32 {
	switch {
	case c.ReadyNodes != nil:
		return max(1, *c.ReadyNodes)
	case c.Nodes != nil:
		return max(1, *c.Nodes)
	}
	return usualNodes
}

// use is the greater of the shares of CPU and memory in use, 0 to 1.
func use(c *Cluster) float64 {
	most := max(c.CPU, c.Memory)
	if most < 0 {
		most = unknownUse
	}
	return float64(min(most, 100)) / 100
}

// rank returns the value by which clusters are picked, highest first: the suitability, minus a penalty for each
// optional spread constraint. The penalty for one unit of skew outweighs any difference in suitability.
func (w *work) rank(i int, s scope) float64 {
	rank := w.states[i].suitability
	for k := range w.spread {
		if !w.spread[k].required {
			rank -= w.spread[k].weight * float64(w.excess(k, i, s))
		}
	}
	return rank
}

// score maps a rank to the range 0 to 1, preserving the order. All healthy clusters score above all
// degraded ones.
func score(rank float64, status string) float64 {
	value := 0.5 + rank/2
	if rank < 0 {
		value = 0.5 / (1 - rank)
	}
	if status == model.ClusterDegraded {
		return value / 5
	}
	return 0.2 + 0.8*value
}

// before reports whether cluster i is picked before cluster j if their ranks are equal. The order differs between
// deployments, or all deployments would go to the same cluster.
func (w *work) before(i, j int) bool {
	a, b := w.lot(i), w.lot(j)
	if a != b {
		return a < b
	}
	return i < j
}

func (w *work) lot(i int) uint64 {
	s := &w.states[i]
	if s.lot == 0 {
		s.lot = drawLot(w.d.Key, w.clusters[i].Name)
	}
	return s.lot
}

func drawLot(deployment, cluster string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(deployment))
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(cluster))
	// In FNV-1a, the last input bytes affect only a few bits of the hash. So mix the bits further.
	sum := h.Sum64()
	sum ^= sum >> 33
	sum *= 0xff51afd7ed558ccd
	return sum ^ sum>>33
}

// healthRank orders clusters by health: the lower, the better.
func healthRank(c *Cluster) int {
	switch c.Status {
	case model.ClusterHealthy:
		return 0
	case model.ClusterDegraded:
		return 1
	case model.ClusterUnhealthy:
		return 3
	}
	return 2
}
