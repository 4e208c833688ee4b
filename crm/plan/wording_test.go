package plan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// wish is a package and a deployment of it, with something of everything that can be written
// in another way.
type wish struct {
	pkg model.Package
	d   model.Deployment
}

func newWish() wish {
	var w wish
	provision := func(cpu, memory model.Quantity) *model.ProvisionConfig {
		return &model.ProvisionConfig{ContainerImage: ptr("img:1"), CPULimit: &cpu, MemoryLimit: &memory}
	}
	w.pkg = model.Package{
		Name: "shop",
		Classes: []model.Class{{Key: "Cart", FunctionBindings: []model.FunctionBinding{
			{Name: "add", FunctionKey: "Add"}, {Name: "take", FunctionKey: "Take", Stateless: true}, {Name: "put", FunctionKey: "Add"}, {Name: "sum", FunctionKey: "Sum"},
		}}},
		Functions: []model.Function{
			{Key: "Add", ProvisionConfig: provision("1", "1Gi"), Config: map[string]string{"A": "1", "B": "2"}},
			{Key: "Take", ProvisionConfig: provision("500m", "512Mi")},
			{Key: "Sum", ProvisionConfig: provision("0.1", "1G"), Description: ptr("adds up")},
		},
	}
	w.pkg.SetDefaults()
	w.d = cart("a", "b")
	w.d.ODGM = &model.ODGMDataSpec{Collections: []string{"carts", "orders", "stock"}}
	return w
}

func (w *wish) class() *model.Class { return &w.pkg.Classes[0] }

// provision changes how a function is run; the one before stays as it is.
func (w *wish) provision(key string, change func(p *model.ProvisionConfig)) {
	f := w.function(key)
	provision := *f.ProvisionConfig
	change(&provision)
	f.ProvisionConfig = &provision
}

func (w *wish) function(key string) *model.Function {
	return &w.pkg.Functions[slices.IndexFunc(w.pkg.Functions, func(f model.Function) bool { return f.Key == key })]
}

func (w *wish) grid(change func(g *model.ODGMDataSpec)) {
	grid := *w.d.ODGM
	change(&grid)
	w.d.ODGM = &grid
}

// plan plans the wish after a revision.
func (w *wish) plan(t testing.TB, before *model.Revision) Plan {
	t.Helper()
	return mustMake(t, Input{Deployment: w.d, Package: w.pkg, Clusters: named("a", "b"), LastRevision: before})
}

// revised is the revision that comes of a plan; one of an earlier release has no order of
// bindings.
func revised(d model.Deployment, p Plan, earlier bool) *model.Revision {
	d.Functions, d.ODGM = p.Functions, p.Grid
	r := &model.Revision{Revision: 1, Template: p.Template, Deployment: d, Bindings: p.Bindings}
	if earlier {
		r.Bindings = nil
	}
	return r
}

// rewritings say the same in other words.
var rewritings = map[string]func(w *wish){
	"cpu in thousandths": func(w *wish) {
		w.provision("Add", func(p *model.ProvisionConfig) { p.CPULimit = ptr(model.Quantity("1000m")) })
	},
	"cpu with a point": func(w *wish) {
		w.provision("Take", func(p *model.ProvisionConfig) { p.CPULimit = ptr(model.Quantity("0.5")) })
	},
	"memory in mebibytes": func(w *wish) {
		w.provision("Add", func(p *model.ProvisionConfig) { p.MemoryLimit = ptr(model.Quantity("1024Mi")) })
	},
	"memory in bytes": func(w *wish) {
		w.provision("Sum", func(p *model.ProvisionConfig) { p.MemoryLimit = ptr(model.Quantity("1e9")) })
	},
	"the usual port":      func(w *wish) { w.provision("Sum", func(p *model.ProvisionConfig) { p.Port = ptr(uint16(80)) }) },
	"another description": func(w *wish) { w.function("Sum").Description = ptr("sums up") },
	"bindings turned":     func(w *wish) { slices.Reverse(w.class().FunctionBindings) },
	"functions turned":    func(w *wish) { slices.Reverse(w.pkg.Functions) },
	"collections turned": func(w *wish) {
		w.grid(func(g *model.ODGMDataSpec) {
			g.Collections = slices.Clone(g.Collections)
			slices.Reverse(g.Collections)
		})
	},
	"one partition":    func(w *wish) { w.grid(func(g *model.ODGMDataSpec) { g.PartitionCount = ptr(uint32(1)) }) },
	"as many replicas": func(w *wish) { w.grid(func(g *model.ODGMDataSpec) { g.ReplicaCount = ptr(uint32(2)) }) },
	"the usual log":    func(w *wish) { w.grid(func(g *model.ODGMDataSpec) { g.Log = ptr("info") }) },
	"functions named": func(w *wish) {
		for i := range w.pkg.Functions {
			w.d.Functions = append(w.d.Functions, w.pkg.Functions[i].Spec())
		}
	},
}

// changes ask for something else.
var changes = map[string]func(w *wish){
	"more cpu": func(w *wish) {
		w.provision("Add", func(p *model.ProvisionConfig) { p.CPULimit = ptr(model.Quantity("1001m")) })
	},
	"less memory": func(w *wish) {
		w.provision("Add", func(p *model.ProvisionConfig) { p.MemoryLimit = ptr(model.Quantity("1G")) })
	},
	"no limit":          func(w *wish) { w.provision("Take", func(p *model.ProvisionConfig) { p.CPULimit = nil }) },
	"another image":     func(w *wish) { w.provision("Add", func(p *model.ProvisionConfig) { p.ContainerImage = ptr("img:2") }) },
	"another port":      func(w *wish) { w.provision("Add", func(p *model.ProvisionConfig) { p.Port = ptr(uint16(8080)) }) },
	"a variable":        func(w *wish) { w.function("Add").Config = map[string]string{"A": "2", "B": "2"} },
	"a binding less":    func(w *wish) { w.class().FunctionBindings = w.class().FunctionBindings[1:] },
	"another function":  func(w *wish) { w.class().FunctionBindings[0].FunctionKey = "Sum" },
	"a collection less": func(w *wish) { w.grid(func(g *model.ODGMDataSpec) { g.Collections = g.Collections[:2] }) },
	"two partitions":    func(w *wish) { w.grid(func(g *model.ODGMDataSpec) { g.PartitionCount = ptr(uint32(2)) }) },
}

// An equivalent desired state keeps its units, whichever release created them; a different one does
// not. If a function is bound twice, the order of the bindings is known only from releases that
// record it.
func TestSameWishKeepsUnits(t *testing.T) {
	t.Parallel()
	base := newWish()
	before := base.plan(t, nil)
	for _, earlier := range []bool{false, true} {
		for name, rewrite := range rewritings {
			w := newWish()
			if earlier && name == "bindings turned" {
				base := newWish()
				base.class().FunctionBindings = slices.Delete(base.class().FunctionBindings, 2, 3)
				w.class().FunctionBindings = slices.Delete(w.class().FunctionBindings, 2, 3)
				before := base.plan(t, nil)
				rewrite(&w)
				if got := w.plan(t, revised(base.d, before, earlier)); !maps.Equal(unitIDs(got), unitIDs(before)) {
					t.Errorf("%s, after an earlier release: units %v, want %v", name, unitIDs(got), unitIDs(before))
				}
				continue
			}
			rewrite(&w)
			got := w.plan(t, revised(base.d, before, earlier))
			if !maps.Equal(unitIDs(got), unitIDs(before)) {
				t.Errorf("%s, earlier release %t: units %v, want %v", name, earlier, unitIDs(got), unitIDs(before))
			}
		}
		for name, change := range changes {
			w := newWish()
			change(&w)
			if got := w.plan(t, revised(base.d, before, earlier)); maps.Equal(unitIDs(got), unitIDs(before)) || got.Template == before.Template {
				t.Errorf("%s, earlier release %t: units and template stay", name, earlier)
			}
		}
	}
}

// When a desired state is reworded repeatedly, with real changes in between, only the real changes
// replace units. Each plan passes that on to the next.
func TestWordingOverRevisions(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 7))
		pick := func(from map[string]func(*wish)) string {
			return slices.Sorted(maps.Keys(from))[rng.IntN(len(from))]
		}
		w := newWish()
		present := w.plan(t, nil)
		last := revised(w.d, present, false)
		told := []string{}
		for range 6 {
			name := pick(rewritings)
			if name == "functions named" {
				continue // they would not follow the package any more
			}
			rewritings[name](&w)
			told = append(told, name)
			next := w.plan(t, last)
			if !maps.Equal(unitIDs(next), unitIDs(present)) {
				t.Fatalf("seed %d: units change after %q", seed, told)
			}
			last = revised(w.d, next, false) // as when it ran everywhere
			w.provision("Take", func(p *model.ProvisionConfig) { p.ContainerImage = ptr(fmt.Sprintf("img:%d", rng.Uint64())) })
			told = append(told, "another image")
			present = w.plan(t, last)
			if maps.Equal(unitIDs(next), unitIDs(present)) {
				t.Fatalf("seed %d: units stay after %q", seed, told)
			}
			last = revised(w.d, present, false)
		}
	}
}

// An unchanged deployment is planned as before, even after a revision without an order of bindings.
// Running units keep their ids when a newer release becomes leader.
func TestUnchangedWishIsNotReworded(t *testing.T) {
	t.Parallel()
	for _, order := range [][]string{{"add", "take", "put", "sum"}, {"take", "put", "sum", "add"}, {"add", "put", "take", "sum"}} {
		w := newWish()
		w.class().FunctionBindings = inOrder(w.class().FunctionBindings, order, func(b model.FunctionBinding) string { return b.Name })
		before := w.plan(t, nil)
		if got := w.plan(t, revised(w.d, before, true)); !maps.Equal(unitIDs(got), unitIDs(before)) || got.Template != before.Template {
			t.Errorf("bindings %v: units %v, want %v", order, unitIDs(got), unitIDs(before))
		}
	}
}
