package dispatch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// objectsOnPlatform is a world in which cart runs in a, with 20 objects.
func objectsOnPlatform(t *testing.T, access bool, shards string) (*world, *sim.Platform) {
	t.Helper()
	var p *sim.Platform
	w := newWorld(t, onPlatform(&p, access))
	w.putPackage(twoRoutes("img:1"))
	w.lead(1)
	d := cart("a")
	if shards != "" {
		d.ODGM.ShardType = &shards
	}
	w.put(d)
	w.running()
	w.fill("a", 20)
	return w, p
}

func nothingLost(t *testing.T, p *sim.Platform) {
	t.Helper()
	if got := p.Lost(cartClass); got != (sim.Losses{}) {
		t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
	}
}

// TestChangesInQuickSuccession: the result of an earlier change is not mistaken for that of the
// next one.
func TestChangesInQuickSuccession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := objectsOnPlatform(t, true, "")
		for round := range 8 {
			before := w.unitIn("a").Content()
			w.putPackage(twoRoutes(fmt.Sprintf("img:%d-first", round)))
			until(t, "the first one is under way", func() bool { return w.unitIn("a").Content() != before })
			image := fmt.Sprintf("img:%d", round+2)
			w.putPackage(twoRoutes(image))
			w.answers("a", image)
		}
		w.running()
		nothingLost(t, p)
	})
}

// TestGivenUpWithObjects: if there is nothing to roll back to, the abandoned units are deleted,
// except one that ran and may hold objects.
func TestGivenUpWithObjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		missing := sim.Faults{Images: []sim.ImageFault{{Image: "img:*", WaitingReason: "ImagePullBackOff"}}}
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.sims["b"].SetFaults(missing)
		d, deadline := cart("a", "b"), model.Duration("500ms")
		d.Rollout = &model.Rollout{ProgressDeadline: &deadline}
		w.put(d)
		until(t, "a runs", func() bool { return w.unitIn("a").Phase == model.UnitRunning })
		w.fill("a", 20)
		w.phase(model.RolloutFailed)
		w.sims["a"].SetFaults(missing)
		d.Rollout = &model.Rollout{ProgressDeadline: &deadline, OnFailure: model.OnFailureRollback}
		w.put(d)
		w.putPackage(twoRoutes("img:2"))
		until(t, "it is given up, and b is gone", func() bool {
			s, _ := w.situation("cart")
			return slices.Contains(w.events("cart"), "RolledBack") && len(s.Units) == 1
		})
		if got := w.unitIn("a").Phase; got == model.UnitDeleting {
			t.Errorf("the unit in a: got %s, want that it stays", got)
		}
		nothingLost(t, p)
	})
}

// TestObjectsOfAClassWithoutState: they are there although the class says nothing of a state
// any more.
func TestObjectsOfAClassWithoutState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := objectsOnPlatform(t, true, "none")
		stateless := twoRoutes("img:2")
		stateless.Classes[0].StateSpec = nil
		w.putPackage(stateless)
		w.answers("a", "img:2")
		w.putPackage(shop("img:2")) // a binding less
		w.atStake()
		nothingLost(t, p)
	})
}

// TestWhatWasAllowedHoldsForUnitsOfThen: permission to lose objects does not cover objects stored
// later and elsewhere, even if the plan is the same again.
func TestWhatWasAllowedHoldsForUnitsOfThen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := objectsOnPlatform(t, false, "none")
		first := w.unitIn("a").ID
		w.putPackage(twoRoutes("img:2"))
		w.atStake()
		w.allow()
		until(t, "a new unit runs", func() bool { u := w.unitIn("a"); return u.ID != first && u.Phase == model.UnitRunning })
		w.running()
		before := p.Lost(cartClass)
		w.gate.set("a", true)
		w.unhealthy("a")
		w.leader().Evict("cart", "a", model.AvoidFailover, "because")
		until(t, "b runs", func() bool { return w.unitInB().Phase == model.UnitRunning })
		w.fill("b", 20)
		w.gate.set("a", false)
		w.healthy("a")
		w.leader().Readmit("cart", "a")
		w.atStake()
		if got := p.Lost(cartClass); got != before {
			t.Errorf("lost %+v, want what was allowed: %+v", got, before)
		}
	})
}

// unitInB is cart's newest unit in b.
func (w *world) unitInB() model.UnitStatus {
	s, _ := w.situation("cart")
	units := plan.UnitsIn(s.Units, "b")
	if len(units) == 0 {
		return model.UnitStatus{}
	}
	return units[len(units)-1]
}

// lookedAt waits until cart has been reconciled against the current state.
func (w *world) lookedAt() {
	w.t.Helper()
	looks := w.leader().metrics.reconciles.Get()
	until(w.t, "it was looked at", func() bool {
		w.leader().QueueReconcile("cart")
		return w.leader().metrics.reconciles.Get() > looks+1
	})
}

// TestAMissedCallAllowsNothing: a move that waits does not begin because a cluster can't be
// called for a moment.
func TestAMissedCallAllowsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := objectsOnPlatform(t, false, "")
		w.leader().Evict("cart", "a", model.AvoidDrain, "because")
		w.atStake()
		w.gate.set("a", true)
		w.lookedAt()
		w.gate.set("a", false)
		if got := w.effects("b"); len(got) != 0 {
			t.Errorf("cluster b: got %v, want nothing", got)
		}
		nothingLost(t, p)
	})
}

// TestLeavingIsNeverStuck: whatever happened to a unit before, it leaves in the end.
func TestLeavingIsNeverStuck(t *testing.T) {
	t.Parallel()
	for name, trouble := range map[string]func(w *world){
		"a change of it was under way": func(w *world) {
			w.gate.set("a", true)
			w.putPackage(twoRoutes("img:2"))
			until(w.t, "the change is recorded", func() bool { return w.unitIn("a").Runs != "" })
			w.put(cart("b"))
			until(w.t, "b runs", func() bool { return w.unitInB().Phase == model.UnitRunning })
		},
		"it was wanted again for a moment": func(w *world) {
			w.put(cart("b"))
			until(w.t, "it ends", func() bool {
				s, _ := w.situation("cart")
				ends := len(s.Units) == 2 && s.Units[0].Phase == model.UnitDeleting
				w.gate.set("a", ends)
				return ends
			})
			w.put(cart("a"))
			until(w.t, "it is wanted again", func() bool { s, _ := w.situation("cart"); return s.Units[0].Phase == model.UnitPending })
			w.put(cart("b"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, p := objectsOnPlatform(t, true, "")
				trouble(w)
				w.gate.set("a", false)
				w.leader().WakeCluster("a")
				w.runsOnlyIn("b")
				w.holds("b", 20)
				nothingLost(t, p)
			})
		})
	}
}

// TestTakenOverAndChangedMeanwhile: once an adopted unit is identified, it is updated to match its
// current package.
func TestTakenOverAndChangedMeanwhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.found(map[string]string{"a": "cart-1a2b3c4d"}, "a")
		w.putPackage(twoRoutes("img:2"))
		w.lead(1)
		w.answers("a", "img:2")
		w.running()
		w.untouched()
	})
}

// TestAnotherNumberOfPodsIsNoNews: an autoscaler changes it all the time.
func TestAnotherNumberOfPodsIsNoNews(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := objectsOnPlatform(t, true, "")
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:1", BootTime: sim.Duration(20 * time.Second)}}})
		events := w.events("cart")
		w.scaleByHand("a", w.unitIn("a").ID, 3)
		began := len(w.sims["a"].Calls(0))
		if w.pass(2 * time.Second); len(w.sims["a"].Calls(0)) == began {
			t.Error("its pods were not looked at")
		}
		if got := w.events("cart"); !slices.Equal(got, events) {
			t.Errorf("events: got %v, want still %v", got, events)
		}
		if got := w.unitIn("a").Phase; got != model.UnitRunning {
			t.Errorf("phase: got %s, want RUNNING", got)
		}
	})
}

// beforeItEnds runs a function just before a unit is marked for deletion.
type beforeItEnds struct {
	Store
	do func()
}

func (s beforeItEnds) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if c, records := req.Command.(storage.RecordUnitStatus); records &&
		slices.ContainsFunc(c.Put, func(u model.UnitStatus) bool { return u.Phase == model.UnitDeleting }) {
		s.do()
	}
	return s.Store.Apply(ctx, req)
}

// endsWhenCalled is a world in which cart has moved to b with its objects, and its unit in a ends
// as soon as a can be called again.
func endsWhenCalled(t *testing.T) (*world, *sim.Platform) {
	t.Helper()
	var p *sim.Platform
	var once sync.Once
	w := newWorld(t, onPlatform(&p, true))
	w.through = func(s Store) Store {
		return beforeItEnds{s, func() { once.Do(func() { w.gate.set("a", true) }) }}
	}
	w.putPackage(twoRoutes("img:1"))
	w.lead(1)
	w.put(cart("a"))
	w.running()
	w.fill("a", 20)
	w.put(cart("b"))
	until(t, "the unit in a is to end", func() bool { return w.unitIn("a").Phase == model.UnitDeleting })
	w.lookedAt()
	return w, p
}

// TestHeirThatCannotBeAsked: the first cluster comes back while the second is lost.
func TestHeirThatCannotBeAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := endsWhenCalled(t)
		w.gate.set("b", true)
		w.gate.set("a", false)
		w.leader().WakeCluster("a")
		w.lookedAt()
		r := w.leader().running()
		r.mu.Lock()
		for ref, track := range r.deployments["cart"].units {
			if ref.Cluster == "a" && track.schedule.IsBusy() {
				t.Error("the unit in a is being deleted while nobody can ask b")
			}
		}
		r.mu.Unlock()
		w.gate.set("b", false)
		w.leader().WakeCluster("b")
		w.runsOnlyIn("b")
		w.holds("b", 20)
		nothingLost(t, p)
	})
}

// TestHeirThatLostTheObjects: until the first cluster can be called, the second loses them.
//
// Fault: A class moves to another cluster. Before the old cluster can be called, the new unit
// loses the objects or becomes unreachable.
// Expected: The old unit stays until the new one has the objects again.
func TestHeirThatLostTheObjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := endsWhenCalled(t)
		if err := w.sims["b"].CrashGrid(w.unitInB().ID); err != nil {
			t.Fatal(err)
		}
		w.gate.set("a", false)
		w.leader().WakeCluster("a")
		w.runsOnlyIn("b")
		w.holds("b", 20)
		nothingLost(t, p)
	})
}
