package dispatch

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/model"
)

// Fault: each reconcile decoded the whole package, so a package with many classes cost their square.
// Expected: loading a deployment costs the same beside 100 and 1,000 classes.
func TestLoadFollowsTheClass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not parallel: it counts the allocations of the process
		w := newWorld(t)
		cost := func(classes int) float64 {
			p := shop("img:1")
			for i := len(p.Classes); i < classes; i++ {
				p.Classes = append(p.Classes, model.Class{Key: fmt.Sprint("C", i)})
				p.Functions = append(p.Functions, model.Function{Key: fmt.Sprint("f", i)})
			}
			p.SetDefaults()
			w.putPackage(p)
			w.put(cart("a"))
			return testing.AllocsPerRun(20, func() { w.situation("cart") })
		}
		if small, large := cost(100), cost(1000); large > 1.3*small {
			t.Errorf("got %.0f allocations beside 1,000 classes, want about %.0f, as beside 100", large, small)
		}
	})
}
