package dispatch

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

func none(string) *outage { return nil }

func TestReachable(t *testing.T) {
	t.Parallel()
	all := []model.UnitStatus{rec("a", "u1", model.UnitRunning), rec("b", "u2", model.UnitRunning), rec("c", "u3", model.UnitRunning)}
	planned := planOf("a", "u1", "b", "u2", "c", "u3")
	health := func(status, reason string) model.ClusterHealth {
		return model.ClusterHealth{Status: status, Reason: reason, Message: "cannot connect", Since: &before}
	}
	const since = " since 2026-01-02T03:04:05Z"
	cases := map[string]struct {
		desired desiredState
		units   []model.UnitStatus
		health  map[string]model.ClusterHealth // of others than healthy ones
		missing string
		want    string // "": reachable
		unknown string
	}{
		"all": {desired: desiredState{plan: planned}, units: all},
		"one is lost": {desired: desiredState{plan: planned}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "ProbeFailed")},
			want: "2 of 3 units confirmed; c unreachable" + since + " (cannot connect)"},
		"two, one that flaps and one that nobody may ask": {desired: desiredState{plan: planned}, units: all,
			health: map[string]model.ClusterHealth{"a": health(model.ClusterUnknown, "CallerRefused"), "c": health(model.ClusterUnhealthy, "Flapping")},
			want:   "1 of 3 units confirmed; a unreachable" + since + " (cannot connect), c unreachable" + since + " (cannot connect)"},
		"never probed": {desired: desiredState{plan: planned}, units: all, health: map[string]model.ClusterHealth{"b": {Status: model.ClusterUnknown, Reason: "NotProbed"}},
			want: "2 of 3 units confirmed; b unreachable"},
		"not registered": {desired: desiredState{plan: planned}, units: all, missing: "b", want: "2 of 3 units confirmed; b is not registered"},
		"unhealthy by their own word": {desired: desiredState{plan: planned}, units: all, health: map[string]model.ClusterHealth{
			"a": health(model.ClusterUnhealthy, "NoReadyNodes"), "b": health(model.ClusterUnhealthy, "ReportedUnhealthy"), "c": health(model.ClusterDegraded, "ProbeFailed")}},
		"nothing was ever heard from there": {desired: desiredState{plan: planned}, units: []model.UnitStatus{all[0], rec("c", "u3", model.UnitPending)},
			health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "ProbeFailed")}, unknown: "no unit accepted yet; c unreachable" + since + " (cannot connect)"},
		"an old unit does not count": {desired: desiredState{plan: planOf("a", "u1")}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")}},
		"all count when there is no plan": {desired: desiredState{unplanned: true}, units: all, health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")},
			want: "2 of 3 units confirmed; c unreachable" + since + " (cannot connect)"},
		"or when all are to go": {desired: desiredState{deleting: true}, units: append(all, rec("c", "u4", model.UnitDeleting)),
			health: map[string]model.ClusterHealth{"c": health(model.ClusterUnhealthy, "")},
			want:   "2 of 4 units confirmed; c unreachable" + since + " (cannot connect)"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := input{desired: c.desired, known: func(cluster string) bool { return cluster != c.missing }}
			q.outage = func(cluster string) *outage {
				if h, special := c.health[cluster]; special && !plan.Reachable(h) {
					return outageOf(h)
				}
				return nil
			}
			got := observer{input: q, view: view{records: c.units}, wanted: recordsOf(c.desired.plan.Units, c.units)}.reachable()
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

// TestLostClusterIsTold: a deployment says at once that it does not know how its
// units are, and that it does again; time alone changes nothing.
//
// Fault: A cluster with units is unreachable.
// Expected: Its deployments say so, and since when; one write, then none.
func TestLostClusterIsTold(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.lead(1)
		w.put(cart("a", "b"))
		w.pass(time.Minute)
		expect := func(when string, status model.ConditionStatus, message string) {
			t.Helper()
			d := w.deployment()
			c := condition(t, d, ConditionReachable)
			if c.Status != status || c.Message != message {
				t.Errorf("%s: got %s, %q, want %s, %q", when, c.Status, c.Message, status, message)
			}
			if ready := condition(t, d, ConditionReady); ready.Status != model.ConditionTrue || d.Condition != model.DeploymentRunning {
				t.Errorf("%s: got Ready %s and %s, want it as it last was", when, ready.Status, d.Condition)
			}
		}
		const all = "all clusters that run units are reachable"
		expect("at first", model.ConditionTrue, all)
		now := func() string { return time.Now().UTC().Format(time.RFC3339) }
		begun := now()
		w.gate.set("b", true)
		w.unhealthy("b")
		w.pass(time.Second)
		lost := "1 of 2 units confirmed; b unreachable since " + begun
		expect("when b is lost", model.ConditionFalse, lost)
		written := w.written()
		w.pass(24 * time.Hour)
		if got := w.written(); got != written {
			t.Errorf("applied index: got %d, want still %d", got, written)
		}
		w.leader().Wake("cart")
		expect("a day later", model.ConditionFalse, lost)
		back := now()
		w.healthy("b")
		w.pass(50 * time.Second)
		expect("when b answers again", model.ConditionFalse, "1 of 2 units confirmed; b answers again since "+back+", confirmed after 1m")
		w.unhealthy("b")
		w.pass(50 * time.Second)
		written = w.written()
		// It comes and goes, which is told once.
		for range 100 {
			w.healthy("b")
			w.pass(50 * time.Second)
			w.unhealthy("b")
			w.pass(50 * time.Second)
		}
		wavers := "1 of 2 units confirmed; b unreachable at times since " + begun + ", confirmed once it has answered for 1m"
		expect("while b comes and goes", model.ConditionFalse, wavers)
		if got := w.written() - written; got != 200 {
			t.Errorf("got %d commands while b came and went, want the 200 of its health", got)
		}
		w.gate.set("b", false)
		commands := w.written()
		w.healthy("b")
		w.pass(w.cfg.CalmPeriod - time.Second)
		expect("before b has been back for long", model.ConditionFalse, wavers)
		w.pass(2 * time.Second)
		expect("when it has", model.ConditionTrue, all)
		w.pass(time.Hour)
		if got := w.written() - commands; got != 2 {
			t.Errorf("got %d commands, want two: b's health, and that it can be asked", got)
		}
	})
}
