package dispatch

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A stolen site claims to run a unit of a new deployment.
// Expected: Only a deployment that names the site asks it.
func TestASiteSpeaksOnlyForItsDeployments(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]bool{"a": false, "b": true, "shops": true} {
		withNotes(t, func(t *testing.T, w *world, f *notedFleet) {
			f.add("a", "b")
			site := model.Cluster{Name: "b", Environments: []string{"shops"}}
			site.UseAgent("oaas")
			w.putCluster(site)
			w.healthy("b")
			f.leave("b")
			f.lead(1)
			w.put(cart(target))
			w.pass(100 * time.Millisecond)
			f.change(func() {
				if asked := f.calls["b"] > 0; asked != want || w.hasFound() != want {
					t.Errorf("target %s: the site was asked: %v, and believed: %v; want %v", target, asked, w.hasFound(), want)
				}
			})
		})
	}
}

// fetchingFleet has clusters whose modules arrive only when the test says so.
type fetchingFleet struct {
	*crm.Fleet
	arrived atomic.Bool
}

type fetchingClient struct {
	crm.Client
	crm.Kubernetes
	arrived *atomic.Bool
}

func (f *fetchingFleet) Client(name string) (crm.Client, bool) {
	client, known := f.Fleet.Client(name)
	return fetchingClient{client, crm.AccessOf(client).Kubernetes, &f.arrived}, known
}

func (c fetchingClient) CacheModules(_ context.Context, _ crm.Origin, unit model.DeploymentUnit) (model.DeploymentUnit, error) {
	if !c.arrived.Load() {
		return unit, &crm.CallError{Class: crm.ClassPending, Message: "the agent fetches", NotSent: true}
	}
	return unit, nil
}

// Fault: A class in memory gets a new module, which takes long to reach its site.
// Expected: The old data grid answers until the site has the module.
func TestADataGridStaysUntilItsSiteHasTheNextModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newModuleWorld(t, true)
		m.use(keeping("img:1"), "one")
		m.put(cart("a"))
		m.answersAtOnce("one")
		m.stop()
		fleet, d := &fetchingFleet{Fleet: m.fleet}, m.dispatcher(metrics.NewSet())
		d.deps.Fleet = fleet
		m.start(d, 2)
		m.use(keeping("img:1"), "two")
		m.atStake()
		m.allow()
		m.unitWith("a", model.UnitDeleting, "the agent fetches")
		m.pass(time.Second)
		if _, err := m.sims["a"].Gateway().Invoke(cartClass, "o1", "add"); err != nil {
			t.Errorf("during the download: %v", err)
		}
		fleet.arrived.Store(true)
		m.answersAtOnce("two")
	})
}
