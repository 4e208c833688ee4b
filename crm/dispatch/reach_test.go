package dispatch

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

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
			c := condition(t, d, model.ConditionReachable)
			if c.Status != status || c.Message != message {
				t.Errorf("%s: got %s, %q, want %s, %q", when, c.Status, c.Message, status, message)
			}
			if ready := condition(t, d, model.ConditionReady); ready.Status != model.ConditionTrue || d.Condition != model.DeploymentRunning {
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
		lost := "1 of 2 units confirmed; b offline since " + begun
		expect("when b is lost", model.ConditionFalse, lost)
		written := w.written()
		w.pass(24 * time.Hour)
		if got := w.written(); got != written {
			t.Errorf("applied index: got %d, want still %d", got, written)
		}
		w.leader().QueueReconcile("cart")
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
		wavers := "1 of 2 units confirmed; b offline at times since " + begun + ", confirmed once it has answered for 1m"
		expect("while b comes and goes", model.ConditionFalse, wavers)
		if got := w.written() - written; got != 200 {
			t.Errorf("got %d commands while b came and went, want the 200 of its health", got)
		}
		w.gate.set("b", false)
		commands := w.written()
		w.healthy("b")
		w.pass(w.cfg.StablePeriod - time.Second)
		expect("before b has been back for long", model.ConditionFalse, wavers)
		w.pass(2 * time.Second)
		expect("when it has", model.ConditionTrue, all)
		w.pass(time.Hour)
		if got := w.written() - commands; got != 2 {
			t.Errorf("got %d commands, want two: b's health, and that it can be asked", got)
		}
	})
}
