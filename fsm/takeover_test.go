package fsm

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// takeOver is the command for a deployment of package app with units.
func takeOver(t *testing.T, key string, units ...model.UnitStatus) storage.TakeOver {
	t.Helper()
	return storage.TakeOver{
		Deployment: deployCommand(t, key, "app", "east"),
		Units: storage.RecordUnitStatus{Deployment: key, Put: units, Observed: &model.DeploymentObserved{
			Condition: model.DeploymentRunning, PlacedOn: []model.PlacedCluster{{Cluster: "east", NodeIDs: []uint64{91}}},
		}},
	}
}

func TestTakeOver(t *testing.T) {
	t.Parallel()
	missing := takeOver(t, "old", running("old", "east", "u1"))
	missing.Deployment.Package = "missing"
	late := takeOver(t, "old", running("old", "east", "u2"))
	late.Deployment.Mode = storage.Update
	deleted := []storage.Command{takeOver(t, "old", running("old", "east", "u1")), storage.DeleteDeployment{Key: "old"}}
	runMachineTests(t, []machineTest{
		{name: "ok_new", command: takeOver(t, "old", running("old", "east", "u1")), want: storage.Created, generation: 1},
		{name: "ok_in_a_cluster_that_is_not_registered", command: takeOver(t, "old", running("old", "nowhere", "u1")), want: storage.Created, generation: 1},
		{name: "ok_unit_of_what_is_stored", given: []storage.Command{deployCommand(t, "old", "app", "east")},
			command: takeOver(t, "old", running("old", "east", "u1")), want: storage.Updated, generation: 1},
		{name: "ok_again", given: []storage.Command{takeOver(t, "old", running("old", "east", "u1"))},
			command: takeOver(t, "old", running("old", "east", "u1")), want: storage.Unchanged, generation: 1},
		{name: "ok_written_again_after_its_deletion", given: deleted, command: takeOver(t, "old", running("old", "east", "u2")), want: storage.Updated, generation: 3},
		{name: "ok_unit_that_ends_with_it", given: deleted, command: late, want: storage.Updated, generation: 2},
		{name: "err_package", command: missing, code: model.CodeNotFound, path: "package_name", message: `"missing"`},
	})
}

// TestTakenOverAtOnce: watchers see a deployment together with its units from the start, and an
// existing deployment keeps its observed state.
func TestTakenOverAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(namedPackage(t, "app"))
	_, events := w.run(storage.Proposal{Request: storage.Request{Command: takeOver(t, "old", running("old", "east", "u1"))}, At: noon})
	var kinds []storage.Kind
	for _, event := range events {
		kinds = append(kinds, event.Kind)
	}
	if diff := cmp.Diff([]storage.Kind{storage.KindDeployment, storage.KindUnit}, kinds); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
	observed := func() (d model.Deployment) {
		w.view(func(r storage.Reader) error {
			document, err := r.Get(storage.DeploymentKey("old"))
			if err == nil {
				d, err = model.ParseDeployment(document)
			}
			return err
		})
		return d
	}
	if d := observed(); d.Condition != model.DeploymentRunning || len(d.PlacedOn) != 1 || d.PlacedOn[0].NodeIDs[0] != 91 {
		t.Errorf("observed of a new one: %+v", d.DeploymentObserved)
	}
	again := takeOver(t, "old", running("old", "west", "u2"))
	again.Units.Observed = nil
	again.Deployment = deployCommand(t, "old", "app", "east", "west")
	w.must(again)
	if d := observed(); d.Generation != 2 || len(d.PlacedOn) != 1 {
		t.Errorf("of one that was there: generation %d, %+v", d.Generation, d.DeploymentObserved)
	}
}
