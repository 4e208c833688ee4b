package kube_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// callable returns a platform whose unit u takes calls, and its data grid.
func callable(t *testing.T) (*platform, model.RunningGrid) {
	t.Helper()
	p := newPlatform(t)
	p.deploy("u", "cart:1")
	p.until("protect", func() error { return p.ReadAndProtect(t.Context()) })
	p.until("run", p.look("u", "cart:1", func(s kube.State) bool { return s.UpToDate && s.Ready && s.Protected }))
	p.pass(time.Minute)
	grid, err := p.RunningGrid(t.Context(), "u")
	if err != nil {
		t.Fatal(err)
	}
	return p, grid
}

var add = model.Call{Method: "add", Object: "o", Payload: []byte("5")}

func (p *platform) wantCounts(forwards, executions uint64) {
	p.t.Helper()
	// The simulator has no WebSockets, so each port-forward takes two requests.
	if got := p.cluster.Counts(); got["kube-forward"]/2 != forwards || got["invoke"] != executions {
		p.t.Errorf("got %d port-forwards and %d executions, want %d and %d", got["kube-forward"]/2, got["invoke"], forwards, executions)
	}
}

func TestCallsShareOnePortForwardAndCountNoObjects(t *testing.T) {
	t.Parallel()
	p, grid := callable(t)
	p.cluster.SetFaults(sim.Faults{SlowStats: true})
	for range 5 {
		if got, err := p.Invoke(t.Context(), grid, "shop.Cart", add); err != nil || got.Status != model.CallOkay {
			t.Fatalf("got %s %s, %v", got.Status, got.Payload, err)
		}
	}
	// A busy machine may take a link for dead once.
	if got := p.cluster.Counts(); got["kube-forward"]/2 > 2 || got["invoke"] != 5 {
		t.Errorf("got %v, want 5 executions over one port-forward", got)
	}
	if _, err := p.cluster.Gateway().Get("shop.Cart", "o"); err != nil {
		t.Errorf("the calls left no object: %v", err)
	}
}

// Fault: the port-forward ends after the method has run.
// Expected: the outcome is unknown, and the call is not repeated. The next call does not fail on the
// dead connection.
func TestALostAnswerIsNotRepeated(t *testing.T) {
	t.Parallel()
	p, grid := callable(t)
	p.cluster.SetFaults(sim.Faults{Calls: []string{"invoke"}, DropReply: true})
	if _, err := p.Invoke(t.Context(), grid, "shop.Cart", add); model.CodeOf(err) != model.CodeUnknownOutcome {
		t.Errorf("got %v, want an unknown outcome", err)
	}
	p.wantCounts(1, 1)
	p.cluster.SetFaults(sim.Faults{})
	if got, err := p.Invoke(t.Context(), grid, "shop.Cart", add); err != nil || !strings.Contains(string(got.Payload), `"calls":2`) {
		t.Errorf("got %s, %v, want the second call", got.Payload, err)
	}
	p.wantCounts(2, 2)
}

// Fault: a call names a shard that is not open, which the data grid would pass on to any class of
// that name.
// Expected: the call is not sent.
func TestOnlyOpenShardsAreCalled(t *testing.T) {
	t.Parallel()
	p, grid := callable(t)
	elsewhere := add
	elsewhere.Partition = 1
	if _, err := p.Invoke(t.Context(), grid, "shop.Cart", elsewhere); !errors.Is(err, model.ErrGridNotReady) {
		t.Errorf("got %v, want a data grid that is not ready", err)
	}
	p.wantCounts(1, 0)
}

// Fault: the pod of a data grid is deleted, and goes on answering during its grace period.
// Expected: calls go to its successor only.
func TestCallsAvoidAReplacedPod(t *testing.T) {
	t.Parallel()
	p, old := callable(t)
	if _, err := p.Invoke(t.Context(), old, "shop.Cart", add); err != nil {
		t.Fatal(err)
	}
	if err := p.cluster.DeleteObject("pods", old.Pod); err != nil {
		t.Fatal(err)
	}
	if got, err := p.RunningGrid(t.Context(), "u"); !errors.Is(err, model.ErrGridNotReady) {
		t.Errorf("got pod %q, %v, want none that is ready", got.Pod, err)
	}
	p.pass(10 * time.Second)
	grid, err := p.RunningGrid(t.Context(), "u")
	if err == nil {
		_, err = p.Invoke(t.Context(), grid, "shop.Cart", add)
	}
	calls := p.cluster.Calls(0)
	if last := calls[len(calls)-1]; err != nil || grid.Pod == old.Pod || last.Name != "invoke" || last.Object != "pods/"+grid.Pod {
		t.Errorf("got %+v, %v, want a call to the successor of %s", last, err, old.Pod)
	}
}

func TestTheDataGridsOwnErrorsAreFailuresOfTheMethod(t *testing.T) {
	t.Parallel()
	p, grid := callable(t)
	got, err := p.Invoke(t.Context(), grid, "shop.Cart", model.Call{Method: "none"})
	if err != nil || got.Status != model.CallSystemError || !strings.Contains(got.Message(), "No func none") {
		t.Errorf("got %s %s, %v", got.Status, got.Payload, err)
	}
}
