package model_test

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestRecordsOfRelease08 holds the messages as 0.8 wrote them, and as its leader compares them.
func TestRecordsOfRelease08(t *testing.T) {
	t.Parallel()
	for message, c := range map[string]struct {
		reason string
		args   []any
	}{
		"others have its objects":                           {model.ReasonObjectsCarried, nil},
		"its successor has taken over the volume":           {model.ReasonHandedOver, nil},
		"waiting for the cluster":                           {model.ReasonWaitingForCluster, nil},
		"refused":                                           {model.ReasonRefused, nil},
		"its data grid begins when its functions are ready": {model.ReasonAwaitingFunctions, nil},

		"its data grid waits for access to the cluster's Kubernetes":           {model.ReasonAwaitingAccess, nil},
		"it stays until the data grids in the other clusters have its objects": {model.ReasonAwaitingCopies, nil},
		"the Secret s does not exist; to create it, run kubectl -n n create secret generic s --from-literal=KEY=VALUE": {
			model.ReasonSecretMissing, []any{"s", "n"},
		},
		"no image; check the Secret s; to create it, run kubectl -n n create secret docker-registry s --docker-server=HOST --docker-username=USER --docker-password=PASSWORD": {
			model.ReasonPullSecretSuspected, []any{"no image", "s", "n", "s"},
		},
	} {
		if got := model.Sentence(c.reason, c.args...); got != message {
			t.Errorf("%s: got %q, want %q", c.reason, got, message)
		}
		if got, err := model.ParseUnit(fmt.Appendf(nil, `{"message":%q}`, message)); err != nil || got.Reason != c.reason {
			t.Errorf("%q: got reason %q, %v, want %s", message, got.Reason, err, c.reason)
		}
	}
}

// TestErrorsOfRelease08 holds errors as a server of 0.8 sends them.
func TestErrorsOfRelease08(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		model.ReasonNoSuchPath:     model.Errorf(model.CodeNotFound, "no such path: /api/v1/x"),
		model.ReasonNoSuchCluster:  model.Errorf(model.CodeNotFound, `cluster "a" does not exist`),
		model.ReasonHasDeployments: model.Errorf(model.CodeConflict, `package "p" has deployments (d): delete them first, or cascade`),
		model.ReasonChooseCluster:  model.Errorf(model.CodeInvalid, "the deployment runs in a, b: choose one with --cluster (the query parameter cluster)"),
		"":                         model.Errorf(model.CodeNotFound, `deployment "d" does not exist`),
	} {
		if got := model.ReasonOf(fmt.Errorf("wrapped: %w", err)); got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
