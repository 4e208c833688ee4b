package dispatch

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestUntakenChangeIsNotDone: a change that a lost cluster has not accepted is reported as waiting
// for that cluster.
func TestUntakenChangeIsNotDone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withSim("b", func(c *sim.Config) { c.InPlace = true }))
		w.healthy("b")
		w.lead(1)
		w.put(cartOf("img:1", "a", "b"))
		w.running()
		w.gate.set("b", true)
		w.unhealthy("b")
		w.put(cartOf("img:2", "a", "b"))
		until(t, "a has taken the change", func() bool {
			return w.unitIn("a").Revision == 2 && w.unitIn("a").Phase == model.UnitRunning
		})
		got := condition(t, w.deployment(), model.ConditionDispatched)
		if got.Status != model.ConditionFalse || got.Message != "waiting for b" {
			t.Errorf("Dispatched: got %s, %q, want False, waiting for b", got.Status, got.Message)
		}
		if got, want := w.unitIn("b").Message, "the change to revision 2 waits for the cluster"; got != want {
			t.Errorf("unit in b: got %q, want %q", got, want)
		}
		if got := w.images("b"); !slices.Equal(got, []string{"img:1"}) {
			t.Fatalf("cluster b runs %v, want still img:1", got)
		}
		w.gate.set("b", false)
		w.healthy("b")
		w.running()
		if got := condition(t, w.deployment(), model.ConditionDispatched); got.Status != model.ConditionTrue {
			t.Errorf("Dispatched, once b has taken it: got %+v, want True", got)
		}
	})
}
