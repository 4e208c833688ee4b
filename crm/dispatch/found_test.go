package dispatch

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/memory"
)

// anew puts an empty control plane in the place of the one there is: it knows the clusters
// and nothing of their units.
func (w *world) anew() {
	w.t.Helper()
	store := &fencedStore{Store: memory.New(fsm.NewMachine())}
	w.t.Cleanup(func() { _ = store.Close() })
	w.store = store
	w.startInventory()
	for _, name := range slices.Sorted(maps.Keys(w.sims)) {
		w.register(name)
		w.healthy(name)
	}
}

// override waits until a deployment pauses because its clusters differ, and resumes it as the API does.
func (w *world) override(file model.Deployment) {
	w.t.Helper()
	var s decision.Stored
	until(w.t, "the clusters differ", func() bool { s, _ = w.situation(file.Key); return s.Deployment.ClustersDiffer() })
	file.ChangeRollout(func(r *model.Rollout) { r.Approved = s.Deployment.Override() })
	w.put(file)
}

// TestRebuiltFromDocuments: a control plane that has documents alone goes on with the units
// that run, also where they were changed in place, and so does whatever it changes
// after a resume.
func TestRebuiltFromDocuments(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		w.put(cart("a"))
		w.running()
		unit := w.onlyPlatformUnit("a")
		w.fill("a", 20)
		w.putPackage(twoRoutes("img:2"))
		w.answers("a", "img:2")
		w.running()
		stop()

		for _, image := range []string{"img:2", "img:3"} {
			w.anew()
			w.putPackage(twoRoutes(image))
			stop := w.lead(1)
			w.put(cart("a"))
			if image != "img:2" {
				w.override(cart("a"))
			}
			w.running()
			w.answers("a", image)
			if got := w.onlyPlatformUnit("a"); got != unit {
				t.Errorf("%s: got unit %s, want still %s", image, got, unit)
			}
			stop()
		}
		if got := p.Lost(cartClass); got != (sim.Losses{}) || len(p.EndedGrids()) > 0 {
			t.Errorf("lost %+v, ended %+v, want nothing", got, p.EndedGrids())
		}

		// What would need another data grid waits, as it does where the unit is recorded.
		w.anew()
		changed := twoRoutes("img:3")
		changed.Classes[0].FunctionBindings = changed.Classes[0].FunctionBindings[:1]
		w.putPackage(changed)
		w.lead(1)
		w.put(cart("a"))
		w.override(cart("a"))
		until(t, "the change waits", func() bool {
			c := progressOf(w.deployment().Conditions)
			return c.Reason == model.ReasonObjectsAtStake
		})
		if ids, err := w.sims["a"].Gateway().List(cartClass); err != nil || len(ids) != 20 {
			t.Errorf("got %d objects (%v), want 20", len(ids), err)
		}
		if got := w.unitIn("a"); got.ID != unit || got.Phase == model.UnitDeleting {
			t.Errorf("got %+v, want unit %s as it is", got, unit)
		}
	})
}

// TestFoundElsewhere: a cluster reports a unit too late, so its deployment is placed elsewhere. The
// found unit hands its objects to the placed one.
func TestFoundElsewhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		w.put(cart("a"))
		w.running()
		w.fill("a", 20)
		note := noteFor(w.deployment(), w.unitIn("a"))
		stop()

		w.anew()
		w.putPackage(twoRoutes("img:1"))
		w.sims["a"].SetFaults(sim.Faults{Calls: []string{"kube-list"}, Status: 503})
		w.lead(1)
		w.put(cart("b"))
		w.running()
		if got := w.unitsIn("a"); !slices.Equal(got, []string{note.Unit}) {
			t.Fatalf("cluster a: got units %v, want %s still", got, note.Unit)
		}
		w.sims["a"].SetFaults(sim.Faults{})
		w.leader().AdoptUnit("a", note)
		until(t, "its objects are carried along", func() bool { return slices.Contains(w.events("cart"), "ObjectsCarried") })
		w.settledIn("b")
		if ids, err := w.sims["b"].Gateway().List(cartClass); err != nil || len(ids) != 20 {
			t.Errorf("got %d objects (%v), want 20", len(ids), err)
		}
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing", got)
		}
	})
}

// TestRebuiltWherePlaced: a deployment that doesn't say where it goes stays where the control
// plane before had moved it, with the data grid that it has there.
func TestRebuiltWherePlaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		anywhere, one := cart(), uint32(1)
		anywhere.Placement = &model.Placement{Clusters: &one}
		w.put(anywhere)
		w.running()
		first := w.placedOn()[0]
		w.fill(first, 20)
		w.leader().Evict("cart", first, model.AvoidDrain, "because")
		second := "a"
		if first == "a" {
			second = "b"
		}
		w.settledIn(second)
		unit := w.unitIn(second)
		stop()

		w.anew()
		w.putPackage(twoRoutes("img:2"))
		w.lead(1)
		w.put(anywhere)
		w.override(anywhere)
		w.running()
		w.answers(second, "img:2")
		if got := w.unitIn(second); got.ID != unit.ID || got.Grid != unit.Grid {
			t.Errorf("got %+v, want unit %s with data grid %s", got, unit.ID, unit.Grid)
		}
		if ids, err := w.sims[second].Gateway().List(cartClass); err != nil || len(ids) != 20 {
			t.Errorf("got %d objects (%v), want 20", len(ids), err)
		}
	})
}

// TestManyAreFound: where many deployments come at once, each finds its own unit.
func TestManyAreFound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		keys := make([]string, 10)
		for i := range keys {
			keys[i] = fmt.Sprintf("cart-%d", i)
		}
		settled := func() map[string]string {
			units := map[string]string{}
			until(t, "all run", func() bool {
				clear(units)
				for _, key := range keys {
					s, exists := w.situation(key)
					if !exists || len(s.Units) != 1 || s.Units[0].Phase != model.UnitRunning || s.Units[0].Runs != "" || s.Deployment.Condition != model.DeploymentRunning {
						return false
					}
					units[key] = s.Units[0].ID
				}
				return true
			})
			return units
		}
		put := func() {
			for _, key := range keys {
				d := cart("a")
				d.Key = key
				w.put(d)
			}
		}
		put()
		settled()
		w.putPackage(twoRoutes("img:2"))
		until(t, "all notes are written", func() bool {
			client, _ := w.fleet.Client("a")
			notes, err := crm.AccessOf(client).Kubernetes.UnitNotes(t.Context(), crm.Origin{}, "")
			return err == nil && len(notes) == len(keys)
		})
		before := settled()
		stop()
		w.anew()
		w.putPackage(twoRoutes("img:3"))
		put()
		w.lead(1)
		for _, key := range keys {
			d := cart("a")
			d.Key = key
			w.override(d)
		}
		if diff := cmp.Diff(before, settled()); diff != "" {
			t.Errorf("units: got -, want +\n%s", diff)
		}
	})
}
