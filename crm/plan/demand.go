package plan

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"strconv"

	"github.com/oprc/oprc-pm/model"
)

// demand is what a deployment requires of the set of clusters that is selected for it, regardless of the state of
// clusters.
type demand struct {
	// availability is the target to reach. If quorum is set, a majority of the clusters must be up.
	availability float64
	quorum       bool
	// fixed is the requested number of clusters; 0 means as many as the availability needs.
	fixed       int
	maxClusters int
	notes       []string
}

// withDefaults fills in what a policy leaves out.
func (p Policy) withDefaults() Policy {
	usual := DefaultPolicy()
	if !within01(p.Availability) || p.Availability == 0 {
		p.Availability = usual.Availability
	}
	if !within01(p.ClusterAvailability) || p.ClusterAvailability == 0 {
		p.ClusterAvailability = usual.ClusterAvailability
	}
	if p.MaxClusters <= 0 {
		p.MaxClusters = usual.MaxClusters
	}
	p.ReplicaThroughput = cmp.Or(p.ReplicaThroughput, usual.ReplicaThroughput)
	return p
}

func within01(x float64) bool { return x >= 0 && x <= 1 } // false for NaN

func isStrong(class model.Class) bool {
	return class.StateSpec != nil && class.StateSpec.ConsistencyModel == model.ConsistencyStrong
}

func newDemand(d *model.Deployment, class model.Class, policy Policy) demand {
	want := demand{availability: policy.Availability, maxClusters: policy.MaxClusters}
	if asked := d.NFRRequirements.Availability; asked != nil && within01(*asked) {
		want.availability = *asked
	}
	want.availability = min(want.availability, maxAvailability)
	want.quorum = isStrong(class)
	if d.Placement != nil && d.Placement.Clusters != nil {
		asked := max(1, int(*d.Placement.Clusters))
		want.fixed = min(asked, want.maxClusters)
		if asked > want.maxClusters {
			want.note("placement.clusters %d is limited to %d", asked, want.maxClusters)
		}
		if want.quorum && want.fixed < 3 {
			want.note("strong consistency needs 3 clusters to survive the loss of one; placement.clusters is %d", want.fixed)
		}
	}
	return want
}

func (w *demand) note(format string, args ...any) {
	w.notes = append(w.notes, fmt.Sprintf(format, args...))
}

// limit caps a number of clusters at maxClusters. With a quorum the cap is rounded down to an odd number, because an
// even number of clusters survives no more failures than one cluster less.
func (w *demand) limit(clusters int) int {
	if clusters <= w.maxClusters {
		return clusters
	}
	if w.quorum && w.maxClusters > 1 && w.maxClusters%2 == 0 {
		return w.maxClusters - 1
	}
	return w.maxClusters
}

// number returns how many clusters are needed: the length of the shortest prefix of availabilities
// that reaches the target. If there is none, it returns all of them and met is false. A quorum
// needs an odd number, at least 3.
func (w *demand) number(availabilities []float64) (clusters int, met bool) {
	sum := newReliability(w.quorum)
	for i, p := range availabilities[:min(len(availabilities), w.maxClusters)] {
		sum.add(p)
		if w.quorum && (i < 2 || i%2 != 0) {
			continue // for a quorum, an even number is worse than one less
		}
		if sum.reaches(w.availability) {
			clusters, met = i+1, true
			break
		}
	}
	if !met {
		clusters = max(1, min(len(availabilities), w.maxClusters))
	}
	if w.quorum {
		clusters = majority(clusters)
	}
	return w.limit(clusters), met
}

// digest returns a hash of the criteria by which clusters are selected: the environment to choose from (group), the
// settings that determine the number of clusters, and the required affinity terms. It is recorded with each selected
// cluster, so that a later plan notices a change of the criteria. It returns "" if there are no criteria.
func (w *demand) digest(group, terms string) string {
	sizing := ""
	if w.fixed == 0 {
		sizing = fmt.Sprintf("%s %v", strconv.FormatFloat(w.availability, 'g', -1, 64), w.quorum)
	}
	if group == "" && sizing == "" && terms == "" {
		return ""
	}
	return shortHash(sha256.Sum256(fmt.Appendf(nil, "%q %q %q", group, sizing, terms)))[:8]
}

// replicas returns how many replicas of a function each unit needs for the requested throughput, or
// 0 if none was requested.
func replicas(nfr model.NFRRequirements, units int, each uint32) uint32 {
	if nfr.MinThroughputRPS == nil || *nfr.MinThroughputRPS == 0 || units == 0 {
		return 0
	}
	perUnit := math.Ceil(float64(*nfr.MinThroughputRPS) / float64(units) / float64(each))
	return uint32(min(max(perUnit, 1), math.MaxUint32))
}
