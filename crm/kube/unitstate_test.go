package kube

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

func TestLook(t *testing.T) {
	t.Parallel()
	grid := Grid{Pod: "u-odgm-1", Started: time.Date(2026, 1, 1, 0, 0, 5, 0, time.UTC), Restarts: 2, Ready: true, Image: "odgm:1"}
	runs := func(change func(*State)) State {
		s := State{Found: true, UpToDate: true, SpecApplied: true, Ready: true, Grid: grid, Images: model.UnitImages{DataGrid: "odgm:1"}}
		change(&s)
		return s
	}
	image := func(image string) []model.FunctionDeploymentSpec { return sampleFunctions(image) }
	without := image("x:1")
	without[0].Config = nil
	stopping := sampleUnit + `---
apiVersion: v1
kind: Pod
metadata: {name: u-0, labels: {oaas.io/owner: u, app: u}, deletionTimestamp: "2026-01-01T00:01:00Z"}
spec: {containers: [{name: function, image: "x:0", env: [{name: A, value: "1"}], resources: {limits: {cpu: 500m}}}]}
status: {conditions: [], containerStatuses: [{name: function, state: {running: {}}}]}
`
	const lostMachine = `conditions: [{type: Ready, status: "False"}, {type: ContainersReady, status: "True"}]`
	for _, test := range []struct {
		name      string
		unit      string
		functions []model.FunctionDeploymentSpec
		want      State
	}{
		{"no unit", sampleFunction, image("x:1"), State{}},
		{"runs", sampleUnit, image("x:1"), runs(func(*State) {})},
		{"has other content", sampleUnit, image("x:2"), runs(func(s *State) { s.UpToDate, s.SpecApplied, s.NeedsChange = false, false, true })},
		{"a variable less, not carried out yet", edit(sampleUnit, "generation: 1", "generation: 2"), without, runs(func(s *State) { s.UpToDate, s.SpecApplied = false, false })},
		{"a variable of others", sampleUnit, without, runs(func(*State) {})},
		{"old pods are left", edit(sampleUnit, "updatedReplicas: 1", "updatedReplicas: 0"), image("x:1"), runs(func(s *State) { s.UpToDate = false })},
		{"a stopping pod of the old version", stopping, image("x:1"), runs(func(s *State) { s.OldPods = true })},
		{"a stopping pod of this version", edit(stopping, "x:0", "x:1"), image("x:1"), runs(func(*State) {})},
		{"an old pod that has ended", edit(stopping, "running: {}", "terminated: {}"), image("x:1"), runs(func(*State) {})},
		{"an old pod on a lost machine", edit(stopping, "conditions: []", lostMachine), image("x:1"), runs(func(*State) {})},
		{"function is gone", edit(sampleUnit, sampleFunction, ""), image("x:1"), runs(func(s *State) { s.UpToDate, s.SpecApplied, s.PartsMissing = false, false, true })},
		{"function is not made yet", edit(sampleUnit, sampleFunction, "", "phase: available, observed_generation: 1", "message: x"), image("x:1"), runs(func(s *State) { s.UpToDate, s.SpecApplied = false, false })},
		{"data grid is gone", edit(sampleUnit, sampleGrid, sampleFunction), image("x:1"), runs(func(s *State) { s.PartsMissing, s.Images = true, model.UnitImages{} })},
		{"no data grid wanted", edit(sampleUnit, "addons: null", "addons: []"), image("x:1"), State{Found: true, UpToDate: true, SpecApplied: true, Ready: true}},
		{"deleted", edit(sampleUnit, "name: u,", `name: u, deletionTimestamp: "2026-01-01T00:00:00Z",`), image("x:1"),
			State{Found: true, Trouble: troubled(model.ReasonTerminating, "the unit is being deleted"), Grid: grid}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			_, n := newAPIServer(t, test.unit)
			got, err := n.ObserveUnit(t.Context(), "u", test.functions)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(got, test.want, cmpopts.IgnoreUnexported(State{}), cmpopts.IgnoreFields(State{}, "Generation")); diff != "" {
				t.Errorf("state (-got +want):\n%s", diff)
			}
		})
	}
}
