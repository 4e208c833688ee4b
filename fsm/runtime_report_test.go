package fsm

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func reportCommand(t testing.TB, key, deployment, status string) storage.RuntimeReport {
	t.Helper()
	report, err := storage.NewRuntimeReport(model.RuntimeState{
		RuntimeObserved: model.RuntimeObserved{Cluster: "east"}, Key: key, DeploymentID: deployment, Status: status,
	})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// TestRuntimeReports: the control plane writes and removes only what it has written itself.
func TestRuntimeReports(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(pkgCommand(w, model.Package{Name: "p", Classes: []model.Class{{Key: "C"}}}),
		encodeDeployment(w, model.Deployment{Key: "d", PackageName: "p", ClassKey: "C"}))
	put := func(want storage.Outcome, reports ...storage.RuntimeReport) {
		t.Helper()
		if got := w.do(storage.RecordRuntimeStates{Put: reports}); got.Outcome != want || got.Code != "" {
			t.Errorf("put: got %+v, want %v", got, want)
		}
	}
	remove := func(want storage.Outcome, keys ...string) {
		t.Helper()
		if got := w.do(storage.RecordRuntimeStates{Remove: keys}); got.Outcome != want || got.Code != "" {
			t.Errorf("remove: got %+v, want %v", got, want)
		}
	}
	want := func(key, cluster, status string) {
		t.Helper()
		w.view(func(r storage.Reader) error {
			document, err := r.Get(storage.RuntimeStateKey(key))
			if err != nil || document == nil {
				if status != "" || err != nil {
					t.Errorf("%s: got none, %v, want %q", key, err, status)
				}
				return nil
			}
			got, err := model.ParseRuntimeState(document)
			if got.Cluster != cluster || got.Status != status {
				t.Errorf("%s: got %+v, want cluster %q, status %q", key, got, cluster, status)
			}
			return err
		})
	}
	w.must(stateCommand(t, "mine", "by hand"))
	put(storage.Updated, reportCommand(t, "mine", "d", "RUNNING"), reportCommand(t, "u", "d", "RUNNING"), reportCommand(t, "lost", "gone", "RUNNING"))
	want("mine", "", "by hand")
	want("u", "east", "RUNNING")
	want("lost", "", "")
	put(storage.Unchanged, reportCommand(t, "u", "d", "RUNNING"))
	put(storage.Updated, reportCommand(t, "u", "d", "DOWN"))
	want("u", "east", "DOWN")
	remove(storage.Unchanged, "mine", "never")
	want("mine", "", "by hand")

	// A writer of an identical report keeps it.
	same := reportCommand(t, "u", "d", "DOWN")
	w.must(storage.UpdateRuntimeState{Key: "u", Document: same.Document})
	put(storage.Unchanged, reportCommand(t, "u", "d", "RUNNING"))
	want("u", "", "DOWN")
	put(storage.Updated, reportCommand(t, "v", "d", "RUNNING"))
	remove(storage.Updated, "u", "v")
	want("u", "", "DOWN")
	want("v", "", "")
}

// TestRuntimeReportsAreInTheProjectOfTheirDeployment: this keeps tenants from reading each other's
// reports. Reports don't count toward the project's usage, because no user requested them. That
// also holds when the project changes.
func TestRuntimeReportsAreInTheProjectOfTheirDeployment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	record, err := storage.NewProjectRecord(model.Project{Name: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	w.must(storage.PutAccess{Records: []storage.AccessRecord{record}})
	for _, command := range []storage.Command{
		pkgCommand(w, model.Package{Name: "p", Classes: []model.Class{{Key: "C"}}}),
		encodeDeployment(w, model.Deployment{Key: "d", PackageName: "p", ClassKey: "C"}),
	} {
		p := storage.Proposal{Request: storage.Request{Command: command, From: storage.From{Projects: "shop"}}, At: noon}
		if results, _ := w.run(p); results[0].Code != "" {
			t.Fatalf("%T: %+v", command, results[0])
		}
	}
	_, events := w.run(storage.Proposal{Request: storage.Request{Command: storage.RecordRuntimeStates{Put: []storage.RuntimeReport{reportCommand(t, "u", "d", "RUNNING")}}}, At: noon})
	if len(events) != 1 || events[0].Project != "shop" || storage.ProjectOf(events[0].Document) != "shop" {
		t.Errorf("events: got %+v, want one in project shop", events)
	}
	counted := func(r storage.Reader) error { checkUsage(t, r); return nil }
	w.view(counted)
	w.must(storage.MovePackages{Names: []string{"p"}, Project: model.DefaultProject})
	w.view(counted)
	w.view(func(r storage.Reader) error {
		left, err := storage.ReadUsage(r, "shop")
		if left != (model.ProjectUsage{}) {
			t.Errorf("the project that all has left holds %+v", left)
		}
		return err
	})
	w.must(storage.MovePackages{Names: []string{"p"}, Project: "shop"})
	_, events = w.run(storage.Proposal{Request: storage.Request{Command: storage.RecordRuntimeStates{Remove: []string{"u"}}}, At: noon})
	w.view(counted)
	if len(events) != 1 || events[0].Project != "shop" || events[0].Type != storage.EventDelete {
		t.Errorf("events: got %+v, want a deletion in project shop", events)
	}
}
