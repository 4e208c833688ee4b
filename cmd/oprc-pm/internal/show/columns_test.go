package show

import (
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testtext"
	"github.com/oprc/oprc-pm/model"
)

// TestTablesSayNoMoreThanIsKnown: neither that nothing runs, nor that a change has arrived.
func TestTablesSayNoMoreThanIsKnown(t *testing.T) {
	t.Parallel()
	var d model.Deployment
	d.Generation, d.ObservedGeneration, d.Condition = 1, 1, model.DeploymentDown
	d.RolloutStatus = &model.RolloutStatus{Total: 2}
	testtext.Equal(t, ConditionText(d), "DOWN")
	d.RolloutStatus.Updated = 1
	testtext.Equal(t, ConditionText(d), "DOWN (degraded)")
	testtext.Equal(t, unitRevision(model.UnitStatus{Revision: 10}), "10")
	testtext.Equal(t, unitRevision(model.UnitStatus{Revision: 10, Runs: "older"}), "10 (pending)")
}
