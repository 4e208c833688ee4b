package grids

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// After a power cut, the data grid may run before its guard. A backup that is due then must not list through it.
func TestAGuardThatIsDownOpensNoOtherWay(t *testing.T) {
	t.Parallel()
	g := &Grid{RunningGrid: model.RunningGrid{GuardIsDown: true}}
	if err := new(Map).chooseWay(t.Context(), g); model.CodeOf(err) != model.CodeClusterUnavailable {
		t.Errorf("a data grid that serves: got %v, want cluster_unavailable", err)
	}
	if err := (&Map{isIsolated: true}).chooseWay(t.Context(), g); err != nil {
		t.Errorf("an isolated data grid has no callers, but got %v", err)
	}
}
