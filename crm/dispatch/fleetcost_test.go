package dispatch

import (
	"runtime"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/plan"
)

// watchedFleet is an inventory that tracks the lists of all clusters that it gives to plans.
type watchedFleet struct {
	Inventory
	mu    sync.Mutex
	lists []weak.Pointer[plan.Cluster]
}

func (f *watchedFleet) PlanClusters(except string) []plan.Cluster {
	return f.PlanClustersInto(nil, except)
}

func (f *watchedFleet) PlanClustersInto(_ []plan.Cluster, except string) []plan.Cluster {
	clusters := f.Inventory.PlanClustersInto(nil, except)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lists = append(f.lists, weak.Make(&clusters[0]))
	return clusters
}

func (f *watchedFleet) given() []weak.Pointer[plan.Cluster] {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lists
}

// leadWatched starts a dispatcher whose inventory is watched.
func (w *world) leadWatched() *watchedFleet {
	d := w.dispatcher(metrics.NewSet())
	fleet := &watchedFleet{Inventory: d.deps.Inventory}
	d.deps.Inventory, d.cfg.ResyncInterval = fleet, w.cfg.ResyncInterval
	w.start(d, 1)
	w.pass(time.Second)
	fleet.mu.Lock()
	defer fleet.mu.Unlock()
	fleet.lists = nil // a run reads all clusters once, when it begins
	return fleet
}

// TestNamedTargetsAreNotPlannedAmongAllClusters: the size of the fleet does not matter to them.
//
// Fault: Every plan reads all clusters.
// Expected: None does, from the creation of the deployment to its resyncs.
func TestNamedTargetsAreNotPlannedAmongAllClusters(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		fleet := w.leadWatched()
		w.put(cart("a", "b"))
		w.pass(10 * time.Minute)
		w.oneOfEach("a", "b")
		if got := len(fleet.given()); got != 0 {
			t.Errorf("got %d plans among all clusters, want none", got)
		}
	})
}

// TestKeptPlanDoesNotHoldTheFleet: thousands of deployments may be on their way at once.
//
// Fault: The plan that is kept for each of them holds its own copy of all clusters.
// Expected: The list of all clusters is collected while the unit waits.
func TestKeptPlanDoesNotHoldTheFleet(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		for _, cluster := range w.inventory.PlanClusters("") {
			w.gate.set(cluster.Name, true)
		}
		fleet := w.leadWatched()
		w.put(cart())
		w.pass(time.Second)
		lists := fleet.given()
		if len(lists) == 0 {
			t.Fatal("no plan chose among all clusters")
		}
		// A pool keeps a list for two collections.
		for range 3 {
			runtime.GC()
		}
		for n, list := range lists {
			if list.Value() != nil {
				t.Errorf("list %d of all clusters is still in use", n)
			}
		}
	})
}
