package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

func crashing(service string) sim.Faults {
	return sim.Faults{Images: []sim.ImageFault{{Image: "ghcr.io/*/*/" + service + ":*", WaitingReason: "CrashLoopBackOff"}}}
}

func (w *world) countEvents(reason string) int {
	return len(slices.DeleteFunc(w.events("cart"), func(other string) bool { return other != reason }))
}

// Fault: The gateway is down, the router is, or the gateway has lost its route after a crash of the data grid.
// Expected: Within 90 s the deployment needs attention, with one Warning. Its phase stays, and the
// report ends by itself.
func TestAFailingGatewayIsReported(t *testing.T) {
	t.Parallel()
	mendImages := func(a *sim.Server) { a.SetFaults(sim.Faults{}) }
	for want, fault := range map[string]struct {
		begin func(*world, *sim.Server)
		end   func(*sim.Server)
	}{
		"no pod of the gateway is ready": {func(_ *world, a *sim.Server) { a.SetFaults(crashing("gateway")) }, mendImages},
		"no pod of the router is ready":  {func(_ *world, a *sim.Server) { a.SetFaults(crashing("router")) }, mendImages},
		"the gateway has no route": {func(w *world, a *sim.Server) {
			a.Gateway().LoseRoute(cartClass)
			w.crashGrid("a")
		}, func(a *sim.Server) { a.Gateway().Restart() }},
	} {
		t.Run(want, func(t *testing.T) {
			watched(t, "", func(t *testing.T, w *world, a *sim.Server) {
				fault.begin(w, a)
				w.pass(90 * time.Second)
				d := w.deployment()
				if s := d.Summary(); s.State != model.StateDegraded || !strings.HasPrefix(s.Why, "calls through the gateway fail in a: "+want) {
					t.Errorf("the deployment is %s: %s", s.State, s.Why)
				}
				if d.Condition != model.DeploymentRunning || d.RolloutStatus.Phase != model.RolloutComplete || w.unitIn("a").Phase != model.UnitRunning {
					t.Errorf("the deployment is %s, and its rollout %s", d.Condition, d.RolloutStatus.Phase)
				}
				w.stopLeader()
				w.lead(2)
				w.pass(time.Hour)
				if got := w.leader().phases(gatewayFailing); got != 1 {
					t.Errorf("an hour after a change of leader, the metric is %v", got)
				}
				fault.end(a)
				w.pass(30 * time.Second)
				if d := w.deployment(); d.Summary().State != model.StateRunning || w.leader().phases(gatewayFailing) != 0 {
					t.Errorf("afterwards: %s", d.Summary().Why)
				}
				if got := w.countEvents(model.ReasonGatewayFailing); got != 1 || w.countEvents("GatewayRecovered") != 1 {
					t.Errorf("there are %d warnings, and %d events about the recovery", got, w.countEvents("GatewayRecovered"))
				}
			})
		})
	}
}

// Fault: Functions change, data grids crash, and the gateway is away for half a minute.
// Expected: The gateway is not reported.
func TestChangesRaiseNoAlarmAboutTheGateway(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, a *sim.Server) {
		for i := range 10 {
			w.putPackage(twoRoutes(fmt.Sprintf("img:%d", i+2)))
			w.pass(time.Minute)
			w.crashGrid("a")
			w.pass(time.Minute)
		}
		a.SetFaults(crashing("gateway"))
		w.pass(30 * time.Second)
		a.SetFaults(sim.Faults{})
		if w.pass(time.Hour); w.countEvents(model.ReasonGatewayFailing) != 0 {
			t.Error("the gateway was reported")
		}
	})
}

// Fault: The gateway loses its route although no pod changes, and a release follows.
// Expected: The routine inspection finds it, and the release completes all the same.
func TestALostRouteIsFoundAtRestAndHoldsNothing(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, a *sim.Server) {
		a.Gateway().LoseRoute(cartClass)
		if w.pass(8 * time.Hour); !w.unitIn("a").IsCutOff() {
			t.Error("the lost route is not recorded after eight hours")
		}
		w.putPackage(twoRoutes("img:2"))
		w.pass(time.Minute)
		if s := w.deployment().RolloutStatus; s.Revision != 2 || s.Phase != model.RolloutComplete {
			t.Errorf("revision %d is %s", s.Revision, s.Phase)
		}
	})
}

// Fault: The gateway is down in a cluster that allows no port-forward, and returns.
// Expected: The report ends, although no probe can confirm the route.
func TestAReportEndsWithoutPortForwards(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, a *sim.Server) {
		a.SetFaults(crashing("gateway"))
		if w.pass(2 * time.Minute); !w.unitIn("a").IsCutOff() {
			t.Fatal("the gateway is not reported")
		}
		a.SetFaults(sim.Faults{Calls: []string{"kube-forward"}, ErrorRate: 1})
		if w.pass(2 * time.Minute); w.unitIn("a").IsCutOff() {
			t.Errorf("the unit still says: %s", w.unitIn("a").GatewayFailure)
		}
	})
}

// A restart of functions changes neither the phase of a unit nor its data grid, but it may mend a pull policy.
func TestARestartOfFunctionsIsInspected(t *testing.T) {
	watched(t, "", func(t *testing.T, w *world, _ *sim.Server) {
		calls := w.callsDuring("a", func() {
			client, _ := w.fleet.Client("a")
			_, err := crm.AccessOf(client).Pods.RestartFunctions(t.Context(), w.unitIn("a").ID)
			w.must(err)
			w.pass(time.Minute)
		})
		if calls["kube-forward"] == 0 {
			t.Errorf("got the calls %v, want a probe of the gateway", calls)
		}
	})
}
