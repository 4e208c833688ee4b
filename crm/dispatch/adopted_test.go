package dispatch

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// found sets up cart as the legacy package manager left it: each cluster has a unit that the
// control plane did not create.
func (w *world) found(ids map[string]string, clusters ...string) {
	w.t.Helper()
	d := cart(clusters...)
	s := w.dispatcher(metrics.NewSet())
	made, err := plan.Make(s.PlanInput(d, twoRoutes("img:1")))
	if err != nil {
		w.t.Fatal(err)
	}
	document, err := storage.NewPutDeployment(d, storage.Upsert, 0)
	if err != nil {
		w.t.Fatal(err)
	}
	observed := &model.DeploymentObserved{Condition: model.DeploymentRunning, PlacedOn: made.Placed}
	c := storage.TakeOver{Deployment: document, Units: storage.RecordUnitStatus{Deployment: d.Key, Generation: 1, Observed: observed}}
	for cluster, id := range ids {
		at := slices.IndexFunc(made.Units, func(u model.DeploymentUnit) bool { return u.TargetCluster == cluster })
		unit := made.Units[max(0, at)]
		unit.ID = id
		if err := w.sims[cluster].InjectUnit(unit); err != nil {
			w.t.Fatal(err)
		}
		c.Units.Put = append(c.Units.Put, model.UnitStatus{
			ID: id, DeploymentKey: d.Key, Cluster: cluster, Generation: 1, Phase: model.UnitRunning, Adoption: model.AdoptionOpen,
			UnitCall: model.UnitCall{CRMID: id, Message: model.AdoptedMessage},
		})
	}
	w.apply(c)
}

// untouched checks that no cluster was asked to make or to end a unit.
func (w *world) untouched() {
	w.t.Helper()
	for name, cluster := range w.sims {
		for _, call := range cluster.Calls(0) {
			if call.Name == "deploy" || call.Name == "delete" {
				w.t.Errorf("cluster %s was called: %s %s", name, call.Name, call.Unit)
			}
		}
	}
}

// TestUnitsTakenOverGoOn: through changes of leaders, files that are applied again and new
// images, they keep their ids and their objects.
//
// Fault: An earlier package manager left its units.
// Expected: They go on under their ids.
func TestUnitsTakenOverGoOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		ids := map[string]string{"a": "cart-1a2b3c4d", "b": "cart-5e6f7a8b"}
		w.found(ids, "a", "b")
		w.fill("a", 20)
		w.lead(1)()
		stop := w.lead(2)
		w.running()
		until(t, "it is known what the units stand for", func() bool {
			return w.unitIn("a").Adoption == "" && w.unitIn("a").StandsFor != "" && w.unitIn("a").Grid != ""
		})
		w.put(cart("a", "b"))
		stop()
		w.lead(3)
		w.running()
		w.putPackage(twoRoutes("img:2"))
		w.answers("a", "img:2")
		w.answers("b", "img:2")
		w.running()
		for cluster, id := range ids {
			if got := w.onlyPlatformUnit(cluster); got != id {
				t.Errorf("cluster %s: got unit %s, want still %s", cluster, got, id)
			}
		}
		w.untouched()
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
	})
}

// TestUnitsTakenOverWithoutAPlace: a unit that the deployment does not want keeps running, and a
// unit that a cluster has lost is recreated under one of our ids.
func TestUnitsTakenOverWithoutAPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, false))
		w.putPackage(twoRoutes("img:1"))
		w.found(map[string]string{"a": "cart-1a2b3c4d", "b": "cart-5e6f7a8b"}, "a")
		w.lead(1)
		until(t, "the one that is wanted is known", func() bool { return w.unitIn("a").StandsFor != "" })
		if got := w.unitIn("b"); got.Adoption != model.AdoptionOpen || got.Phase != model.UnitRunning {
			t.Errorf("the one that is not wanted: %+v", got)
		}
		w.untouched()
		if lost, err := w.sims["a"].LoseUnit("cart-1a2b3c4d"); err != nil || !lost {
			t.Fatalf("lose the unit: %t, %v", lost, err)
		}
		w.leader().Observe("a", UnitReport{Unit: "cart-1a2b3c4d", Deployment: "cart", Lost: true})
		until(t, "another one runs in its place", func() bool {
			u := w.unitIn("a")
			return u.Phase == model.UnitRunning && u.ID != "cart-1a2b3c4d" && u.StandsFor == ""
		})
		w.apply(storage.DeleteDeployment{Key: "cart"})
		w.gone()
		until(t, "no cluster has any of them", func() bool { return len(w.unitsIn("a"))+len(w.unitsIn("b")) == 0 })
	})
}

// TestUnitsTakenOverInUnregisteredClusters: they wait for their cluster, which knows them
// when it comes. A change in the meantime is made then, in place.
func TestUnitsTakenOverInUnregisteredClusters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.found(map[string]string{"a": "cart-1a2b3c4d", "b": "cart-5e6f7a8b"}, "a", "b")
		w.apply(storage.DeleteCluster{Name: "b", Force: true})
		again := storage.RecordUnitStatus{Deployment: "cart", Put: []model.UnitStatus{{
			ID: "cart-5e6f7a8b", DeploymentKey: "cart", Cluster: "b", Phase: model.UnitRunning, Adoption: model.AdoptionOpen,
			UnitCall: model.UnitCall{CRMID: "cart-5e6f7a8b"},
		}}}
		d, err := storage.NewPutDeployment(cart("a", "b"), storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		w.apply(storage.TakeOver{Deployment: d, Units: again})
		w.lead(1)
		until(t, "it is known what both stand for", func() bool { return w.unitIn("a").StandsFor != "" && w.unitIn("b").StandsFor != "" })
		w.putPackage(twoRoutes("img:2"))
		w.answers("a", "img:2")
		w.register("b")
		w.healthy("b")
		w.answers("b", "img:2")
		w.running()
		w.untouched()
	})
}
