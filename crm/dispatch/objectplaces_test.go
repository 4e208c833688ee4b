package dispatch

import (
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestObjectPlacesAreThoseThatHoldThem: a place where no unit ever ran holds no objects, and one
// whose cluster is lost may hold none. A change that waits because of objects removes no place.
func TestObjectPlacesAreThoseThatHoldThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(keeping("img:1"))
		w.gate.set("b", true)
		w.lead(1)
		places := func(when string, want uint32) {
			t.Helper()
			until(t, when, func() bool { s := w.deployment().Status; return s != nil && s.ObjectPlaces == want })
		}
		w.put(cart("a", "b"))
		until(t, "it runs in a", func() bool { return w.unitIn("a").Phase == model.UnitRunning })
		places("one place while b has no unit", 1)
		w.gate.set("b", false)
		w.healthy("b")
		w.leader().WakeCluster("b")
		w.running()
		places("two once it runs in b", 2)
		d := cart("a", "b")
		d.EnvTemplates = map[string]string{"a": "edge", "b": "edge"}
		w.put(d)
		w.atStake()
		if got := w.deployment().Status.ObjectPlaces; got != 2 {
			t.Errorf("while a change waits for them: got %d places, want 2", got)
		}
		w.unhealthy("b")
		places("one when b is lost", 1)
	})
}
