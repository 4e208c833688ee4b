package unitphase

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func TestOf(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		phase model.UnitPhase
		gone  bool
	}{
		"Running": {phase: model.UnitRunning}, "RUNNING": {phase: model.UnitRunning}, "scaling": {phase: model.UnitRunning},
		"Pending": {phase: model.UnitDeploying}, "Provisioning": {phase: model.UnitDeploying}, "DEPLOYING": {phase: model.UnitDeploying},
		"Down": {phase: model.UnitDown}, "failed": {phase: model.UnitDown},
		"Deleted": {gone: true}, "TERMINATED": {gone: true},
		"Unknown": {}, "": {}, "running well": {},
	}
	for condition, want := range cases {
		if got := FromCondition(condition); got != want.phase {
			t.Errorf("Of(%q): got %q, want %q", condition, got, want.phase)
		}
		if got := Gone(condition); got != want.gone {
			t.Errorf("Gone(%q): got %v, want %v", condition, got, want.gone)
		}
	}
}
