package plan

import (
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// TestKeepLongIDs: earlier releases created ids that are too long for a data grid's name. Such
// units stay while they match the desired state. They hold no objects, but their successors can.
func TestKeepLongIDs(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("long", 11) + "-abcdefghij234567" // 61 letters
	unit := model.DeploymentUnit{ID: long, ClassKey: strings.Repeat("Long", 14), TargetCluster: "a"}
	const other = "x-zzzzzzzzzzzzzzzz"
	for name, test := range map[string]struct {
		id, crmID, runs string
		of              Capabilities
		// same: the unit goes on under its id; waits: its end would lose objects.
		same, waits bool
	}{
		"as_wanted":                {id: long, crmID: long, of: Capabilities{Platform: true, InPlace: true}, same: true},
		"refused":                  {id: long, of: Capabilities{Platform: true, InPlace: true}},
		"changed":                  {id: long, crmID: long, runs: other, of: Capabilities{Platform: true, InPlace: true}},
		"changed_without_access":   {id: long, crmID: long, runs: other, of: Capabilities{Platform: true}},
		"changed_elsewhere":        {id: long, crmID: long, runs: other, of: Capabilities{InPlace: true}, same: true},
		"short_and_changed":        {id: "short", crmID: "short", runs: other, of: Capabilities{Platform: true, InPlace: true}, same: true},
		"short_without_access":     {id: "short", crmID: "short", runs: other, of: Capabilities{Platform: true}, waits: true},
		"between_without_access":   {id: long[:58], crmID: long[:58], runs: other, of: Capabilities{Platform: true}, waits: true},
		"between_changed_in_place": {id: long[:58], crmID: long[:58], runs: other, of: Capabilities{Platform: true, InPlace: true}, same: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			record := model.UnitStatus{
				ID: test.id, StandsFor: test.runs, Cluster: "a", Phase: model.UnitRunning, Stateful: true, Grid: GridDigestOf(unit),
				UnitCall: model.UnitCall{CRMID: test.crmID},
			}
			got := MatchRecorded(Plan{Stateful: true, Units: []model.DeploymentUnit{unit}}, []model.UnitStatus{record}, func(string) Capabilities { return test.of })
			switch id := got.Units[0].ID; {
			case (id == test.id) != test.same:
				t.Errorf("unit %s goes on as %s, want the same id: %t", test.id, id, test.same)
			case !test.same && test.of.Platform && len(id) > maxGridUnitID:
				t.Errorf("the new unit %s has %d letters, want %d at most", id, len(id), maxGridUnitID)
			}
			if waits := len(got.UnitsAtStake) > 0; waits != test.waits {
				t.Errorf("got stakes %v, want some: %t", got.UnitsAtStake, test.waits)
			}
		})
	}
}

// TestWays: only next steps that work are suggested.
func TestWays(t *testing.T) {
	t.Parallel()
	unit := model.DeploymentUnit{ID: "new", ClassKey: "Cart", TargetCluster: "a"}
	const drop = "drop the change: apply the previous file again"
	carryWith := func(change string) string {
		return "carry the objects over:\n1. stop the writers\n2. oprc-pm objects export cart -f cart.jsonl\n3. " + change +
			"\n4. oprc-pm rollout status cart --wait\n5. oprc-pm objects import cart -f cart.jsonl"
	}
	carry := carryWith("oprc-pm rollout resume cart --lose-objects")
	const lose = "lose the objects: oprc-pm rollout resume cart --lose-objects"
	for name, test := range map[string]struct {
		of   Capabilities
		grid string
		want []string
	}{
		"access is missing": {Capabilities{Platform: true}, GridDigestOf(unit),
			[]string{"keep the objects: give access to the Kubernetes of its cluster, see oprc-pm clusters access a", drop, carry, lose}},
		"the data grid must be new": {Capabilities{Platform: true}, "other", []string{drop, carry, lose}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			record := model.UnitStatus{ID: "old", Cluster: "a", Phase: model.UnitRunning, Stateful: true, Grid: test.grid, UnitCall: model.UnitCall{CRMID: "old"}}
			kept := MatchRecorded(Plan{Deployment: "cart", Stateful: true, Units: []model.DeploymentUnit{unit}}, []model.UnitStatus{record}, func(string) Capabilities { return test.of })
			if got := kept.ObjectLossOptions("", model.BoundClaim{}); !slices.Equal(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
			kept.UnitsAtStake[0].Cluster = "left"
			if got := kept.ObjectLossOptions("", model.BoundClaim{}); !slices.Contains(got, drop+", with left in target_envs") {
				t.Errorf("another target: got %q, want the former one named", got)
			}
			kept.Avoided = []model.AvoidedCluster{{Cluster: "left"}}
			if got := kept.ObjectLossOptions("", model.BoundClaim{}); strings.Contains(strings.Join(got, "\n"), drop) {
				t.Errorf("moved away by a drain: got %q, want nothing of files", got)
			}
			if got := kept.ObjectLossOptions("by apply", model.BoundClaim{}); slices.Contains(got, drop) || !slices.Equal(got[len(got)-2:], []string{carryWith("by apply"), "lose the objects: by apply"}) {
				t.Errorf("not stored: got %q, want nothing to drop, and the loss by apply", got)
			}
		})
	}
}
