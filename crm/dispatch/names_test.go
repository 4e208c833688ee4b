package dispatch

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// named is package shop and deployment cart with another key of the class.
func named(class string) (model.Package, model.Deployment) {
	p, d := twoRoutes("img:1"), cart("a")
	p.Classes[0].Key, d.ClassKey = class, class
	return p, d
}

// TestLongClassHasADataGrid: the platform appends to a unit's id what makes the names of a data
// grid, which must not grow too long for Kubernetes.
func TestLongClassHasADataGrid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		class := strings.Repeat("Long", 14)
		pkg, d := named(class)
		w.putPackage(pkg)
		w.lead(1)
		w.put(d)
		w.running()
		if got := w.unitIn("a").ID; len(got) > 54 {
			t.Errorf("unit %s has %d letters, want 54 at most", got, len(got))
		}
		until(t, "an object is stored", func() bool { return w.sims["a"].Gateway().Put("shop."+class, "o", []byte("1")) == nil })
	})
}

// TestTooLongClassIsRefused: one that can have no data grid at all is not run without.
//
// Fault: A class's name is too long for the platform.
// Expected: Refused: it would have no data grid.
func TestTooLongClassIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, false))
		pkg, d := named(strings.Repeat("Longer", 10))
		w.putPackage(pkg)
		w.lead(1)
		w.put(d)
		until(t, "it is refused", func() bool { return w.unitIn("a").Phase == model.UnitDown })
		contains(t, w.unitIn("a").LastError, "has 65 characters, but the platform creates no data grid for a name longer than 63")
		if got := w.unitsIn("a"); len(got) != 0 {
			t.Errorf("the cluster has %v, want nothing", got)
		}
	})
}
