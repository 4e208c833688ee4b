package dispatch

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestStandInOutlivesItsTarget: c stands in for b, whose cluster is removed. What
// runs in a and c stays as it is; the deployment runs, and can be changed.
func TestStandInOutlivesItsTarget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withClusters("c"))
		w.lead(1)
		w.put(optedIn())
		w.settledIn("a", "b")
		w.leader().Evict("cart", "b", model.AvoidFailover, "lost")
		w.settledIn("a", "c")
		before := map[string]string{"a": w.onlyUnitIn("a"), "c": w.onlyUnitIn("c")}

		w.apply(storage.DeleteCluster{Name: "b", Force: true})
		until(t, "b is told of", func() bool {
			return condition(t, w.deployment(), model.ConditionPlanned).Reason == plan.ReasonUnknownEnvironment
		})
		d := w.deployment()
		contains(t, condition(t, d, model.ConditionPlanned).Message, "b")
		if got := condition(t, d, model.ConditionReady); d.Condition != model.DeploymentRunning || got.Message != "2 of 2 units run" {
			t.Errorf("got %s, %q, want it to run in both", d.Condition, got.Message)
		}
		for cluster, id := range before {
			if got := w.onlyUnitIn(cluster); got != id {
				t.Errorf("cluster %s: got unit %s, want it to stay %s", cluster, got, id)
			}
		}

		log := "debug"
		changed := optedIn()
		changed.ODGM = &model.ODGMDataSpec{Log: &log}
		w.put(changed)
		until(t, "the change is rolled out", func() bool {
			d := w.deployment()
			return d.ObservedGeneration == d.Generation && d.Condition == model.DeploymentRunning &&
				d.RolloutStatus.Generation == d.Generation && d.RolloutStatus.Phase == model.RolloutComplete
		})
		w.leader().Readmit("cart", "b")
		w.register("b")
		w.healthy("b")
		w.settledIn("a", "b")
	})
}

// TestRemovedTargetLeavesTheOthersAlone: b runs itself when its cluster is
// removed, and nothing stands in for it.
func TestRemovedTargetLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.lead(1)
		w.put(cart("a", "b"))
		w.settledIn("a", "b")
		a, b := w.onlyUnitIn("a"), w.onlyUnitIn("b")
		w.apply(storage.DeleteCluster{Name: "b", Force: true})
		until(t, "b is told of", func() bool { return w.deployment().Status.LastError == "not registered: b" })
		if d := w.deployment(); d.Condition != model.DeploymentDown || len(d.PlacedOn) != 2 {
			t.Errorf("got %s, places %+v, want DOWN, with b's place kept", d.Condition, d.PlacedOn)
		}
		if lost, err := w.sims["b"].LoseUnit(b); !lost || err != nil {
			t.Fatalf("lose %s in cluster b: got %t, %v", b, lost, err)
		}
		w.register("b")
		w.healthy("b")
		w.settledIn("a", "b")
		if got := w.onlyUnitIn("a"); got != a {
			t.Errorf("cluster a: got unit %s, want it to stay %s", got, a)
		}
		if got := w.onlyUnitIn("b"); got != b {
			t.Errorf("cluster b: got unit %s, want %s again", got, b)
		}
	})
}

// TestForcedRemovalIsSeenAtOnce: after a forced removal, the cluster's units are created elsewhere
// and its pending deletions are dropped, even though no record points to their deployments any
// more.
func TestForcedRemovalIsSeenAtOnce(t *testing.T) {
	t.Parallel()
	one := uint32(1)
	d := cart()
	d.Placement = &model.Placement{Clusters: &one, Weights: map[string]uint32{"a": 1000}}
	forced := storage.DeleteCluster{Name: "a", Force: true}
	t.Run("wanted", func(t *testing.T) {
		t.Parallel()
		inBubble(t, func(t *testing.T, w *world) {
			w.lead(1)
			w.put(d)
			w.pass(10 * time.Second)
			w.onlyUnitIn("a")
			w.apply(forced)
			w.pass(10 * time.Second)
			w.onlyUnitIn("b")
		})
	})
	t.Run("deleted", func(t *testing.T) {
		t.Parallel()
		inBubble(t, func(t *testing.T, w *world) {
			w.lead(1)
			w.put(d)
			w.pass(10 * time.Second)
			w.gate.set("a", true)
			w.apply(storage.DeleteDeployment{Key: "cart"})
			w.pass(10 * time.Second)
			if _, exists := w.situation("cart"); !exists {
				t.Fatal("the deployment was forgotten before its unit had ended")
			}
			w.apply(forced)
			w.pass(10 * time.Second)
			if _, exists := w.situation("cart"); exists {
				t.Error("the deployment is not forgotten, although nothing of it is recorded")
			}
		})
	})
}

// TestCallsThatWaitForARemovedCluster: calls that wait for their turn when their cluster is
// removed by force are not made to the next one of its name, in which nobody recorded their units.
//
// Fault: A cluster with units is deleted, and a new one gets its name while calls wait.
// Expected: The waiting calls do not go to the new cluster.
func TestCallsThatWaitForARemovedCluster(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		w.sims["a"].SetFaults(sim.Faults{Latency: sim.Duration(10 * time.Second)})
		one := uint32(1)
		place := func(key string) {
			d := cart()
			d.Key, d.Placement = key, &model.Placement{Clusters: &one, Weights: map[string]uint32{"a": 1000}}
			w.put(d)
		}
		for i := range (within{w}).Concurrency("a") {
			place(fmt.Sprintf("other-%d", i))
		}
		w.pass(time.Second)
		place("cart")
		w.pass(time.Second)
		if s, _ := w.situation("cart"); len(s.Units) != 1 || s.Units[0].Cluster != "a" {
			t.Fatalf("got units %v, want one in a", brief(s.Units))
		}
		w.apply(storage.DeleteCluster{Name: "a", Force: true})
		w.pass(time.Second)
		w.register("a")
		w.pass(time.Minute)
		for _, unit := range w.sims["a"].Units() {
			if unit.Unit.DeploymentKey == "cart" {
				t.Errorf("cluster a has unit %s, which nobody recorded there", unit.Unit.ID)
			}
		}
		if s, _ := w.situation("cart"); len(s.Units) != 1 || s.Units[0].Cluster != "b" {
			t.Errorf("got units %v, want one in b", brief(s.Units))
		}
	})
}
