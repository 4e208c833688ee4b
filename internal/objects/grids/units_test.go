package grids

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestCallsGoToTheUnitThatServes(t *testing.T) {
	t.Parallel()
	old := model.UnitStatus{ID: "old", Cluster: "a", Generation: 1, Phase: model.UnitRunning, UnitCall: model.UnitCall{Served: true}}
	next := model.UnitStatus{ID: "new", Cluster: "a", Generation: 2, Phase: model.UnitDeploying}
	in := func(u model.UnitStatus, phase model.UnitPhase) model.UnitStatus { u.Phase = phase; return u }
	// The new unit has taken over the volume and does not run. The record of the old one lags.
	first := model.UnitStatus{ID: "old", Cluster: "a", Revision: 1, Phase: model.UnitRunning, UnitCall: model.UnitCall{Served: true}, UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{}}}
	heir := model.UnitStatus{ID: "new", Cluster: "a", Revision: 2, Phase: model.UnitDown, UnitCall: model.UnitCall{Served: true}, UnitStorage: model.UnitStorage{Volume: first.Volume}}
	far := model.UnitStatus{ID: "far", Cluster: "b", Phase: model.UnitRunning}
	for _, c := range []struct {
		units         []model.UnitStatus
		cluster, want string
	}{
		{[]model.UnitStatus{next, old}, "", "old"},
		{[]model.UnitStatus{next, in(old, model.UnitDown)}, "", "old"},
		{[]model.UnitStatus{old, in(next, model.UnitRunning)}, "", "new"},
		{[]model.UnitStatus{first, heir}, "", "new"},
		{[]model.UnitStatus{heir, first}, "", "new"},
		{[]model.UnitStatus{in(old, model.UnitDeleting), far}, "", "far"},
		{[]model.UnitStatus{old, far}, "b", "far"},
		{[]model.UnitStatus{old, far}, "", "runs in a, b: choose one with --cluster"},
		{[]model.UnitStatus{old}, "b", "only in a"},
		{nil, "", "runs in no cluster"},
	} {
		got, err := ServingUnit("d", c.units, c.cluster)
		if err == nil && got.ID != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v in %q: got %q, %v, want %s", c.units, c.cluster, got.ID, err, c.want)
		}
	}
}

func TestUnitsThatHoldShards(t *testing.T) {
	t.Parallel()
	// The deployment moves from a to b and c. The unit in d is being deleted.
	units := []model.UnitStatus{
		{Cluster: "a", Phase: model.UnitDown, UnitCall: model.UnitCall{Served: true}}, {Cluster: "b", Phase: model.UnitDeploying}, {Cluster: "c", Phase: model.UnitRunning}, {Cluster: "d", Phase: model.UnitDeleting},
	}
	for _, c := range []struct {
		condition     model.DeploymentCondition
		toWrite       bool
		cluster, want string
	}{
		{model.DeploymentRunning, false, "", "cab"}, {model.DeploymentRunning, false, "b", "bca"},
		{model.DeploymentDeploying, true, "", "cab"}, {model.DeploymentRunning, true, "", "cb"}, {model.DeploymentRunning, true, "a", "acb"},
	} {
		var d model.Deployment
		d.Condition, d.PlacedOn = c.condition, []model.PlacedCluster{{Cluster: "b"}, {Cluster: "c"}}
		holding, err := holdingUnits(&d, units, c.cluster, c.toWrite)
		got := ""
		for _, u := range holding {
			got += u.Cluster
		}
		if err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
