package dispatch

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// reservations keeps the workers from breaking the placement rules that depend on other deployments. Each worker plans
// from the inventory, which lacks what the others are about to record. So a worker reserves the clusters that its plan
// adds, and the reservation is refused if those rules no longer hold. Nobody waits for a Raft write here, so placements
// that don't conflict still commit side by side.
type reservations struct {
	// Inventory answers for the recorded units. The methods that it shares with reservations add the reserved ones.
	Inventory

	mu    sync.Mutex
	byKey map[string]*reservation
}

// reservation holds the clusters in which a deployment is about to get its first unit.
type reservation struct {
	class    string
	clusters []string // sorted
	// index is the log index at which the units are recorded, or 0 until that is known. A write with an unknown outcome
	// leaves it at 0, so the clusters stay reserved until the deployment's next reconcile.
	index uint64
}

// afterRefusal is the pause before a deployment is planned again. By then, the inventory usually has the units that
// were in its way.
const afterRefusal = 10 * time.Millisecond

// reserve reserves the new clusters of all members of a group, or reports false and reserves none. The members don't
// exclude each other, because they are planned from the same state and so would be refused for ever.
func (r *reservations) reserve(g decision.Group) bool {
	added := make([][]string, len(g))
	for i := range g {
		added[i] = addedClusters(&g[i])
	}
	if !slices.ContainsFunc(added, func(clusters []string) bool { return len(clusters) > 0 }) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byKey, func(_ string, held *reservation) bool { return held.index != 0 && r.Includes(held.index) })
	for i := range g {
		// An earlier reservation of the deployment is void: it has failed, or the plan has been made from a state with it.
		if held := r.byKey[g[i].Stored.Deployment.Key]; held != nil && held.index == 0 {
			delete(r.byKey, g[i].Stored.Deployment.Key)
		}
	}
	for i := range g {
		if len(added[i]) > 0 && !r.admits(&g[i].Stored, added[i]) {
			return false
		}
	}
	for i := range g {
		d := &g[i].Stored.Deployment
		if before := r.byKey[d.Key]; before != nil { // it is recorded, but the inventory lacks it
			added[i] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(added[i], before.clusters))))
		}
		r.byKey[d.Key] = &reservation{class: d.PackageName + "." + d.ClassKey, clusters: added[i]}
	}
	return true
}

// addedClusters returns the clusters of a plan in which the deployment has neither a place nor a unit, sorted.
func addedClusters(in *decision.Input) (added []string) {
	if in.Desired.Unplanned || in.Desired.Deleting {
		return nil
	}
	has := make(map[string]bool, len(in.Units))
	for i := range in.Units {
		has[in.Units[i].Cluster] = true
	}
	for _, cluster := range in.Desired.Selected() {
		if !has[cluster] && !slices.ContainsFunc(in.Stored.Deployment.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster }) {
			added = append(added, cluster)
		}
	}
	slices.Sort(added)
	return added
}

// admits checks the rules for some clusters against the recorded and the reserved units. A unit that is both counts
// twice for a moment, which only delays a placement.
func (r *reservations) admits(s *decision.Stored, names []string) bool {
	clusters := r.PlanClustersNamed(names, s.Deployment.Key)
	for i := range clusters {
		if clusters[i].Capacity == 0 {
			continue
		}
		for key, held := range r.byKey {
			if _, there := slices.BinarySearch(held.clusters, clusters[i].Name); there && key != s.Deployment.Key {
				clusters[i].Units++
			}
		}
	}
	return plan.Admits(plan.Input{Deployment: s.Deployment, Package: *s.Package, Clusters: clusters, Neighbours: r})
}

// DeploymentClusters implements plan.Neighbours for admits.
func (r *reservations) DeploymentClusters(deployment string) []string {
	clusters := r.Inventory.DeploymentClusters(deployment)
	if held := r.byKey[deployment]; held != nil {
		clusters = append(clusters, held.clusters...)
		slices.Sort(clusters)
	}
	return clusters
}

// ClassClusters implements plan.Neighbours for admits.
func (r *reservations) ClassClusters(class, except string) []string {
	clusters := r.Inventory.ClassClusters(class, except)
	for key, held := range r.byKey {
		if held.class == class && key != except {
			clusters = append(clusters, held.clusters...)
		}
	}
	slices.Sort(clusters)
	return clusters
}

// recorded notes that the state at index has all units that a deployment got from its reservation.
func (r *reservations) recorded(key string, index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if held := r.byKey[key]; held != nil && held.index == 0 {
		held.index = index
	}
}

func (r *reservations) forget(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byKey, key)
}
