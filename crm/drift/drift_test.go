package drift

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: A CRM lost a unit, or only remembers it as ended.
// Expected: After two looks, and when it says so by name: deployed again. One bad list does
// nothing.
func TestLostUnitIsFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.running("a", unit(0))
	w.running("a", unit(1))
	l := w.comparer("a", 1)
	if l.checkOnce(t.Context()) || len(w.sink.list()) > 0 {
		t.Fatalf("all is well, got %v", w.sink.list())
	}
	if lost, err := w.sims["a"].LoseUnit(unit(0)); err != nil || !lost {
		t.Fatalf("lose a unit: %v, %v", lost, err)
	}
	if !l.checkOnce(t.Context()) {
		t.Error("a unit was missed for the first time: got no wish to look again soon")
	}
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("after one look: got %v, want nothing yet", got)
	}
	l.checkOnce(t.Context())
	if diff := cmp.Diff(w.sink.list(), []string{"lost a cart " + unit(0)}); diff != "" {
		t.Errorf("after two looks: got -, want +\n%s", diff)
	}
}

func TestUnitThatIsOnlyMissedOnceIsNotLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.record("a", unit(0), model.UnitRunning)
	l := w.comparer("a", 1)
	l.checkOnce(t.Context())
	w.hold("a", unit(0))
	l.checkOnce(t.Context())
	if _, err := w.sims["a"].LoseUnit(unit(0)); err != nil {
		t.Fatal(err)
	}
	l.checkOnce(t.Context())
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("missed twice, but not in a row: got %v, want nothing", got)
	}
}

// TestUnitThatAListHidesIsNotLost: a list that leaves out what the CRM has must
// not have it deployed again and again.
func TestUnitThatAListHidesIsNotLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.running("a", unit(0))
	client, _ := w.fleet.Client("a")
	l := w.comparer("a", 1)
	ref := w.inv.UnitsOn("a")
	for range 3 {
		l.handleAbsent(t.Context(), client, ref, nil)
	}
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("got %v, want nothing: the CRM knows the unit by name", got)
	}
	w.sims["a"].SetFaults(sim.Faults{Calls: []string{"status"}, Status: http.StatusServiceUnavailable})
	l.handleAbsent(t.Context(), client, ref, nil)
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("got %v, want nothing while the CRM does not answer", got)
	}
}

func TestChangedConditionIsTaken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.running("a", unit(0))
	w.running("a", unit(1))
	w.sims["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{ID: unit(1), Condition: "Down", Message: "out of memory"}}})
	w.comparer("a", 1).checkOnce(t.Context())
	if diff := cmp.Diff(w.sink.list(), []string{"changed a cart " + unit(1) + " Down"}); diff != "" {
		t.Errorf("got -, want +\n%s", diff)
	}
}

// Fault: A CRM holds a unit that nobody recorded.
// Expected: Reported once, adopted when a deployment wants it, or removed after the grace, by
// policy.
func TestOrphanIsReportedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.running("a", unit(0))
	w.hold("a", unit(1))
	l := w.comparer("a", 1)
	if !l.checkOnce(t.Context()) || len(w.events("a")) > 0 {
		t.Errorf("after one look: got events %v, want none yet and another look soon", w.events("a"))
	}
	for range 4 {
		if l.checkOnce(t.Context()) {
			t.Error("a proven orphan that stays: got the wish to look again soon")
		}
	}
	want := []string{"OrphanFound " + unit(1)}
	if diff := cmp.Diff(w.events("a"), want); diff != "" {
		t.Errorf("events: got -, want +\n%s", diff)
	}
	if got := l.counters.orphans.Load(); got != 1 {
		t.Errorf("gauge: got %d orphans, want 1", got)
	}
	// The next leader finds it too, and need not tell.
	l.clearGauges()
	l = w.comparer("a", 2)
	for range 3 {
		l.checkOnce(t.Context())
	}
	if diff := cmp.Diff(w.events("a"), want); diff != "" {
		t.Errorf("events after a change of leader: got -, want +\n%s", diff)
	}
	if _, err := w.sims["a"].LoseUnit(unit(1)); err != nil {
		t.Fatal(err)
	}
	l.checkOnce(t.Context())
	if got := l.counters.orphans.Load(); got != 0 {
		t.Errorf("gauge: got %d orphans once it has gone, want 0", got)
	}
	if got := w.held("a"); !slices.Equal(got, []string{unit(0)}) {
		t.Errorf("got units %v, want the recorded one alone", got)
	}
}

// TestOrphanIsRemoved: but not one that this control plane may not have made.
func TestOrphanIsRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.OrphanPolicy, w.cfg.OrphanGrace = OrphanRemove, time.Hour
	w.running("a", unit(0))
	w.former("a", unit(1))
	foreign, another := "nginx-7d5b8c9f6d-x2x4z", unit(2)
	w.hold("a", foreign)
	w.hold("a", another)
	l := w.comparer("a", 7)
	now := time.Now()
	l.clock = func() time.Time { return now }
	for range 3 {
		l.checkOnce(t.Context())
	}
	if got := w.held("a"); len(got) != 4 {
		t.Fatalf("within the grace: got units %v, want all four", got)
	}
	now = now.Add(time.Hour)
	l.checkOnce(t.Context())
	if diff := cmp.Diff(w.held("a"), []string{unit(0), another, foreign}); diff != "" {
		t.Errorf("after the grace: got -, want +\n%s", diff)
	}
	if diff := cmp.Diff(w.events("a"), []string{
		"OrphanFound " + unit(1), "OrphanFound " + another, "ForeignUnit " + foreign, "OrphanRemoved " + unit(1),
	}); diff != "" {
		t.Errorf("events: got -, want +\n%s", diff)
	}
	for _, call := range w.sims["a"].Calls(0) {
		if call.Name == "delete" && (call.Term != 7 || call.Unit != unit(1)) {
			t.Errorf("got a deletion of %s in term %d, want only %s in term 7", call.Unit, call.Term, unit(1))
		}
	}
	if got := l.counters.foreign.Load(); got != 1 {
		t.Errorf("gauge: got %d foreign units, want 1", got)
	}
}

// TestOrphanThatBecameAUnitStays: it is looked up again right before it would be
// removed.
//
// Fault: A unit that looks like an orphan becomes wanted.
// Expected: It stays; if it was already removed, it is deployed again.
func TestOrphanThatBecameAUnitStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.OrphanPolicy = OrphanRemove
	w.hold("a", unit(0))
	l := w.comparer("a", 1)
	client, _ := w.fleet.Client("a")
	record := model.DeploymentRecord{ID: unit(0), DeploymentUnitID: unit(0), PackageName: "shop", ClassKey: "Cart"}
	w.record("a", unit(0), model.UnitPending)
	for range 3 {
		l.handleOrphans(t.Context(), client, []model.DeploymentRecord{record}, nil, 1)
	}
	if got := w.held("a"); len(got) != 1 {
		t.Errorf("got units %v, want the one that is recorded now", got)
	}
	if got := w.calls("a", "delete"); got != 0 {
		t.Errorf("got %d deletions, want none", got)
	}
}

// TestOrphanThatBecomesAUnitWhileItIsRemoved: the dispatcher is told, so that the
// unit is deployed again.
func TestOrphanThatBecomesAUnitWhileItIsRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.OrphanPolicy = OrphanRemove
	w.former("a", unit(0))
	w.sims["a"].SetFaults(sim.Faults{Calls: []string{"delete"}, HangReply: true})
	l := w.comparer("a", 1)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 2 {
			l.checkOnce(t.Context())
		}
	}()
	until(t, "the deletion is under way", func() bool { return len(w.held("a")) == 0 })
	w.record("a", unit(0), model.UnitRunning)
	w.sims["a"].SetFaults(sim.Faults{})
	<-done
	if diff := cmp.Diff(w.sink.list(), []string{"lost a cart " + unit(0)}); diff != "" {
		t.Errorf("got -, want +\n%s", diff)
	}
}

// Fault: A CRM holds a unit that nobody recorded.
// Expected: Reported once, adopted when a deployment wants it, or removed after the grace, by
// policy.
func TestOrphanIsOfferedForAdoption(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.OrphanPolicy = OrphanAdopt
	w.hold("a", unit(0))
	w.hold("a", unit(1))
	l := w.comparer("a", 1)
	for range 2 {
		l.checkOnce(t.Context())
	}
	if diff := cmp.Diff(w.sink.list(), []string{"wake cart", "wake cart"}); diff != "" {
		t.Errorf("got -, want +\n%s", diff)
	}
	// One of them turns out to be wanted; the other is told of, and stays.
	w.record("a", unit(0), model.UnitRunning)
	for range 3 {
		l.checkOnce(t.Context())
	}
	if diff := cmp.Diff(w.events("a"), []string{"OrphanFound " + unit(1)}); diff != "" {
		t.Errorf("events: got -, want +\n%s", diff)
	}
	if got := w.held("a"); len(got) != 2 {
		t.Errorf("got units %v, want both left alone", got)
	}
}

// TestUnitsThatComeAndGoWhileAListIsMade: a unit recorded just before or after the list counts as
// neither lost nor orphaned, however slow the list is.
func TestUnitsThatComeAndGoWhileAListIsMade(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		before func(w *world)
		faults sim.Faults
		during func(w *world)
	}{
		{
			name:   "a unit just being deployed",
			before: func(*world) {},
			faults: sim.Faults{Calls: []string{"records"}, Hang: true},
			during: func(w *world) {
				w.record("a", unit(0), model.UnitPending)
				w.hold("a", unit(0))
			},
		},
		{
			name:   "a unit that was deployed after the list",
			before: func(*world) {},
			faults: sim.Faults{Calls: []string{"records"}, HangReply: true},
			during: func(w *world) { w.running("a", unit(0)) },
		},
		{
			name: "a unit that was deleted after the list",
			before: func(w *world) {
				w.record("a", unit(0), model.UnitDeleting)
				w.hold("a", unit(0))
			},
			faults: sim.Faults{Calls: []string{"records"}, HangReply: true},
			during: func(w *world) {
				if _, err := w.sims["a"].LoseUnit(unit(0)); err != nil {
					w.t.Error(err)
				}
				w.forget("a", unit(0))
			},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.cfg.OrphanPolicy = OrphanRemove
			tt.before(w)
			w.sims["a"].SetFaults(tt.faults)
			l := w.comparer("a", 1)
			unproven := make(chan bool)
			go func() { unproven <- l.checkOnce(t.Context()) }()
			if tt.faults.HangReply {
				until(t, "the list is made", func() bool { return w.calls("a", "records") == 1 })
			}
			tt.during(w)
			w.sims["a"].SetFaults(sim.Faults{})
			if <-unproven {
				t.Error("got something lost or unknown, want nothing")
			}
			if len(l.absent)+len(l.orphans) != 0 {
				t.Errorf("got absent %v and orphans %v, want none", l.absent, l.orphans)
			}
		})
	}
}

func TestCRMWithoutListing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.running("a", unit(0))
	w.sims["a"].SetFaults(sim.Faults{Unimplemented: []string{"records"}})
	if w.comparer("a", 1).checkOnce(t.Context()) {
		t.Error("got something unproven, want nothing")
	}
	if diff := cmp.Diff(w.sink.list(), []string{"poll a"}); diff != "" {
		t.Errorf("got -, want +\n%s", diff)
	}
}

// TestBadListProvesNothing: an invalid list never marks a unit as lost or an orphan as gone.
func TestBadListProvesNothing(t *testing.T) {
	t.Parallel()
	for name, faults := range map[string]sim.Faults{
		"garbage":      {Garbage: true},
		"refused":      {Refuse: true},
		"server error": {Status: http.StatusInternalServerError},
		"reset":        {DropReply: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.record("a", unit(0), model.UnitRunning)
			w.hold("a", unit(1))
			l := w.comparer("a", 1)
			l.checkOnce(t.Context())
			absent, orphans := len(l.absent), len(l.orphans)
			w.sims["a"].SetFaults(faults)
			for range 3 {
				if l.checkOnce(t.Context()) {
					t.Error("got something unproven from a list that was none")
				}
			}
			if len(w.sink.list()) > 0 || len(w.events("a")) > 0 || len(l.absent) != absent || len(l.orphans) != orphans {
				t.Errorf("got %v, events %v, absent %v, orphans %v, want all as before", w.sink.list(), w.events("a"), l.absent, l.orphans)
			}
		})
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.PageSize = 2
	for n := range 7 {
		w.running("a", unit(n))
	}
	w.hold("a", unit(8))
	l := w.comparer("a", 1)
	for range 2 {
		l.checkOnce(t.Context())
	}
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("got %v, want nothing lost or changed", got)
	}
	if diff := cmp.Diff(w.events("a"), []string{"OrphanFound " + unit(8)}); diff != "" {
		t.Errorf("events: got -, want +\n%s", diff)
	}
}

func TestHungListHoldsUpNobodyElse(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.CheckTimeout = 500 * time.Millisecond // for the looks that do not hang, too
	w.record("a", unit(0), model.UnitRunning)
	w.record("b", unit(1), model.UnitRunning)
	w.sims["a"].SetFaults(sim.Faults{Calls: []string{"records"}, Hang: true})
	w.run(1)
	until(t, "the other cluster's unit is found lost", func() bool { return w.sink.has("lost b cart " + unit(1)) })
	// The look that hangs ends at its time, and the next finds what is lost.
	w.sims["a"].SetFaults(sim.Faults{})
	until(t, "the unit is found lost once the list does not hang", func() bool { return w.sink.has("lost a cart " + unit(0)) })
}

func TestLookIsBounded(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cfg.CheckTimeout = 30 * time.Millisecond
	w.sims["a"].SetFaults(sim.Faults{Calls: []string{"records"}, Hang: true})
	l := w.comparer("a", 1)
	begun := time.Now()
	l.checkOnce(t.Context())
	if took := time.Since(begun); took > patience/2 {
		t.Errorf("a hung list took %v, want about %v", took, w.cfg.CheckTimeout)
	}
	if !l.failing {
		t.Error("got no failure")
	}
}

func TestSteadyStateWritesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for n := range 4 {
		w.running([]string{"a", "b"}[n%2], unit(n))
	}
	w.hold("a", "nginx-7d5b8c9f6d-x2x4z")
	w.run(1)
	until(t, "the foreign unit was told of", func() bool { return len(w.events("a")) > 0 })
	index, looks := w.store.Status().AppliedIndex, w.calls("a", "records")
	until(t, "both clusters were looked at often", func() bool { return w.calls("a", "records") > looks+10 && w.calls("b", "records") > 10 })
	if got := w.store.Status().AppliedIndex; got != index {
		t.Errorf("got %d writes, want none", got-index)
	}
	if got := w.sink.list(); len(got) > 0 {
		t.Errorf("got %v, want nothing found", got)
	}
	if got := w.calls("a", "status"); got > 0 {
		t.Errorf("got %d status calls, want none", got)
	}
}

func TestClustersThatDoNotAnswerAreNotAsked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.record("a", unit(0), model.UnitRunning)
	w.health("a", model.ClusterUnhealthy, model.CircuitOpen)
	w.run(1)
	until(t, "the other cluster was looked at often", func() bool { return w.calls("b", "records") > 5 })
	if got := w.calls("a", "records"); got > 0 {
		t.Errorf("got %d lists of a cluster whose circuit is open, want none", got)
	}
	w.health("a", model.ClusterHealthy, model.CircuitClosed)
	until(t, "the recovered cluster is looked at", func() bool { return w.sink.has("lost a cart " + unit(0)) })
}

func TestClustersComeAndGo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run(1)
	w.addCluster("c", w.startSim("c"))
	until(t, "the new cluster is looked at", func() bool { return w.calls("c", "records") > 0 })
	w.apply(storage.DeleteCluster{Name: "c"})
	seen, others := w.calls("c", "records"), w.calls("a", "records")
	until(t, "the others are still looked at", func() bool { return w.calls("a", "records") > others+10 })
	// One may have been under way.
	if got := w.calls("c", "records"); got > seen+1 {
		t.Errorf("got %d looks at a cluster that is gone, want none", got-seen)
	}
}

func TestRunEndsWhileCallsHang(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.sims["a"].SetFaults(sim.Faults{Calls: []string{"records"}, Hang: true})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); w.controller().Run(ctx, 1) }()
	until(t, "the other cluster was looked at", func() bool { return w.calls("b", "records") > 0 })
	cancel()
	until(t, "the run has ended", func() bool {
		select {
		case <-done:
			return true
		default:
			return false
		}
	})
}

func TestConfigIsChecked(t *testing.T) {
	t.Parallel()
	cfg := Config{OrphanPolicy: "shoot", OrphanGrace: -1}
	err := cfg.Validate()
	if err == nil {
		t.Fatal("got no error")
	}
	for _, want := range []string{"interval", "confirm delay", "look timeout", "store timeout", "orphan grace", "page size", "shoot"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want it to name %q", err, want)
		}
	}
	if err := DefaultConfig().Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
}

// Fault: The leader's queue stays long.
// Expected: A cluster whose pods the dispatcher sees gets its first listing, and then one in ten. Others get all.
func TestABusyLeaderListsRarely(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	seen := model.ClusterHealth{ClusterName: "a", Status: model.ClusterHealthy, Circuit: model.CircuitClosed, InPlace: true}
	w.apply(storage.RecordClusterHealth{Clusters: []storage.NamedHealth{{Name: "a", Health: seen}}})
	for cluster, want := range map[string][]uint64{"a": slices.Concat(slices.Repeat([]uint64{1}, 9), slices.Repeat([]uint64{2}, 9)), "b": nil} {
		ctx, stop := context.WithCancel(t.Context())
		l := w.comparer(cluster, 1)
		var leftOutAfter []uint64
		l.deps.IsLeaderBusy = func() bool {
			if ctx.Err() == nil {
				leftOutAfter = append(leftOutAfter, l.counters.ok.Get())
			}
			return true
		}
		l.deps.OnRecordsListed = func(string, []model.DeploymentRecord) {
			if l.counters.ok.Get() == 3 {
				stop()
			}
		}
		l.run(ctx)
		if stop(); !slices.Equal(leftOutAfter, want) {
			t.Errorf("cluster %s: got checks left out after the listings %v, want %v", cluster, leftOutAfter, want)
		}
	}
}
