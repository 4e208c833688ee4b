package plan

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oprc/oprc-pm/model"
)

func TestAdopt(t *testing.T) {
	t.Parallel()
	const ours, theirs = "cart-abcdefghij234567", "cart-1a2b3c4d"
	p := Plan{Stateful: true, Units: []model.DeploymentUnit{{ID: ours, ClassKey: "Cart", TargetCluster: "a", Generation: 3}}}
	record := func(cluster, id, crmID string, adoption model.Adoption, standsFor string) model.UnitStatus {
		return model.UnitStatus{ID: id, Cluster: cluster, Phase: model.UnitRunning, Adoption: adoption, StandsFor: standsFor, Generation: 3, UnitCall: model.UnitCall{CRMID: crmID}}
	}
	p.VacantUnits = []model.DeploymentUnit{{ID: "cart-vacantvacant2222", TargetCluster: "c", Generation: 3}}
	pending := model.UnitStatus{ID: ours, Cluster: "a", Phase: model.UnitPending, Generation: 3}
	platform := func(cluster string) Capabilities { return Capabilities{Platform: cluster != "c"} }
	for name, test := range map[string]struct {
		have, want []model.UnitStatus
		// kept is the id of the plan's unit afterwards.
		kept string
	}{
		"stands_for_the_plans_unit": {
			have: []model.UnitStatus{record("a", theirs, theirs, model.AdoptionOpen, "")},
			want: []model.UnitStatus{record("a", theirs, theirs, "", ours)}, kept: theirs,
		},
		"beside_one_that_nobody_has": {
			have: []model.UnitStatus{record("a", theirs, theirs, model.AdoptionOpen, ""), pending},
			want: []model.UnitStatus{record("a", theirs, theirs, "", ours), pending}, kept: theirs,
		},
		"beside_one_that_nobody_has_before_it": {
			have: []model.UnitStatus{pending, record("a", "x-1a2b3c4d", "x-1a2b3c4d", model.AdoptionOpen, "")},
			want: []model.UnitStatus{pending, record("a", "x-1a2b3c4d", "x-1a2b3c4d", "", ours)}, kept: "x-1a2b3c4d",
		},
		"not_wanted": {
			have: []model.UnitStatus{record("b", theirs, theirs, model.AdoptionOpen, "")},
			want: []model.UnitStatus{record("b", theirs, theirs, model.AdoptionOpen, "")}, kept: ours,
		},
		"in_a_cluster_that_is_not_registered": {
			have: []model.UnitStatus{record("c", theirs, theirs, model.AdoptionOpen, "")},
			want: []model.UnitStatus{record("c", theirs, theirs, "", "cart-vacantvacant2222")}, kept: ours,
		},
		"held": {
			have: []model.UnitStatus{record("a", theirs, theirs, model.AdoptionHeld, ours)},
			want: []model.UnitStatus{record("a", theirs, theirs, model.AdoptionHeld, ours)}, kept: ours,
		},
		"lost":      {have: []model.UnitStatus{record("a", theirs, "", "", ours)}, want: []model.UnitStatus{}, kept: ours},
		"lost_held": {have: []model.UnitStatus{record("a", theirs, "", model.AdoptionHeld, "")}, want: []model.UnitStatus{}, kept: ours},
		"ours": {
			have: []model.UnitStatus{record("a", "cart-zzzzzzzzzzzzzzzz", "", "", ours)},
			want: []model.UnitStatus{record("a", "cart-zzzzzzzzzzzzzzzz", "", "", ours)}, kept: "cart-zzzzzzzzzzzzzzzz",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := AdoptLegacyUnits(p, test.have)
			if diff := cmp.Diff(test.want, got, cmpopts.IgnoreFields(model.UnitStatus{}, "Grid", "Stateful")); diff != "" {
				t.Errorf("records (-want +got):\n%s", diff)
			}
			kept := MatchRecorded(p, got, platform)
			if kept.Units[0].ID != test.kept || len(kept.UnitsAtStake) > 0 {
				t.Errorf("the plan's unit is %s with stakes %v, want %s without", kept.Units[0].ID, kept.UnitsAtStake, test.kept)
			}
		})
	}
}
