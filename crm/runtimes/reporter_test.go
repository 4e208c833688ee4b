package runtimes

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// world is a store with deployment cart of shop, and an inventory that tests fill.
type world struct {
	*testing.T
	store    *memory.Store
	clusters map[string]model.ClusterHealth
	units    map[string][]inventory.UnitRef
	now      time.Time
	reporter *Reporter
	round    *rounds
}

func (w *world) Clusters() []inventory.ClusterView {
	var views []inventory.ClusterView
	for _, name := range []string{"a", "b"} {
		views = append(views, inventory.ClusterView{Spec: model.Cluster{Name: name}, Health: w.clusters[name]})
	}
	return views
}

func (w *world) UnitsOn(cluster string) []inventory.UnitRef { return w.units[cluster] }

func (w *world) ClassOf(deployment string) string {
	return map[string]string{"cart": "shop.Cart"}[deployment]
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{
		T: t, store: memory.New(fsm.NewMachine()), now: time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC),
		clusters: map[string]model.ClusterHealth{"a": {Status: model.ClusterHealthy}, "b": {Status: model.ClusterHealthy}},
		units:    map[string][]inventory.UnitRef{},
	}
	t.Cleanup(func() { _ = w.store.Close() })
	pkg, err := storage.NewPutPackage(model.Package{Name: "shop", Classes: []model.Class{{Key: "Cart"}}}, storage.Create, 0)
	if err != nil {
		t.Fatal(err)
	}
	w.apply(pkg)
	deployment, err := storage.NewPutDeployment(model.Deployment{Key: "cart", PackageName: "shop", ClassKey: "Cart"}, storage.Create, 0)
	if err != nil {
		t.Fatal(err)
	}
	w.apply(deployment)
	w.newLeader()
	return w
}

func (w *world) newLeader() {
	w.Helper()
	var err error
	w.reporter, err = New(DefaultConfig(), Deps{
		Store: w.store, Inventory: w, Logger: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(), Now: func() time.Time { return w.now },
	})
	if err != nil {
		w.Fatal(err)
	}
	w.round = &rounds{Reporter: w.reporter, term: 1}
}

func (w *world) apply(command storage.Command) {
	w.Helper()
	if _, err := w.store.Apply(context.Background(), storage.Request{Command: command}); err != nil {
		w.Fatalf("apply %T: %v", command, err)
	}
}

func (w *world) unit(cluster, id string, phase model.UnitPhase) {
	w.units[cluster] = []inventory.UnitRef{{Deployment: "cart", Cluster: cluster, Unit: id, CRMID: "crm-" + id, Phase: phase}}
}

// after lets time pass, makes a round, and tells whether it wrote anything.
func (w *world) after(d time.Duration) (wrote bool) {
	w.Helper()
	w.now = w.now.Add(d)
	before := w.store.Status().AppliedIndex
	if err := w.round.once(w.Context()); err != nil {
		w.Fatal(err)
	}
	return w.store.Status().AppliedIndex != before
}

// stored are the runtime states, without their stamps.
func (w *world) stored() map[string]model.RuntimeState {
	w.Helper()
	states := map[string]model.RuntimeState{}
	if _, err := w.store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return storage.ListRuntimeStates(r, "", func(key string, document []byte) (bool, error) {
			s, err := model.ParseRuntimeState(document)
			s.Meta = model.Meta{}
			states[key] = s
			return true, err
		})
	}); err != nil {
		w.Fatal(err)
	}
	return states
}

func (w *world) want(key, status, health string, figures model.RuntimeMetrics) {
	w.Helper()
	got := w.stored()[key]
	if got.Status != status || got.Health != health || got.Metrics != figures {
		w.Errorf("%s: got %s, %s, %+v, want %s, %s, %+v", key, got.Status, got.Health, got.Metrics, status, health, figures)
	}
}

func told(unit string, figures *model.RuntimeMetrics, ready bool) []model.DeploymentRecord {
	return []model.DeploymentRecord{{ID: "crm-" + unit, Metrics: figures, Status: model.DeploymentRecordStatus{
		Condition: "Running", Functions: []model.FunctionStatus{{FunctionKey: "add", Ready: &ready}},
	}}}
}

// TestStatesFollowUnits from their beginning to their end, with and without a CRM that tells
// of them.
func TestStatesFollowUnits(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	none := model.RuntimeMetrics{}
	w.unit("a", "u", model.UnitDeploying)
	if !w.after(0) {
		t.Error("a new unit has no state")
	}
	want := model.RuntimeState{
		RuntimeObserved: model.RuntimeObserved{Cluster: "a"}, Key: "u", ClassKey: "shop.Cart", DeploymentID: "cart",
		Status: "DEPLOYING", Health: model.RuntimeUnknown, LastUpdated: &w.now,
	}
	if diff := cmp.Diff(map[string]model.RuntimeState{"u": want}, w.stored()); diff != "" {
		t.Errorf("states (-want +got):\n%s", diff)
	}
	w.unit("a", "u", model.UnitRunning)
	w.after(time.Second)
	w.want("u", "RUNNING", model.RuntimeHealthy, none)
	before := told("u", nil, false)
	before[0].Status.Condition = "Provisioning"
	w.reporter.ObserveRecords("a", before)
	w.after(time.Second)
	w.want("u", "RUNNING", model.RuntimeHealthy, none)
	busy := model.RuntimeMetrics{CPUUsage: 0.5, RequestCount: 100}
	w.reporter.ObserveRecords("a", told("u", &busy, false))
	w.after(time.Second)
	w.want("u", "RUNNING", model.RuntimeDegraded, busy)

	// A new leader has heard nothing yet, and takes nothing back.
	w.newLeader()
	if w.after(time.Hour) {
		t.Errorf("a new leader wrote %+v", w.stored())
	}
	w.reporter.ObserveRecords("a", told("u", &model.RuntimeMetrics{CPUUsage: -1}, true))
	w.after(time.Second)
	w.want("u", "RUNNING", model.RuntimeHealthy, busy)
	w.unit("a", "u", model.UnitDown)
	w.after(time.Second)
	w.want("u", "DOWN", model.RuntimeUnhealthy, busy)
	w.units = nil
	if w.after(time.Second); len(w.stored()) > 0 {
		t.Errorf("states of a unit that went: %+v", w.stored())
	}
}

// TestFewWrites: figures alone are written seldom, and not when they hardly differ; a cluster
// that comes and goes changes nothing.
func TestFewWrites(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.unit("a", "u", model.UnitRunning)
	w.unit("b", "v", model.UnitRunning)
	w.reporter.ObserveRecords("a", told("u", &model.RuntimeMetrics{RequestCount: 1000}, true))
	w.after(0)
	for _, step := range []struct {
		name     string
		pass     time.Duration
		requests uint64
		writes   bool
	}{
		{"nothing changed", time.Hour, 1000, false},
		{"hardly anything", time.Hour, 1100, false},
		{"a lot", time.Second, 5000, true},
		{"a lot more, at once", time.Second, 10_000, false},
		{"a lot more, after a while", 6 * time.Minute, 10_000, true},
		{"the counter began anew", 6 * time.Minute, 3, true},
	} {
		w.reporter.ObserveRecords("a", told("u", &model.RuntimeMetrics{RequestCount: step.requests}, true))
		if wrote := w.after(step.pass); wrote != step.writes {
			t.Errorf("%s: wrote %t, want %t", step.name, wrote, step.writes)
		}
	}
	w.reporter.ObserveRecords("b", told("v", &model.RuntimeMetrics{CPUUsage: 0.01}, true))
	if !w.after(time.Second) || w.after(time.Second) {
		t.Error("the first figures of a unit must be written at once, and once")
	}
	since := w.now
	w.clusters["b"] = model.ClusterHealth{Status: model.ClusterUnhealthy, Since: &since}
	if w.after(time.Minute) {
		t.Error("a cluster that was lost a moment ago has states written")
	}
	if !w.after(time.Hour) || w.after(time.Hour) {
		t.Error("a cluster that stays lost must have states written once")
	}
	w.want("v", "RUNNING", model.RuntimeUnknown, model.RuntimeMetrics{CPUUsage: 0.01})
}

// TestHandwrittenStatesStay: they are kept even under a unit's id, whichever was written first.
func TestHandwrittenStatesStay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	write := func(key string) {
		t.Helper()
		command, err := storage.NewUpdateRuntimeState(model.RuntimeState{Key: key, ClassKey: "Cart", DeploymentID: "x", Status: "by hand"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		w.apply(command)
	}
	write("u")
	write("other")
	w.unit("a", "u", model.UnitRunning)
	w.unit("b", "v", model.UnitRunning)
	w.after(0)
	w.want("v", "RUNNING", model.RuntimeHealthy, model.RuntimeMetrics{})
	write("v")
	for _, phase := range []model.UnitPhase{model.UnitDown, model.UnitRunning} {
		w.unit("a", "u", phase)
		w.unit("b", "v", phase)
		w.after(time.Hour)
	}
	w.units = nil
	w.after(time.Hour)
	for _, key := range []string{"u", "v", "other"} {
		w.want(key, "by hand", "", model.RuntimeMetrics{})
	}
}
