package dispatch

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/sim"
)

// TestChangeThatWasTakenBackIsNotMade: a user reverts an in-place change while it is queued. The
// cluster never receives it.
func TestChangeThatWasTakenBackIsNotMade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withSim("a", func(c *sim.Config) { c.InPlace = true }), withConcurrency("a", 1))
		w.healthy("a")
		w.lead(1)
		w.put(cartOf("img:1", "a"))
		w.running()
		bad := []sim.UnitFault{{Image: "img:bad", Refuse: http.StatusUnprocessableEntity}}
		w.sims["a"].SetFaults(sim.Faults{Hang: true, Units: bad})
		other := cart("a")
		other.Key = "other"
		w.put(other)
		until(t, "the only call that may be made is under way", func() bool {
			s, _ := w.situation("other")
			return len(s.Units) == 1
		})
		for _, image := range []string{"img:bad", "img:2"} {
			w.put(cartOf(image, "a"))
			until(t, image+" is what is wanted", func() bool {
				d := w.deployment()
				return d.ObservedGeneration == d.Generation
			})
		}
		w.sims["a"].SetFaults(sim.Faults{Units: bad})
		w.running()
		until(t, "it runs the newest image", func() bool {
			for _, image := range w.images("a") {
				if image == "img:2" {
					return true
				}
			}
			return false
		})
		for _, call := range w.sims["a"].Calls(0) {
			if call.Status == http.StatusUnprocessableEntity {
				t.Errorf("got %+v, want no call for the change that was taken back", call)
			}
		}
	})
}
