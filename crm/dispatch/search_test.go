package dispatch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// notedFleet gives the clusters of a bubble a Kubernetes that holds only notes.
type notedFleet struct {
	within

	// mu guards the fields below.
	mu sync.Mutex
	// notes and calls are by cluster. hanging and failing are by cluster, or by CLUSTER/CLASS.
	notes            map[string][]crm.Note
	hanging, failing map[string]bool
	calls            map[string]int
	// latency is how long every call takes.
	latency time.Duration
}

// withNotes runs a test in synthetic time, with clusters that have access to Kubernetes. They are
// not registered yet.
func withNotes(t *testing.T, test func(t *testing.T, w *world, f *notedFleet)) {
	t.Helper()
	inBubble(t, func(t *testing.T, w *world) {
		w.protocol = model.ProtocolGRPC
		test(t, w, &notedFleet{
			within: within{w}, notes: map[string][]crm.Note{}, hanging: map[string]bool{}, failing: map[string]bool{}, calls: map[string]int{},
		})
	}, func(_ *world, sims map[string]*sim.Config) { clear(sims) })
}

// change changes the clusters, or reads their counts.
func (f *notedFleet) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *notedFleet) register(name string, access *model.ClusterKubernetes) {
	f.change(func() {
		if f.w.sims[name] == nil {
			f.w.sims[name] = &sim.Server{Sim: sim.New(sim.Config{Name: name})}
		}
	})
	f.w.putCluster(model.Cluster{Name: name, BaseURL: "http://" + name, Protocol: model.ProtocolGRPC, Kubernetes: access})
}

// add registers clusters that have access and are healthy.
func (f *notedFleet) add(names ...string) {
	for _, name := range names {
		f.register(name, &model.ClusterKubernetes{})
	}
	f.w.healthy(names...)
}

// leave puts the note of a unit of cart into a cluster.
func (f *notedFleet) leave(cluster string) {
	f.change(func() {
		f.notes[cluster] = []crm.Note{{Unit: "left", Deployment: "cart", GridDigest: "g", Stateful: true}}
	})
}

// lead starts a leader run and lets it do all that needs no time.
func (f *notedFleet) lead(term uint64) (stop func()) {
	d := f.w.dispatcher(metrics.NewSet())
	d.deps.Fleet = f
	stop = f.w.start(d, term)
	synctest.Wait()
	return stop
}

func (f *notedFleet) Client(name string) (crm.Client, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	client, known := f.within.Client(name)
	return notedClient{Client: client, fleet: f, name: name}, known
}

type notedClient struct {
	crm.Client
	crm.Kubernetes
	fleet *notedFleet
	name  string
}

func (c notedClient) SyncUnit(ctx context.Context, from crm.Origin, q unitphase.Question) (unitphase.Verdict, error) {
	status, err := c.Status(ctx, from, q.ID)
	return said(status.Status, ""), err
}

func (c notedClient) RunningFunctions(context.Context, crm.Origin, string) (string, error) {
	return "any", nil
}

func (notedClient) DigestFunctions([]model.FunctionDeploymentSpec) string { return "any" }

// notesTimeout is how long a call to a Kubernetes that hangs takes to fail.
const notesTimeout = 10 * time.Second

func (c notedClient) UnitNotes(ctx context.Context, _ crm.Origin, class string) (notes []crm.Note, err error) {
	var hangs, fails bool
	var latency time.Duration
	f := c.fleet
	f.change(func() {
		f.calls[c.name]++
		notes, hangs, fails = slices.Clone(f.notes[c.name]), f.hanging[c.name] || f.hanging[c.name+"/"+class], f.failing[c.name]
		fails, latency = fails || f.failing[c.name+"/"+class], f.latency
	})
	wait.For(ctx, latency)
	if hangs {
		select {
		case <-ctx.Done():
		case <-time.After(notesTimeout):
		}
	}
	if hangs || fails {
		return nil, &crm.CallError{Cluster: c.name, Call: crm.CallRecords, Class: crm.ClassRetryable, Message: "no answer"}
	}
	return notes, nil
}

// deployedAtOnce puts a deployment for cluster a, and checks that its unit is deployed before any time passes.
func (w *world) deployedAtOnce(key string) {
	w.t.Helper()
	before := len(w.unitsIn("a"))
	d := cart("a")
	d.Key = key
	w.put(d)
	synctest.Wait()
	if got := len(w.unitsIn("a")); got != before+1 {
		w.t.Errorf("%s: got %d units in cluster a, want %d without a wait", key, got, before+1)
	}
}

// hasFound reports whether the unit that notedFleet.leave left is recorded, or was. The CRM does
// not know that unit, so its record may be gone at once; but only a recorded unit gets calls.
func (w *world) hasFound() bool {
	s, _ := w.situation("cart")
	return slices.ContainsFunc(s.Units, func(u model.UnitStatus) bool { return u.ID == "left" }) ||
		slices.ContainsFunc(w.sims["b"].Calls(0), func(c sim.Call) bool { return c.Unit == "left" })
}

// Fault: The Kubernetes of a cluster hangs, before or after its notes were listed.
// Expected: A new deployment for another cluster waits for the first listing at most.
func TestNewDeploymentWaitsForNoOtherCluster(t *testing.T) {
	t.Parallel()
	withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
		f.add("a", "b")
		stop := f.lead(1)
		f.change(func() { f.hanging["b"] = true })
		w.deployedAtOnce("listed")
		w.leader().WakeCluster("b")
		synctest.Wait()
		w.deployedAtOnce("listed-again")
		stop()

		f.lead(2)
		w.pass(notesTimeout)
		for i := range 5 {
			w.deployedAtOnce(fmt.Sprintf("never-listed-%d", i))
			w.leader().WakeCluster("b")
			w.pass(notesTimeout / 3)
		}
	})
}

// Fault: The fleet is large.
// Expected: A leader run lists each cluster once. A new deployment reads only in the cluster that it names.
func TestNewDeploymentAsksOnlyItsTargets(t *testing.T) {
	t.Parallel()
	withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
		want := map[string]int{"a": 1}
		for i := range 20 {
			want[fmt.Sprintf("other-%d", i)] = 1
		}
		f.add(slices.Collect(maps.Keys(want))...)
		f.lead(1)
		reads := func(of string, want map[string]int) {
			w.pass(time.Hour)
			f.change(func() {
				if diff := cmp.Diff(f.calls, want); diff != "" {
					t.Errorf("reads of notes for %s: got -, want +\n%s", of, diff)
				}
				clear(f.calls)
			})
		}
		reads("the leader run", want)
		w.deployedAtOnce("cart")
		reads("the deployment", map[string]int{"a": 1})
	})
}

// Fault: The check before the first deploy of one class hangs.
// Expected: Another class is deployed in the same cluster meanwhile.
func TestCheckOfOneDeploymentHoldsNoOther(t *testing.T) {
	t.Parallel()
	withNotes(t, func(_ *testing.T, w *world, f *notedFleet) {
		f.add("a")
		f.lead(1)
		f.change(func() { f.hanging["a/slow.Cart"] = true })
		p, d := shop("img:1"), cart("a")
		p.Name, d.Key, d.PackageName = "slow", "slow", "slow"
		w.putPackage(p)
		w.put(d)
		synctest.Wait()
		w.deployedAtOnce("cart")
	})
}

// Fault: A unit without a record runs in cluster b, which its deployment does not name.
// Expected: The new deployment finds it, however b came to be known.
func TestUnitIsFoundOutsideTheTargets(t *testing.T) {
	t.Parallel()
	access := &model.ClusterKubernetes{}
	for name, prepare := range map[string]func(w *world, f *notedFleet){
		"known to the leader from its start": func(w *world, f *notedFleet) {
			f.add("b")
			w.put(cart("a"))
			f.lead(1)
		},
		"registered just before, and probed later": func(w *world, f *notedFleet) {
			f.lead(1)
			w.gate.set("b", true)
			f.register("b", access)
			w.put(cart("a"))
			w.pass(firstProbeTimeout / 2)
			w.gate.set("b", false)
			w.healthy("b")
		},
		"never probed": func(w *world, f *notedFleet) {
			f.lead(1)
			f.register("b", access)
			w.put(cart("a"))
			w.pass(firstProbeTimeout)
		},
		"gets access": func(w *world, f *notedFleet) {
			f.register("b", nil)
			w.healthy("b")
			f.lead(1)
			f.register("b", access)
			w.put(cart("a"))
		},
		"gets another namespace": func(w *world, f *notedFleet) {
			f.change(func() { clear(f.notes) })
			f.add("b")
			f.lead(1)
			f.leave("b")
			f.register("b", &model.ClusterKubernetes{Namespace: "other"})
			w.put(cart("a"))
		},
		"answers at last": func(w *world, f *notedFleet) {
			f.add("b")
			w.gate.set("b", true)
			f.lead(1)
			w.gate.set("b", false)
			w.leader().WakeCluster("b")
			w.put(cart("a"))
		},
		"answers again": func(w *world, f *notedFleet) {
			f.change(func() { clear(f.notes) })
			f.add("b")
			f.lead(1)
			f.leave("b")
			w.leader().WakeCluster("b")
			synctest.Wait()
			w.put(cart("a"))
		},
		"gets another namespace, and its new client a moment later": func(w *world, f *notedFleet) {
			f.change(func() { clear(f.notes) })
			f.add("b")
			f.lead(1)
			f.change(func() { f.latency = 10 * time.Millisecond })
			f.register("b", &model.ClusterKubernetes{Namespace: "other"})
			w.pass(time.Millisecond)
			f.leave("b")
			w.leader().WakeCluster("b")
			w.put(cart("a"))
		},
		"refuses the listing that the deployment waits for": func(w *world, f *notedFleet) {
			f.add("b")
			f.change(func() { f.failing["b/"] = true })
			w.put(cart("a"))
			f.lead(1)
		},
		"refuses until just before": func(w *world, f *notedFleet) {
			f.add("b")
			f.change(func() { f.failing["b"] = true })
			f.lead(1)
			f.change(func() { f.failing["b"] = false })
			w.put(cart("a"))
		},
		"gets the unit from another control plane": func(w *world, f *notedFleet) {
			f.change(func() { clear(f.notes) })
			f.add("b")
			f.lead(1)
			f.leave("b")
			w.leader().RelistUnitNotes("b")
			synctest.Wait()
			w.put(cart("a"))
		},
		"fails for long": func(w *world, f *notedFleet) {
			f.add("b")
			f.change(func() { f.failing["b"] = true })
			f.lead(1)
			w.pass(time.Hour)
			f.change(func() { f.failing["b"] = false })
			w.pass(w.cfg.PollMax)
			w.put(cart("a"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
				f.add("a")
				f.leave("b")
				prepare(w, f)
				for range 100 {
					if w.pass(time.Millisecond); w.hasFound() {
						return
					}
				}
				t.Error("the unit in cluster b has no record")
			})
		})
	}
}

// Fault: A unit is deleted after its note was listed.
// Expected: A new deployment of that name neither records it nor goes to its cluster.
func TestStaleNoteIsIgnored(t *testing.T) {
	t.Parallel()
	withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
		f.add("a", "b")
		f.leave("b")
		f.lead(1)
		f.change(func() { clear(f.notes) })
		w.deployedAtOnce("cart")
		if got := w.placedOn(); w.hasFound() || !slices.Equal(got, []string{"a"}) {
			t.Errorf("got places %v and found=%t, want only a", got, w.hasFound())
		}
	})
}

// Fault: A deployment whose unit was found is deleted. It is created again while the Kubernetes that
// had the unit hangs.
// Expected: It neither waits for that cluster nor gets the unit back.
func TestFoundUnitIsForgottenWithItsDeployment(t *testing.T) {
	t.Parallel()
	withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
		f.add("a", "b")
		f.leave("b")
		f.lead(1)
		w.put(cart("a"))
		until(t, "the unit is found", w.hasFound)
		w.apply(storage.DeleteDeployment{Key: "cart"})
		w.gone()
		f.change(func() { f.hanging["b"], w.sims["b"] = true, &sim.Server{Sim: sim.New(sim.Config{Name: "b"})} }) // with an empty journal
		w.deployedAtOnce("cart")
		if w.hasFound() {
			t.Error("the deleted unit has a record again")
		}
	})
}

// Watch never begins, so the units are polled.
func (notedClient) Watch(ctx context.Context, _ kube.WatchHandlers) error {
	<-ctx.Done()
	return ctx.Err()
}

func (notedClient) Inspect(context.Context) (*kube.Inspection, error) {
	return nil, errors.ErrUnsupported
}
