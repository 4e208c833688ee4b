package crm

import (
	"context"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// TestFiguresOverGRPC: a CRM without the service says so, and one with it tells of all units,
// page by page.
func TestFiguresOverGRPC(t *testing.T) {
	t.Parallel()
	listener := listen(t)
	s := sim.New(sim.Config{Name: "edge"})
	serving, stop := context.WithCancel(context.Background())
	var server sync.WaitGroup
	server.Go(func() {
		if err := s.Serve(serving, sim.Endpoints{GRPC: listener}); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(func() { stop(); server.Wait() })
	client := newTestGRPCClient(t, "http://"+listener.Addr().String(), nil)
	if _, err := client.UnitMetrics(t.Context(), Origin{}); ClassOf(err) != ClassNotSupported {
		t.Errorf("without the service: got %v, want class not_supported", err)
	}
	const units = recordPage + 3
	for n := range units {
		if err := s.InjectUnit(model.DeploymentUnit{ID: "cart-" + string(rune('a'+n/26%26)) + string(rune('a'+n%26)), PackageName: "shop", ClassKey: "Cart"}); err != nil {
			t.Fatal(err)
		}
	}
	want := model.RuntimeMetrics{CPUUsage: 0.5, MemoryUsage: 3e7, RequestCount: 12, ErrorCount: 1, AverageLatency: 2.5}
	vitals := s.Vitals()
	vitals.UnitMetrics = &want
	s.SetVitals(vitals)
	figures, err := client.UnitMetrics(t.Context(), Origin{})
	if err != nil || len(figures) != units || figures["cart-ab"] != want {
		t.Errorf("got %d units, cart-ab %+v, %v, want %d, %+v", len(figures), figures["cart-ab"], err, units, want)
	}
}

func TestFiguresOfInstances(t *testing.T) {
	t.Parallel()
	for name, metadata := range map[string]map[string]string{
		"none": nil, "others": {"zone": "a"}, "no number": {"cpu_usage": "a lot", "error_count": "1"}, "negative": {"request_count": "-1"},
		"infinite": {"memory_usage": "Inf"}, "not a number": {"cpu_usage": "NaN"}, "too many": {"request_count": "1e30"},
	} {
		if got, ok := instanceMetrics(metadata); ok {
			t.Errorf("%s: got %+v, want none", name, got)
		}
	}
	a, _ := instanceMetrics(map[string]string{"cpu_usage": "0.5", "request_count": "300", "average_latency": "10"})
	b, ok := instanceMetrics(map[string]string{"cpu_usage": "1", "request_count": "100", "error_count": "2", "average_latency": "50"})
	want := model.RuntimeMetrics{CPUUsage: 1.5, RequestCount: 400, ErrorCount: 2, AverageLatency: 20}
	if diff := cmp.Diff(want, combineMetrics(a, b)); diff != "" || !ok {
		t.Errorf("together (-want +got):\n%s", diff)
	}
}
