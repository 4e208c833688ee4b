package model_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Old unit records have these messages and no reason, so the messages must never change.
func TestStoredUnitMessages(t *testing.T) {
	t.Parallel()
	for message, c := range map[string]struct {
		reason string
		// written is the message of today, if it has arguments.
		written string
	}{
		"others have its objects":                           {model.ReasonObjectsCarried, ""},
		"its successor has taken over the volume":           {model.ReasonHandedOver, ""},
		"waiting for the cluster":                           {model.ReasonWaitingForCluster, ""},
		"refused":                                           {model.ReasonRefused, ""},
		"its data grid begins when its functions are ready": {model.ReasonAwaitingFunctions, ""},

		"its data grid waits for access to the cluster's Kubernetes":           {model.ReasonAwaitingAccess, ""},
		"it stays until the data grids in the other clusters have its objects": {model.ReasonAwaitingCopies, ""},
		"the Secret s does not exist; to create it, run kubectl -n n create secret generic s --from-literal=KEY=VALUE": {
			model.ReasonSecretMissing, model.SecretMissingMessage("s", "n"),
		},
		"no image; check the Secret s; to create it, run kubectl -n n create secret docker-registry s --docker-server=HOST --docker-username=USER --docker-password=PASSWORD": {
			model.ReasonPullSecretSuspected, model.PullSecretMessage("no image", "s", "n", "s"),
		},
	} {
		if got := model.UnitMessage(c.reason) + c.written; got != message {
			t.Errorf("%s: got %q, want %q", c.reason, got, message)
		}
		if got, err := model.ParseUnit(fmt.Appendf(nil, `{"message":%q}`, message)); err != nil || got.Reason != c.reason {
			t.Errorf("%q: got reason %q, %v, want %s", message, got.Reason, err, c.reason)
		}
	}
}

func TestStoredResultsGetTheirReasons(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		code                      model.Code
		message, reason, document string
	}{
		{model.CodeNotFound, `cluster "a" does not exist`, model.ReasonNoSuchCluster, "cluster/a"},
		{model.CodeConflict, `package "p" has deployments (d): delete them first, or cascade`, model.ReasonHasDeployments, "package/p"},
		{model.CodeNotFound, `deployment "d": package "p" does not exist`, "", "deployment/d"},
		{model.CodeConflict, "the request was made before", "", ""},
	} {
		if got := model.ResultError(test.code, test.message, nil); got.Reason != test.reason || got.Document != test.document {
			t.Errorf("%s: got reason %q about %q, want %q about %q", test.message, got.Reason, got.Document, test.reason, test.document)
		}
	}
}

// The cause is the only record of a rollback. This is how release 0.14 has stored it.
func TestAStoredRollbackIsKnown(t *testing.T) {
	t.Parallel()
	var r model.Revision
	if err := json.Unmarshal([]byte(`{"revision":5,"cause":"return to revision 3"}`), &r); err != nil {
		t.Fatal(err)
	}
	if !r.IsReturn() || r.ReturnTarget() != 3 || model.ReturnCause(3) != r.Cause {
		t.Errorf("got the target %d from %q, and would write %q", r.ReturnTarget(), r.Cause, model.ReturnCause(3))
	}
}
