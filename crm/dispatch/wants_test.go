package dispatch

import (
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// A cluster's first probe can end during a deployment's first reconcile, when no change of a cluster wakes it yet.
func TestAWaitForTheFirstProbeNeedsNoWakeUp(t *testing.T) {
	t.Parallel()
	desired := status.Desired{Plan: plan.Plan{Blocked: []string{"a"}}}
	if another, soon := wants(desired, model.DeploymentObserved{}); !another || soon {
		t.Errorf("without access: got another %t and soon %t, want only a wake-up by a cluster", another, soon)
	}
	desired.Plan.AccessUndetected = []string{"a"}
	if _, soon := wants(desired, model.DeploymentObserved{}); !soon {
		t.Error("before the first probe: the deployment is not planned again by itself")
	}
}
