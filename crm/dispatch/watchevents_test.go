package dispatch

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// inRealSeconds follows onPlatform, and gives the platform and the leader their usual delays.
func inRealSeconds(w *world, sims map[string]*sim.Config) {
	w.cfg = DefaultConfig()
	p := sim.NewPlatform(sim.PlatformConfig{})
	for _, cfg := range sims {
		cfg.Platform = p
	}
}

// watched runs a test with a unit in cluster a that has run for a minute.
func watched(t *testing.T, fault sim.WatchFault, test func(t *testing.T, w *world, a *sim.Server)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true), inRealSeconds)
		w.sims["a"].SetFaults(sim.Faults{Watches: fault})
		w.putPackage(twoRoutes("img:1"))
		w.stopLeader = w.lead(1)
		w.put(cart("a"))
		w.running()
		w.pass(time.Minute)
		test(t, w, w.sims["a"])
	})
}

// callsDuring counts the calls to a cluster while a function runs, by name. A look at a unit has one kube-get.
func (w *world) callsDuring(cluster string, do func()) map[string]int {
	before, counts := len(w.sims[cluster].Calls(0)), map[string]int{}
	do()
	for _, call := range w.sims[cluster].Calls(0)[before:] {
		counts[call.Name]++
	}
	return counts
}

func (w *world) crashGrid(cluster string) {
	w.t.Helper()
	if err := w.sims[cluster].CrashGrid(w.unitIn(cluster).ID); err != nil {
		w.t.Fatal(err)
	}
}

func TestAWatchedUnitIsLookedAtEverySixHours(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, _ *sim.Server) {
		if got := w.callsDuring("a", func() { w.pass(4 * time.Hour) }); len(got) != 1 || got["kube-watch"] != 3*4*12 {
			t.Errorf("in four hours: got %v, want only that three watches resume every five minutes", got)
		}
		if got := w.callsDuring("a", func() { w.pass(4 * time.Hour) }); got["kube-get"] != 1 {
			t.Errorf("in four more hours: got %v, want one look", got)
		}
		w.crashGrid("a")
		if w.pass(200 * time.Millisecond); w.unitIn("a").Phase == model.UnitRunning {
			t.Error("the unit is RUNNING 200 ms after a crash")
		}
	})
}

// Fault: Watches go silent, are cut, expire, or deliver late, at random.
// Expected: Every restart of a data grid is recorded within six minutes.
func TestNoFaultOfAWatchHidesAChange(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, a *sim.Server) {
		faults := []sim.Faults{
			{Watches: sim.WatchSilent}, {Watches: sim.WatchCut}, {Watches: sim.WatchExpired}, {Watches: sim.WatchLate},
			{Watches: sim.WatchForbidden}, {Calls: []string{"kube-watch"}, Status: 503}, {Calls: []string{"kube-watch"}, Hang: true}, {Refuse: true},
		}
		seed := rand.Uint64()
		random := rand.New(rand.NewPCG(seed, 0))
		for round := range 40 {
			fault, before := faults[random.IntN(len(faults))], w.unitIn("a").GridPod
			a.SetFaults(fault)
			w.pass(time.Millisecond << random.IntN(16))
			w.crashGrid("a")
			w.pass(time.Millisecond << random.IntN(17))
			a.SetFaults(sim.Faults{})
			w.pass(6 * time.Minute)
			if got := w.unitIn("a"); got.GridPod == before || got.Phase != model.UnitRunning {
				t.Fatalf("seed %d, round %d, %+v: got %s with process %s, want RUNNING with the next process", seed, round, fault, got.Phase, got.GridPod)
			}
		}
	})
}

// Fault: The Role is that of release 0.8, which can't watch.
// Expected: Units are polled every 10 s, and the cluster's health says so, until the right is granted.
func TestAnOldRoleIsPolled(t *testing.T) {
	watched(t, sim.WatchForbidden, func(t *testing.T, w *world, a *sim.Server) {
		for _, want := range []struct {
			least, most int
			unwatched   bool
		}{{50, 75, true}, {0, 0, false}} {
			looks := w.callsDuring("a", func() { w.pass(10 * time.Minute) })["kube-get"]
			health, err := w.leader().running().reach("a").CRM.Health(t.Context())
			if looks < want.least || looks > want.most || err != nil || health.Unwatched != want.unwatched || health.Reason != "" {
				t.Errorf("got %d looks in ten minutes and %+v (%v), want %+v", looks, health, err, want)
			}
			a.SetFaults(sim.Faults{})
			w.pass(6 * time.Minute)
		}
	})
}

// Fault: The pods of a unit change five times a second.
// Expected: The unit is looked at about as often as without a watch.
func TestHintsCauseNoStorm(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, _ *sim.Server) {
		unit := w.unitIn("a").ID
		looks := w.callsDuring("a", func() {
			for i := range 500 {
				w.scaleByHand("a", unit, 1+i%2)
				w.pass(200 * time.Millisecond)
			}
		})["kube-get"]
		if looks < 10 || looks > 13+5 {
			t.Errorf("got %d looks in 100 s, want one in 10 s and the first few hints", looks)
		}
	})
}
