package dispatch

import (
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// late is an inventory that does not know yet where the newest units are.
type late struct{ Inventory }

func (late) DeploymentsOn(string) []string { return nil }

// TestClusterReturnsBeforeItsUnitIsKnown: a cluster may be called again right after a unit was
// recorded there.
func TestClusterReturnsBeforeItsUnitIsKnown(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, w *world) {
		w.gate.set("a", true)
		d := w.dispatcher(metrics.NewSet())
		d.deps.Inventory = late{d.deps.Inventory}
		w.start(d, 1)
		w.put(cart("a"))
		w.pass(time.Second)
		w.gate.set("a", false)
		d.WakeCluster("a")
		w.pass(10 * time.Second)
		w.oneOfEach("a")
	})
}

func TestNewsOfClusters(t *testing.T) {
	t.Parallel()
	view := func(version uint64, status, circuit string) *inventory.ClusterView {
		v := &inventory.ClusterView{Health: model.ClusterHealth{Status: status, Circuit: circuit}}
		v.Spec.ResourceVersion = version
		return v
	}
	healthy, dead := view(1, model.ClusterHealthy, model.CircuitClosed), view(1, model.ClusterUnhealthy, model.CircuitOpen)
	platform := func(isAccessUnknown bool) *inventory.ClusterView {
		v := view(1, model.ClusterHealthy, model.CircuitClosed)
		v.Spec.Protocol = model.ProtocolGRPC
		v.Health.LastSeen, v.Health.AccessUnknown = time.Unix(1, 0), isAccessUnknown
		return v
	}
	cases := map[string]struct {
		before, after *inventory.ClusterView
		want          clusterUpdate
	}{
		"came":      {nil, healthy, clusterUpdate{came: true, returned: true}},
		"went":      {healthy, nil, clusterUpdate{went: true}},
		"lost":      {healthy, dead, clusterUpdate{}},
		"recovered": {dead, healthy, clusterUpdate{returned: true}},
		"probed": {&inventory.ClusterView{Health: model.ClusterHealth{Status: model.ClusterUnknown, Reason: inventory.ReasonNotProbed}},
			view(0, model.ClusterDegraded, model.CircuitClosed), clusterUpdate{probed: true}},
		"closed":    {view(1, model.ClusterDegraded, model.CircuitOpen), view(1, model.ClusterDegraded, model.CircuitClosed), clusterUpdate{returned: true}},
		"half open": {view(1, model.ClusterUnhealthy, model.CircuitOpen), view(1, model.ClusterUnhealthy, model.CircuitHalfOpen), clusterUpdate{}},
		"changed":   {healthy, view(2, model.ClusterHealthy, model.CircuitClosed), clusterUpdate{document: true}},
		"no access": {platform(true), platform(false), clusterUpdate{probed: true}},
		"its load":  {healthy, healthy, clusterUpdate{}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := classifyClusterChange(inventory.Change{Cluster: "a", Before: c.before, After: c.after}); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// Fault: A site's unit is refused. The site is joined again so quickly that no probe sees it offline.
// Expected: The site counts as returned, so the unit is tried again at once.
func TestANewTunnelIsAReturn(t *testing.T) {
	t.Parallel()
	connectedAt := func(second int64) *inventory.ClusterView {
		agent := &model.AgentStatus{Connected: true, Since: time.Unix(second, 0)}
		return &inventory.ClusterView{Health: model.ClusterHealth{Status: model.ClusterHealthy, Agent: agent}}
	}
	for second, want := range map[int64]bool{1: false, 2: true} {
		if got := classifyClusterChange(inventory.Change{Before: connectedAt(1), After: connectedAt(second)}).returned; got != want {
			t.Errorf("connected at %d: returned is %v, want %v", second, got, want)
		}
	}
}
