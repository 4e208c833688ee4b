package status

import (
	"testing"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

func none(string) *Outage { return nil }

func TestReachable(t *testing.T) {
	t.Parallel()
	all := []model.UnitStatus{rec("a", "u1", model.UnitRunning), rec("b", "u2", model.UnitRunning), rec("c", "u3", model.UnitRunning)}
	planned := planOf("a", "u1", "b", "u2", "c", "u3")
	health := func(status, reason string) model.ClusterHealth {
		return model.ClusterHealth{Status: status, Reason: reason, Message: "cannot connect", Since: &before}
	}
	const since = " since 2026-01-02T03:04:05Z"
	cases := map[string]struct {
		desired Desired
		units   []model.UnitStatus
		health  map[string]model.ClusterHealth // of others than healthy ones
		missing string
		want    string // "": reachable
		unknown string
	}{
		"all": {desired: Desired{Plan: planned}, units: all},
		"one is lost": {desired: Desired{Plan: planned}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "ProbeFailed")},
			want: "2 of 3 units confirmed; c offline" + since + " (cannot connect)"},
		"two, one that flaps and one that nobody may ask": {desired: Desired{Plan: planned}, units: all,
			health: map[string]model.ClusterHealth{"a": health(model.ClusterUnknown, "CallerRefused"), "c": health(model.ClusterUnhealthy, "Flapping")},
			want:   "1 of 3 units confirmed; a offline" + since + " (cannot connect), c offline" + since + " (cannot connect)"},
		"never probed": {desired: Desired{Plan: planned}, units: all, health: map[string]model.ClusterHealth{"b": {Status: model.ClusterUnknown, Reason: "NotProbed"}},
			want: "2 of 3 units confirmed; b offline"},
		"not registered": {desired: Desired{Plan: planned}, units: all, missing: "b", want: "2 of 3 units confirmed; b is not registered"},
		"unhealthy by their own word": {desired: Desired{Plan: planned}, units: all, health: map[string]model.ClusterHealth{
			"a": health(model.ClusterUnhealthy, "NoReadyNodes"), "b": health(model.ClusterUnhealthy, "ReportedUnhealthy"), "c": health(model.ClusterDegraded, "ProbeFailed")}},
		"nothing was ever heard from there": {desired: Desired{Plan: planned}, units: []model.UnitStatus{all[0], rec("c", "u3", model.UnitPending)},
			health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "ProbeFailed")}, unknown: "no unit accepted yet; c offline" + since + " (cannot connect)"},
		"an old unit does not count": {desired: Desired{Plan: planOf("a", "u1")}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")}},
		"all count when there is no plan": {desired: Desired{Unplanned: true}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")},
			want: "2 of 3 units confirmed; c offline" + since + " (cannot connect)"},
		"or when all are to go": {desired: Desired{Deleting: true}, units: append(all, rec("c", "u4", model.UnitDeleting)),
			health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")},
			want:   "2 of 4 units confirmed; c offline" + since + " (cannot connect)"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := Input{Desired: c.desired, Records: c.units, Site: healthySite, Known: func(cluster string) bool { return cluster != c.missing }}
			q.Outage = func(cluster string) *Outage {
				if h, special := c.health[cluster]; special && !plan.Reachable(h) {
					return OutageOf(h)
				}
				return nil
			}
			got := observer{Input: q, wanted: RecordsOf(c.desired.Plan.Units, c.units)}.reachable()
			if c.unknown != "" {
				if got.Status != model.ConditionUnknown || got.Message != c.unknown {
					t.Errorf("got %s, %q, want Unknown, %q", got.Status, got.Message, c.unknown)
				}
			} else if c.want == "" {
				if got.Status != model.ConditionTrue {
					t.Errorf("got %+v, want True", got)
				}
			} else if got.Status != model.ConditionFalse || got.Message != c.want {
				t.Errorf("got %s, %q, want False, %q", got.Status, got.Message, c.want)
			}
		})
	}
}

func healthySite(string) rollout.Site { return rollout.Site{} }
