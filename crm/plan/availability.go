package plan

import (
	"math"
	"slices"
)

const (
	// maxAvailability caps the planned availability. A higher value would keep adding clusters
	// without ever being reached.
	maxAvailability = 0.999999999
	// tolerance allows for rounding errors: 1-0.1*0.1 must be enough for 0.99.
	tolerance = 1e-12
	// floorClusters is the largest number of additional clusters for which the floor method computes a minimum
	// availability. The limit exists because computing the probability that a majority is up takes quadratic time.
	floorClusters = 64
)

// reliability is the probability that enough clusters of a growing set are up: one of them, or a
// majority if quorum is set. Clusters are assumed to fail independently. The zero value is an empty
// set, which is never up.
type reliability struct {
	quorum bool
	count  int
	// down is the probability that all clusters of the set are down. It is used only without quorum.
	down float64
	// up[k] is the probability that exactly k clusters are up. It is used only with quorum.
	up []float64
}

func newReliability(quorum bool) reliability {
	r := reliability{quorum: quorum, down: 1}
	if quorum {
		r.up = append(make([]float64, 0, 8), 1)
	}
	return r
}

// clone returns an independent copy.
func (r reliability) clone() reliability {
	r.up = slices.Clone(r.up)
	return r
}

func (r *reliability) add(p float64) {
	r.count++
	if !r.quorum {
		r.down *= 1 - p
		return
	}
	r.up = append(r.up, 0)
	for k := r.count; k > 0; k-- {
		r.up[k] = r.up[k]*(1-p) + r.up[k-1]*p
	}
	r.up[0] *= 1 - p
}

func (r reliability) value() float64 {
	switch {
	case r.count == 0:
		return 0
	case !r.quorum:
		return 1 - r.down
	}
	sum := 0.0
	for _, p := range r.up[r.count/2+1:] {
		sum += p
	}
	return min(sum, 1)
}

// reaches reports whether the set reaches the target availability.
func (r reliability) reaches(target float64) bool { return r.value() >= target-tolerance }

// reachesWith reports whether the set would reach target if it grew by the number of clusters given in more: one with
// the availability p, and the rest with the first availabilities in best.
func (r reliability) reachesWith(p float64, best []float64, more int, target float64) bool {
	grown := r.clone()
	grown.add(p)
	for _, other := range best[:min(len(best), more-1)] {
		grown.add(other)
	}
	return grown.reaches(target)
}

// floor returns the minimum availability of the next cluster, if the set must reach target after
// growing by the given number of clusters. candidates are the availabilities to choose from, best
// first. It returns 0 if no choice reaches target.
func (r reliability) floor(candidates []float64, more int, target float64) float64 {
	if more < 1 || more > floorClusters || len(candidates) == 0 {
		return 0
	}
	best := candidates[1:]
	if !r.reachesWith(candidates[0], best, more, target) {
		return 0
	}
	// Search for the worst candidate that is good enough. The search can start at the last of the best candidates that
	// would all be selected (there are as many as clusters to add), because those are known to be good enough.
	low, high := min(more, len(candidates))-1, len(candidates)-1
	for low < high {
		middle := (low + high + 1) / 2
		if r.reachesWith(candidates[middle], candidates, more, target) {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return candidates[low]
}

// majority rounds a number of clusters up to an odd number of at least 3, so that a majority survives the loss of half
// the original number, and at least of one cluster.
func majority(clusters int) int {
	survivable := max(clusters/2, 1)
	return max(clusters, 2*survivable+1)
}

// availabilityOf returns the probability that a cluster is up: the value that its CRM reports, or
// else the share of its nodes that are ready, or else the configured default.
func availabilityOf(c *Cluster, assumed float64) float64 {
	switch {
	case c.Availability != nil && !math.IsNaN(*c.Availability):
		return max(0, min(*c.Availability, 1))
	case c.Nodes == nil || c.ReadyNodes == nil:
		return assumed
	case *c.Nodes == 0:
		return 0
	}
	return min(1, float64(*c.ReadyNodes)/float64(*c.Nodes))
}
