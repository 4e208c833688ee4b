package dispatch

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/sim"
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
		w.guardsReport("b", "")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		if w.countEvents(model.ReasonUnitFailing) != 1 || w.countEvents(model.ReasonUnitRecovered) != 1 {
			t.Errorf("got the events %v", w.events("cart"))
		}
	})
}
