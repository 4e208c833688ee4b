package kube

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

const sampleKnative = `
kind: Service
metadata: {name: u, generation: 1, labels: {oaas.io/owner: u}}
spec:
  template:
    spec:
      containers: [{name: function, image: "x:1", env: [{name: A, value: "1"}, {name: ODGM_ENABLED, value: "true"}], resources: {limits: {cpu: 500m}}}]
status: {observedGeneration: 1, latestCreatedRevisionName: u-1, latestReadyRevisionName: u-1, conditions: [{type: Ready, status: "True"}]}
---
kind: Service
metadata: {name: knative}
`

func TestKnative(t *testing.T) {
	t.Parallel()
	// Without calls there is no pod.
	unit := edit(sampleUnit, sampleFunction, sampleKnative, "app: u}", "app: u-00001}")
	for _, test := range []struct {
		name, unit string
		want       State
	}{
		{"ready", unit, State{UpToDate: true, SpecApplied: true, Ready: true}},
		{"next revision does not start", edit(unit, "latestCreatedRevisionName: u-1", "latestCreatedRevisionName: u-2", `status: "True"}]}
---
kind: Service`, `status: "False", message: 'Revision "u-2" failed'}]}
---
kind: Service`), State{Ready: true, Trouble: Trouble{Reason: model.ReasonNeverReady, Message: `Revision "u-2" failed`, Part: model.ResourceFunction, Function: "f"}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s, n := newAPIServer(t, test.unit)
			got, err := n.ObserveUnit(t.Context(), "u", sampleFunctions("x:1"))
			if err != nil {
				t.Fatal(err)
			}
			test.want.Found, test.want.Knative, test.want.Grid, test.want.Images.DataGrid = true, true, got.Grid, "odgm:1"
			if diff := cmp.Diff(got, test.want, cmpopts.IgnoreUnexported(State{}), cmpopts.IgnoreFields(State{}, "Generation")); diff != "" {
				t.Errorf("state (-got +want):\n%s", diff)
			}
			if err := n.Change(t.Context(), "u", sampleFunctions("x:2")); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(s.written(), []string{"PATCH deployments/u-odgm oprc-pm", "PATCH classruntimes/u oprc-pm"}); diff != "" {
				t.Errorf("writes (-got +want):\n%s", diff)
			}
		})
	}
}

// Fault: a function that runs on Knative is given a secret.
// Expected: the change is refused with a way on, nothing is written, and the unit is not current.
func TestRunningKnativeFunctionGetsNoSecrets(t *testing.T) {
	t.Parallel()
	s, n := newAPIServer(t, edit(sampleUnit, sampleFunction, sampleKnative))
	wanted := sampleFunctions("x:1")
	wanted[0].Secrets = []string{"oaas.shop.db"}
	if err := n.Change(t.Context(), "u", wanted); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "env_templates") || len(s.written()) > 0 {
		t.Errorf("got %v, want a refusal that names env_templates, and no write", err)
	}
	if got, err := n.ObserveUnit(t.Context(), "u", wanted); err != nil || got.UpToDate || !got.Ready || !got.NeedsChange {
		t.Errorf("got %+v, %v, want a unit that serves and differs", got, err)
	}
}

// Fault: a function is a Knative service, or its Deployment is paused, so a restart would do nothing.
// Expected: it is refused with the reason, and nothing is written.
func TestRestartOfFunctionsIsRefused(t *testing.T) {
	t.Parallel()
	for want, function := range map[string]string{
		"is a Knative service": sampleKnative,
		"is paused":            strings.Replace(sampleFunction, "\nspec:\n", "\nspec:\n  paused: true\n", 1),
	} {
		s, n := newAPIServer(t, edit(sampleUnit, sampleFunction, function))
		if _, err := n.RestartFunctions(t.Context(), "u"); err == nil || !strings.Contains(err.Error(), want) || len(s.written()) > 0 {
			t.Errorf("got %v and the writes %q, want %q and none", err, s.written(), want)
		}
	}
}
