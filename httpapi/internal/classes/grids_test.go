package classes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestCallsGoToTheUnitThatServes(t *testing.T) {
	t.Parallel()
	old := model.UnitStatus{ID: "old", Cluster: "a", Generation: 1, Phase: model.UnitRunning, Served: true}
	next := model.UnitStatus{ID: "new", Cluster: "a", Generation: 2, Phase: model.UnitDeploying}
	in := func(u model.UnitStatus, phase model.UnitPhase) model.UnitStatus { u.Phase = phase; return u }
	// The new unit has taken over the volume and does not run. The record of the old one lags.
	first := model.UnitStatus{ID: "old", Cluster: "a", Revision: 1, Phase: model.UnitRunning, Served: true, Volume: &model.UnitVolume{}}
	heir := model.UnitStatus{ID: "new", Cluster: "a", Revision: 2, Phase: model.UnitDown, Served: true, Volume: first.Volume}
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
		got, err := servingUnit("d", c.units, c.cluster)
		if err == nil && got.ID != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v in %q: got %q, %v, want %s", c.units, c.cluster, got.ID, err, c.want)
		}
	}
}

func TestOneProjectCannotTakeAllSlots(t *testing.T) {
	t.Parallel()
	s := gridSlots{gridLimits: callLimits}
	var leaves []func()
	fill := func(project string) (taken int) {
		for i := range s.perNode {
			if leave, err := s.take(project, fmt.Sprint(project, i)); err == nil {
				leaves, taken = append(leaves, leave), taken+1
			}
		}
		return taken
	}
	if a, b, c := fill("a"), fill("b"), fill("c"); a != s.perProject || b == 0 || a+b+c != s.perNode {
		t.Errorf("three projects got %d, %d and %d slots", a, b, c)
	}
	for _, leave := range leaves {
		leave()
	}
	if s.all+len(s.byDeployment)+len(s.byProject) != 0 {
		t.Errorf("left over: %d, %v, %v", s.all, s.byDeployment, s.byProject)
	}
}
