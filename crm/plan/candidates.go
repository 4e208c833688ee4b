package plan

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// rejection is why a cluster cannot be used.
type rejection uint8

const (
	fits rejection = iota
	// These rejections come from the deployment's requirements.
	rejectedSelector
	rejectedRequirement
	rejectedProtected
	rejectedAffinity
	rejectedAntiAffinity
	// These rejections come from the cluster's state.
	rejectedAvoided
	rejectedAbsent
	rejectedDraining
	rejectedCordoned
	rejectedFull
	rejectedWeight
	rejectedUnhealthy
	rejectedUnknown
	rejectedNoAccess
	// These rejections depend on which other clusters are selected.
	rejectedSpread
	rejectedAvailability
	rejections
)

// state is what planning works out about one cluster.
type state struct {
	availability float64
	// label is the rejection caused by the cluster's labels or protection; others is the rejection caused by
	// where other deployments run.
	label, others rejection
	avoided       bool
	// absent means that the cluster is not registered. It is listed only because a place (an entry of the deployment's
	// PlacedOn) refers to it.
	absent bool
	// placed is the cluster's index in the deployment's PlacedOn, or -1 if the deployment is not placed there.
	placed int
	// taken means that the cluster is selected. reserved means that it can't be picked anew, because the deployment
	// already has a place there that it may keep.
	taken, reserved bool
	// self means that the cluster is selected in its own right, not as a stand-in (a substitute for one of the
	// deployment's targets that can't be used).
	self bool
	// named means that the deployment names the cluster.
	named bool
	// suitability ranks eligible clusters from 0 to 1, ignoring the rest of the selection.
	suitability float64
	// lot is a hash of the deployment and the cluster that breaks ties between clusters of equal rank. It is 0 until it
	// is needed.
	lot uint64
	// score and last are for explanations: the cluster's score when clusters were last compared to pick one, and why it
	// was rejected then.
	score float64
	last  rejection
	// place and successor are for explanations. place is the position of this cluster in work.places, and successor is
	// the position of the cluster that replaces it. Both start at 1; 0 means none.
	place, successor int
}

// work holds the intermediate state of one call of Make.
type work struct {
	// onVolume means that the class keeps its objects on a volume. Exactly one cluster is then selected, regardless of
	// availability.
	onVolume bool

	in     *Input
	d      *model.Deployment
	policy Policy
	want   demand
	// functions are the deployment's functions, before env_overrides are applied. secrets means that a function has
	// secrets, in any cluster.
	functions []model.FunctionDeploymentSpec
	secrets   bool
	// clusters holds the existing clusters and those that the deployment's places refer to, sorted
	// by name. states holds their states, in the same order.
	clusters []Cluster
	states   []state
	terms    terms
	spread   []spread
	named    []target
	groups   []group
	// standIns are the clusters that may be used in place of a cluster that the deployment names. failover and
	// failback, below, are the deployment's settings, and backups are those of its failover.backups that exist. The
	// lists hold indices into clusters.
	standIns           []int
	standInScope       scope
	fit                []int // the eligible standIns, computed on first use
	backups            []int
	failover, failback bool
	namedCriteria      string

	places   []selection
	stranded []string
	// dropped are the clusters that the deployment names but cannot use.
	dropped []int
	// searched means that the selection depends on clusters that the deployment neither names nor is placed in.
	// MakeLazy must then plan again with all clusters.
	searched bool
	// memory holds the pooled buffers from which the long slices above are allocated.
	memory *scratch
	words  textArena
}

// release returns the buffers of w to the pool. w must not be used afterward.
func (w *work) release() {
	w.memory.text = w.words.text
	w.memory.release()
}

// namedTargets is passed to demand.digest in place of an environment's name, to hash the selection criteria of the
// clusters that the deployment names. No environment can have this name.
const namedTargets = "named targets"

func newWork(in *Input, class model.Class, onVolume bool) *work {
	w := &work{in: in, d: &in.Deployment, policy: in.Policy.withDefaults(), failback: true, onVolume: onVolume}
	w.memory = scratches.Get().(*scratch)
	w.words.text = w.memory.text
	w.clusters = in.Clusters
	if !slices.IsSortedFunc(w.clusters, byName) {
		w.clusters = slices.Clone(w.clusters)
		slices.SortStableFunc(w.clusters, byName)
	}
	absent := w.missed()
	if failover := w.d.Failover; failover != nil {
		w.failover = failover.Enabled
		w.failback = failover.Failback == nil || *failover.Failback
		for _, name := range failover.Backups {
			if i := w.find(name); i >= 0 && !slices.Contains(w.backups, i) {
				w.backups = append(w.backups, i)
			}
		}
	}
	w.want = newDemand(w.d, class, w.policy)
	if onVolume {
		w.want.fixed, w.want.quorum, w.want.notes = 1, false, nil
	}
	w.terms = w.resolveTerms()
	if requirements := w.terms.requirements(); requirements != "" {
		w.namedCriteria = w.want.digest(namedTargets, requirements)
	}
	w.evaluateClusters(absent)
	return w
}

func byName(a, b Cluster) int { return strings.Compare(a.Name, b.Name) }

// find returns the index of a cluster, or -1.
func (w *work) find(name string) int {
	i, found := slices.BinarySearchFunc(w.clusters, name, func(c Cluster, name string) int { return strings.Compare(c.Name, name) })
	if !found {
		return -1
	}
	return i
}

// evaluateClusters computes the state of every cluster. absent lists the clusters that are not registered.
func (w *work) evaluateClusters(absent []string) {
	w.states = w.memory.newStates(len(w.clusters))
	w.terms.rejectOthers(w)
	for i := range w.clusters {
		c, s := &w.clusters[i], &w.states[i]
		s.placed = -1
		if s.absent = slices.Contains(absent, c.Name); s.absent {
			continue // neither its labels nor its availability are known
		}
		s.availability = availabilityOf(c, w.policy.ClusterAvailability)
		s.label = rejectLabels(w.d.Placement, c.Labels)
		if c.Protected && !w.d.IsProtected() {
			s.label = rejectedProtected
		}
		s.suitability = w.suitability(i)
	}
	for _, avoided := range w.d.AvoidedClusters {
		if i := w.find(avoided.Cluster); i >= 0 {
			w.states[i].avoided = true
		}
	}
	for at, place := range w.d.PlacedOn {
		if i := w.find(place.Cluster); i >= 0 && w.states[i].placed < 0 {
			w.states[i].placed = at
		}
	}
	w.spread = w.newSpread()
}

// FitsLabels reports whether a placement admits a cluster with these labels.
func FitsLabels(p *model.Placement, labels map[string]string) bool {
	return rejectLabels(p, labels) == fits
}

// rejectLabels checks a cluster's labels against a placement.
func rejectLabels(p *model.Placement, labels map[string]string) rejection {
	if p == nil {
		return fits
	}
	for key, value := range p.Selector {
		if own, labelled := labels[key]; !labelled || own != value {
			return rejectedSelector
		}
	}
	for _, requirement := range p.Requirements {
		if !satisfies(labels, requirement) {
			return rejectedRequirement
		}
	}
	return fits
}

// satisfies reports whether labels satisfy a requirement. A requirement with an unknown operator is
// never satisfied.
func satisfies(labels map[string]string, r model.LabelRequirement) bool {
	value, exists := labels[r.Key]
	switch r.Operator {
	case model.LabelIn:
		return exists && slices.Contains(r.Values, value)
	case model.LabelNotIn:
		return !exists || !slices.Contains(r.Values, value)
	case model.LabelExists:
		return exists
	case model.LabelDoesNotExist:
		return !exists
	}
	return false
}

// weight returns the cluster's weight for this deployment.
func (w *work) weight(i int) uint32 {
	if w.d.Placement != nil {
		if weight, given := w.d.Placement.Weights[w.clusters[i].Name]; given {
			return weight
		}
	}
	return w.clusters[i].Weight
}

// rejectNew returns why the deployment can't be newly placed in a cluster, regardless of which other clusters are
// selected. asked means that the cluster was requested by name, so its weight, its health and our access to its
// Kubernetes are ignored.
func (w *work) rejectNew(i int, asked bool) rejection {
	c, s := &w.clusters[i], &w.states[i]
	switch {
	case s.absent:
		return rejectedAbsent
	case s.label != fits:
		return s.label
	case s.others != fits:
		return s.others
	case s.avoided:
		return rejectedAvoided
	case c.Draining:
		return rejectedDraining
	case c.Cordoned:
		return rejectedCordoned
	case full(c):
		return rejectedFull
	case asked:
		return fits
	case w.weight(i) == 0:
		return rejectedWeight
	case rejectHealth(c) == fits && w.lacksAccess(i):
		return rejectedNoAccess
	}
	return rejectHealth(c)
}

func full(c *Cluster) bool { return c.Capacity > 0 && c.Units >= c.Capacity }

// open reports whether a cluster accepts new deployments: it is not draining, cordoned or full.
func (w *work) open(i int) bool {
	c := &w.clusters[i]
	return !c.Draining && !c.Cordoned && !full(c)
}

func rejectHealth(c *Cluster) rejection {
	switch c.Status {
	case model.ClusterHealthy, model.ClusterDegraded:
		return fits
	case model.ClusterUnhealthy:
		return rejectedUnhealthy
	}
	return rejectedUnknown
}

// rejectPlaced returns why the deployment should leave a cluster in which it is already placed. Health, capacity,
// weight and cordoning are ignored. wish is the digest of the current selection criteria. Affinity counts only if these
// criteria have changed since the cluster was chosen, or if the cluster never satisfied the affinity: a deployment does
// not follow other deployments around.
func (w *work) rejectPlaced(i int, place *model.PlacedCluster, criteria string) rejection {
	s := &w.states[i]
	switch {
	case s.absent:
		return rejectedAbsent
	case s.label != fits:
		return s.label
	case s.others != fits && (place.Unfit || place.Wish != criteria):
		return s.others
	case s.avoided:
		return rejectedAvoided
	case w.clusters[i].Draining:
		return rejectedDraining
	}
	return fits
}
