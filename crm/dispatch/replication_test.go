package dispatch

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// unlinked returns a world whose cluster b has no link to a, and whose leader looks for copies.
func unlinked(t *testing.T) (w *world, stop func()) {
	t.Helper()
	var p *sim.Platform
	w = newWorld(t, onPlatform(&p, true), withConfig(func(c *Config) { c.CopyPeriod = 50 * time.Millisecond }))
	w.sims["b"].SetFaults(sim.Faults{Unlinked: true})
	w.putPackage(twoRoutes("img:1"))
	return w, w.lead(1)
}

func (w *world) replicatedIs(status model.ConditionStatus) (d model.Deployment) {
	w.t.Helper()
	until(w.t, "Replicated is "+string(status), func() bool { d = w.deployment(); return d.Replicated().Status == status })
	return d
}

// TestPlacesAreVerified follows a class whose clusters are linked only later.
//
// Fault: The routers of two clusters are not linked.
// Expected: The deployment has one place and needs attention, until they are linked.
func TestPlacesAreVerified(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, stop := unlinked(t)
		w.put(cart("a", "b"))
		w.running()
		w.replicatedIs(model.ConditionUnknown)
		units := []string{w.unitIn("a").ID, w.unitIn("b").ID}
		w.fill("a", 20)
		d := w.replicatedIs(model.ConditionFalse)
		if s := d.Summary(); d.Status.ObjectPlaces != 1 || d.Status.AchievedQuorumAvailability != nil || s.State != model.StateDegraded || !strings.Contains(s.Why, "router.zenoh.peers") {
			t.Errorf("got %+v, %+v, want one place, no availability, and the setting's name", d.Status, s)
		}
		stop()
		w.lead(2)
		w.sims["b"].SetFaults(sim.Faults{})
		until(t, "the verdict is no longer False", func() bool { d := w.deployment(); return d.Replicated().Status != model.ConditionFalse })
		w.fill("a", 21)
		if d = w.replicatedIs(model.ConditionTrue); d.Status.ObjectPlaces != 2 || d.Summary().State != model.StateRunning || d.Revision != 1 {
			t.Errorf("got %+v, %+v, want two places in revision 1", d.Status, d.Summary())
		}
		if got := count(w.events("cart"), model.ReasonObjectsNotCopied); got != 1 || w.unitIn("a").ID != units[0] || w.unitIn("b").ID != units[1] {
			t.Errorf("got %d warnings, want 1 and the same units: %v", got, w.events("cart"))
		}
	})
}

func TestUnitThatWaitsForCopiesSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := unlinked(t)
		w.put(cart("a"))
		w.running()
		w.fill("a", 5)
		w.put(cart("b"))
		d := w.replicatedIs(model.ConditionFalse)
		contains(t, d.Summary().Why, "stays in a until the data grids in b have its objects, but")
		contains(t, w.unitIn("a").Message, "it stays until")
		w.sims["b"].SetFaults(sim.Faults{})
		w.runsOnlyIn("b")
		w.holds("b", 5)
		w.replicatedIs("")
	})
}
