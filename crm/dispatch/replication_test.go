package dispatch

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/sim"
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

func TestLookAtCopies(t *testing.T) {
	t.Parallel()
	const period = 5 * time.Second
	type grids map[string]*heldGrid
	type want struct{ copied, missing bool }
	for name, test := range map[string]struct {
		// before, between and during run before the first look, between the looks, and a period into the second.
		before, between, during func(grids)
		broken                  string
		want                    want
	}{
		"no objects":                     {},
		"the same objects all along":     {before: func(g grids) { g["a"].store("x"); g["b"].store("x"); g["c"].store("x") }},
		"a new object is everywhere":     {between: func(g grids) { g["a"].store("x"); g["b"].store("x"); g["c"].store("x") }, want: want{copied: true}},
		"the object of the check":        {between: func(g grids) { g["a"].store("check"); g["b"].store("check"); g["c"].store("check") }},
		"one of three has no link":       {between: func(g grids) { g["a"].store("x"); g["b"].store("x") }, want: want{missing: true}},
		"it arrives during the look":     {between: func(g grids) { g["a"].store("x") }, during: func(g grids) { g["a"].copyTo(g["b"]); g["a"].copyTo(g["c"]) }, want: want{copied: true}},
		"it is deleted during the look":  {between: func(g grids) { g["a"].store("x") }, during: func(g grids) { g["a"].clear() }},
		"a silent one allows no proof":   {between: func(g grids) { g["a"].store("x"); g["b"].store("x") }, broken: "c"},
		"a silent one allows a disproof": {between: func(g grids) { g["a"].store("x") }, broken: "c", want: want{missing: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				g, look := grids{}, copyLookup{period: period, ignored: "Check"}
				for _, cluster := range []string{"a", "b", "c"} {
					g[cluster], look.units = &heldGrid{objects: map[string]uint64{}}, append(look.units, model.UnitStatus{Cluster: cluster})
				}
				do := func(step func(grids)) {
					if step != nil {
						step(g)
					}
				}
				open := func(u model.UnitStatus) (crm.DataGrid, error) {
					if u.Cluster == test.broken {
						return nil, errors.New("no answer")
					}
					return g[u.Cluster], nil
				}
				do(test.before)
				look.before = look.run(context.Background(), func(u model.UnitStatus) (crm.DataGrid, error) { return g[u.Cluster], nil }).samples
				do(test.between)
				time.AfterFunc(period, func() { do(test.during) })
				seen := look.run(context.Background(), open)
				if got := (want{seen.copied, seen.missing != ""}); got != test.want {
					t.Errorf("got %+v (%s), want %+v", got, seen.missing, test.want)
				}
			})
		})
	}
}

func (g *heldGrid) clear() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.objects)
}
