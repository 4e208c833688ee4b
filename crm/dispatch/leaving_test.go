package dispatch

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// runsOnlyIn waits until cart runs in one cluster, and no other has a unit of it.
func (w *world) runsOnlyIn(cluster string) {
	w.t.Helper()
	until(w.t, "it runs in "+cluster+" only", func() bool {
		s, _ := w.situation("cart")
		d := s.Deployment
		return len(s.Units) == 1 && s.Units[0].Cluster == cluster && s.Units[0].Phase == model.UnitRunning && d.ObservedGeneration == d.Generation
	})
}

// holds checks how many objects of cart a gateway lists, each once.
func (w *world) holds(cluster string, want int) {
	w.t.Helper()
	ids, err := w.sims[cluster].Gateway().List(cartClass)
	if got := len(slices.Compact(slices.Clone(ids))); err != nil || len(ids) != want || got != want {
		w.t.Errorf("cluster %s lists %d objects, %d different ones (%v), want %d", cluster, len(ids), got, err, want)
	}
}

// TestMovesCarryObjects: a unit leaves its cluster when others have its objects, there and
// back again, whoever leads meanwhile.
//
// Fault: A class moves to another cluster, and back.
// Expected: Its old unit ends when the new one has its objects.
func TestMovesCarryObjects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		w.put(cart("a"))
		w.running()
		w.fill("a", 100)
		term := uint64(2)
		for _, to := range []string{"b", "a", "b"} {
			w.put(cart(to))
			stop()
			stop = w.lead(term)
			term++
			w.runsOnlyIn(to)
			w.holds(to, 100)
			w.answers(to, "img:1")
		}
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
		if got := count(w.events("cart"), "ObjectsCarried"); got != 3 {
			t.Errorf("got %d events that objects were carried, want 3: %v", got, w.events("cart"))
		}
	})
}

// TestAnotherClusterLeavesDataGridsAlone: one more cluster, or one less, is no reason to end
// the data grids of the others.
//
// Fault: A deployment gains or loses a cluster.
// Expected: The data grids of the others are left alone.
func TestAnotherClusterLeavesDataGridsAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		unit := w.unitIn("a").ID
		w.fill("a", 50)
		w.put(cart("a", "b"))
		w.running()
		if got := w.unitIn("a").ID; got != unit {
			t.Errorf("with another cluster: got unit %s, want still %s", got, unit)
		}
		until(t, "b has the objects", func() bool { ids, err := w.sims["b"].Gateway().List(cartClass); return err == nil && len(ids) == 50 })
		w.put(cart("b"))
		w.runsOnlyIn("b")
		w.holds("b", 50)
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
	})
}

// TestNextLeaderAimsAnew: a unit whose objects were copied is deleted at a chosen moment. If the
// leader that chose it is gone, the next leader chooses again.
func TestNextLeaderAimsAnew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.cfg.CopyPeriod = time.Hour // the end is far away
		w.putPackage(twoRoutes("img:1"))
		stop := w.lead(1)
		w.put(cart("a"))
		w.running()
		w.fill("a", 10)
		w.put(cart("b"))
		leaves := func() bool {
			s, _ := w.situation("cart")
			for _, unit := range s.Units {
				if unit.Cluster == "a" {
					return unit.Phase == model.UnitDeleting && unit.Reason == model.ReasonObjectsCarried
				}
			}
			return false
		}
		until(t, "the unit is to go", leaves)
		stop()
		w.lead(2)
		for i := range 10 { // the next leader looks at all of cart each time
			image := fmt.Sprint("img:", 2+i)
			w.putPackage(twoRoutes(image))
			w.answers("b", image)
		}
		if !leaves() {
			t.Error("the unit in a has gone, and nobody knew when its data grid had copied")
		}
	})
}
