package inventory

import (
	"strings"
	"sync"
	"time"

	"github.com/tidwall/btree"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// snapshot is everything that the inventory knows at one Raft log index. It is immutable once readers can see it; edit
// creates the next one. Names contain no NUL, so keys joined with NUL sort by their parts.
type snapshot struct {
	// clusters holds the clusters by name. An entry may lack its document for a moment, if its health was read first.
	clusters *btree.Map[string, *clusterEntry]
	// counts holds the number of recorded units per cluster, even for clusters that do not exist.
	// It has no zero entries.
	counts *btree.Map[string, int]
	// units is keyed by cluster, deployment and unit; byDeployment by deployment, cluster and unit;
	// ids by unit id or CRM id, followed by the key of units.
	units, byDeployment, ids *btree.Map[string, *UnitRef]
	// ailing holds the subset of units that have a problem (UnitRef.Ailment), with the same keys.
	ailing *btree.Map[string, *UnitRef]
	// classes maps each deployment to its PACKAGE.CLASS.
	classes *btree.Map[string, string]
	// classUnits counts the units that are not being deleted, by class, cluster and deployment. It
	// has no zero entries.
	classUnits *btree.Map[string, int]
	// rules holds the required affinity terms, by what they refer to and then by their deployment. ownRules holds the
	// same by deployment.
	rules    *btree.Map[string, plan.Rule]
	ownRules *btree.Map[string, []storedRule]

	// base, list and unprobed cache the results for PlanClusters, Clusters and Unprobed. They are computed on first
	// use, and replaced when their inputs change.
	base     *once[[]plan.Cluster]
	list     *once[[]ClusterView]
	unprobed *once[[]string]
}

// clusterEntry is a cluster's document and health; it is replaced, not changed.
type clusterEntry struct {
	spec   *model.Cluster
	health *model.ClusterHealth
	// noted is when this node saw the cluster's current health status begin, see ClusterView.StatusObservedAt.
	noted time.Time
}

// setHealth returns the entry with a new health. If the status changed, noted is set to now;
// otherwise it is kept.
func (e clusterEntry) setHealth(health *model.ClusterHealth, now time.Time) clusterEntry {
	if !sameStatus(e.health, health) {
		e.noted = now
	}
	e.health = health
	return e
}

// sameStatus reports whether two health records have the same status, and agree on when it began.
func sameStatus(a, b *model.ClusterHealth) bool {
	return a != nil && b != nil && a.Status == b.Status &&
		(a.Since == b.Since || a.Since != nil && b.Since != nil && a.Since.Equal(*b.Since))
}

// keepObservedTimes copies from an earlier snapshot the time at which this node saw each cluster's status begin, if
// that status has not changed.
func (s *snapshot) keepObservedTimes(before *snapshot) {
	before.clusters.Scan(func(name string, old *clusterEntry) bool {
		entry := s.entry(name)
		if !old.noted.IsZero() && entry.noted.IsZero() && sameStatus(entry.health, old.health) {
			entry.noted = old.noted
			s.setCluster(name, entry)
		}
		return true
	})
}

// once is a value that is computed on first use.
type once[T any] struct {
	once  sync.Once
	value T
}

func (o *once[T]) get(create func() T) T {
	o.once.Do(func() { o.value = create() })
	return o.value
}

// treeDegree keeps the nodes of the trees small, because each change copies those on its path.
const treeDegree = 8

func newSnapshot() *snapshot {
	return &snapshot{
		clusters:     btree.NewMap[string, *clusterEntry](treeDegree),
		counts:       btree.NewMap[string, int](treeDegree),
		units:        btree.NewMap[string, *UnitRef](treeDegree),
		byDeployment: btree.NewMap[string, *UnitRef](treeDegree),
		ids:          btree.NewMap[string, *UnitRef](treeDegree),
		ailing:       btree.NewMap[string, *UnitRef](treeDegree),
		classes:      btree.NewMap[string, string](treeDegree),
		classUnits:   btree.NewMap[string, int](treeDegree),
		rules:        btree.NewMap[string, plan.Rule](treeDegree),
		ownRules:     btree.NewMap[string, []storedRule](treeDegree),
		base:         &once[[]plan.Cluster]{},
		list:         &once[[]ClusterView]{},
		unprobed:     &once[[]string]{},
	}
}

// edit returns a copy of the snapshot that may be changed until it is published. Only Run's goroutine may call it,
// because Copy on a copy-on-write tree also modifies the original tree.
func (s *snapshot) edit() *snapshot {
	return &snapshot{
		clusters:     s.clusters.Copy(),
		counts:       s.counts.Copy(),
		units:        s.units.Copy(),
		byDeployment: s.byDeployment.Copy(),
		ids:          s.ids.Copy(),
		ailing:       s.ailing.Copy(),
		classes:      s.classes.Copy(),
		classUnits:   s.classUnits.Copy(),
		rules:        s.rules.Copy(),
		ownRules:     s.ownRules.Copy(),
		base:         s.base,
		list:         s.list,
		unprobed:     s.unprobed,
	}
}

// join builds a key from its parts.
func join(parts ...string) string { return strings.Join(parts, "\x00") }

// under calls fn with the entries whose key begins with the parts, in order,
// until it returns false.
func under[V any](tree *btree.Map[string, V], fn func(key string, value V) bool, parts ...string) {
	prefix := join(parts...) + "\x00"
	tree.Ascend(prefix, func(key string, value V) bool {
		return strings.HasPrefix(key, prefix) && fn(key[len(prefix):], value)
	})
}

// add adds delta to a count and drops it at 0.
func add(tree *btree.Map[string, int], key string, delta int) {
	count, _ := tree.Get(key)
	if count += delta; count != 0 {
		tree.Set(key, count)
	} else {
		tree.Delete(key)
	}
}

// setCluster replaces a cluster's entry. An empty entry is dropped.
func (s *snapshot) setCluster(name string, entry clusterEntry) {
	if entry == (clusterEntry{}) {
		s.clusters.Delete(name)
	} else {
		s.clusters.Set(name, &entry)
	}
	s.base, s.list, s.unprobed = &once[[]plan.Cluster]{}, &once[[]ClusterView]{}, &once[[]string]{}
}

func (s *snapshot) entry(name string) clusterEntry {
	if entry, known := s.clusters.Get(name); known {
		return *entry
	}
	return clusterEntry{}
}

func (s *snapshot) setUnit(ref UnitRef) {
	before, known := s.units.Set(join(ref.Cluster, ref.Deployment, ref.Unit), &ref)
	s.byDeployment.Set(join(ref.Deployment, ref.Cluster, ref.Unit), &ref)
	if ref.Ailment != "" {
		s.ailing.Set(join(ref.Cluster, ref.Deployment, ref.Unit), &ref)
	} else if known && before.Ailment != "" {
		s.ailing.Delete(join(ref.Cluster, ref.Deployment, ref.Unit))
	}
	if known && before.CRMID != ref.CRMID && before.CRMID != "" {
		s.ids.Delete(join(before.CRMID, ref.Cluster, ref.Deployment, ref.Unit))
	}
	for _, id := range ref.ids() {
		s.ids.Set(join(id, ref.Cluster, ref.Deployment, ref.Unit), &ref)
	}
	// Most changes are a step from one phase to the next, which changes no count.
	switch {
	case !known:
		s.count(&ref, 1)
	case (before.Phase == model.UnitDeleting) != (ref.Phase == model.UnitDeleting):
		s.countClass(before, -1)
		s.countClass(&ref, 1)
	}
}

func (s *snapshot) dropUnit(deployment, cluster, unit string) {
	ref, known := s.units.Delete(join(cluster, deployment, unit))
	if !known {
		return
	}
	s.byDeployment.Delete(join(deployment, cluster, unit))
	s.ailing.Delete(join(cluster, deployment, unit))
	for _, id := range ref.ids() {
		s.ids.Delete(join(id, cluster, deployment, unit))
	}
	s.count(ref, -1)
}

func (s *snapshot) count(ref *UnitRef, delta int) {
	add(s.counts, ref.Cluster, delta)
	s.countClass(ref, delta)
	s.list = &once[[]ClusterView]{}
}

// countClass counts a unit for the class of its deployment, if that is known. A unit that is being deleted is not
// counted, because the planner's affinity rules, which use these counts, should ignore it.
func (s *snapshot) countClass(ref *UnitRef, delta int) {
	if class, known := s.classes.Get(ref.Deployment); known && ref.Phase != model.UnitDeleting {
		add(s.classUnits, join(class, ref.Cluster, ref.Deployment), delta)
	}
}

// setClass sets the class of a deployment; "" means that the deployment is gone.
func (s *snapshot) setClass(deployment, class string) {
	if before, _ := s.classes.Get(deployment); before == class {
		return
	}
	s.recountClass(deployment, -1)
	if class == "" {
		s.classes.Delete(deployment)
	} else {
		s.classes.Set(deployment, class)
	}
	s.recountClass(deployment, 1)
}

func (s *snapshot) recountClass(deployment string, delta int) {
	under(s.byDeployment, func(_ string, ref *UnitRef) bool {
		s.countClass(ref, delta)
		return true
	}, deployment)
}
