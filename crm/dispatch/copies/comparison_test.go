package copies

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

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
				g, look := grids{}, Comparison{CopyPeriod: period, IgnoredObject: "Check"}
				for _, cluster := range []string{"a", "b", "c"} {
					g[cluster], look.Units = &heldGrid{objects: map[string]uint64{}}, append(look.Units, model.UnitStatus{Cluster: cluster})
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
				look.PreviousSamples = look.Run(context.Background(), func(u model.UnitStatus) (crm.DataGrid, error) { return g[u.Cluster], nil }).Samples
				do(test.between)
				time.AfterFunc(period, func() { do(test.during) })
				seen := look.Run(context.Background(), open)
				if got := (want{seen.Copied, seen.Missing != ""}); got != test.want {
					t.Errorf("got %+v (%s), want %+v", got, seen.Missing, test.want)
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
