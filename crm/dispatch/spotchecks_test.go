package dispatch

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A central outage fails the check at all sites for two days.
// Expected: All count as failing, with one event and few calls. A restart asks again at once.
func TestACheckFailsBetweenReleases(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", failsAtFirstSite()))
		w.pass(time.Minute)
		sites := []string{"a", "b", "c"}
		for _, site := range sites {
			sicknesses["throws"](w, site)
		}
		for _, most := range []int{14, 4} {
			if got := w.callsDuring("a", func() { w.pass(24 * time.Hour) })["invoke"]; got == 0 || got > most {
				t.Errorf("got %d calls in a day, want 1 to %d", got, most)
			}
		}
		w.settlesAt("RUNNING Complete 0 of 3 sites; 3 failing")
		for _, site := range sites {
			w.sims[site].SetFaults(sim.Faults{})
			w.crashGrid(site)
		}
		w.pass(2 * time.Minute)
		if d := w.deployment(); d.Sites().Serving != 3 || w.countEvents(model.ReasonUnitFailing) != 1 || w.countEvents(model.ReasonUnitRecovered) != 3 {
			t.Errorf("got %s, and the events %v", d.Sites(), w.events("cart"))
		}
	})
}

func TestAHangingDataGridIsReported(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", nil))
		w.addGuard("b")
		w.guardsReport("b", "grid-hangs")
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 failing")
		if d := w.deployment(); !strings.Contains(d.Summary().Why, "run oprc-pm rollout restart cart --cluster b") {
			t.Errorf("got %q", d.Summary().Why)
		}
		w.sims["b"].SetFaults(sim.Faults{})
		pod, _, _ := strings.Cut(w.unitIn("b").GridPod, "/")
		w.must(w.sims["b"].DeleteObject("pods", pod))
		for range 600 {
			w.pass(100 * time.Millisecond)
			if u := w.unitIn("b"); u.Phase != model.UnitRunning && (!u.Verdict().Fails() || u.Verdict().Next != "") {
				t.Fatalf("during the restart: got %+v, want a failure without a command", u.Verdict())
			}
		}
		if w.countEvents("UnitIncomplete") == 0 {
			t.Error("the leader has not seen the restart, so the test proves nothing")
		}
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		if w.countEvents(model.ReasonUnitFailing) != 1 || w.countEvents(model.ReasonUnitRecovered) != 1 {
			t.Errorf("got the events %v", w.events("cart"))
		}
	})
}

func TestANewCheckIsCalledWithoutARelease(t *testing.T) {
	withSites(t, persistent("img:1"), func(_ *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", nil))
		sicknesses["throws"](w, "a")
		w.pass(time.Hour)
		w.put(atEdge("edge", failsAtFirstSite()))
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 failing")
	})
}
