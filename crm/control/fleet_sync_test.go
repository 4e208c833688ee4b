package control

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// TestFleetIsNeverSetBack: a leader run and the follower sync the fleet concurrently, and neither
// applies an older view than the other already has.
func TestFleetIsNeverSetBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		set := metrics.NewSet()
		fleet, err := crm.NewFleet(w.crmCfg, set, w.logger)
		if err != nil {
			t.Fatal(err)
		}
		defer fleet.Close()
		inv := inventory.New(w.store, w.logger, set)
		c, err := New(w.cfg, Deps{Store: w.store, Fleet: fleet, Inventory: inv, Logger: w.logger, Metrics: set})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _ = inv.Run(ctx) })
		for range 2 {
			wg.Go(func() {
				for ctx.Err() == nil {
					c.syncFleet()
				}
			})
		}
		for n := range 300 {
			name := fmt.Sprintf("n%d", n)
			w.put(model.Cluster{Name: name, BaseURL: "http://127.0.0.1:1", ManagedBy: model.ManagedByAPI})
			if err := c.catchUp(ctx); err != nil {
				t.Fatal(err)
			}
			c.syncFleet()
			if _, known := fleet.Client(name); !known {
				t.Fatalf("cluster %s was known and has no client any more", name)
			}
		}
	})
}

// countedFleet counts the calls of Sync.
type countedFleet struct {
	*crm.Fleet
	syncs atomic.Int32
}

func (f *countedFleet) Sync(clusters []model.Cluster) error {
	f.syncs.Add(1)
	return f.Fleet.Sync(clusters)
}

// Fault: A command labels or freezes each of a thousand clusters, and each write made every node read all of them.
// Expected: Only a change of the connection syncs the fleet.
func TestOnlyAnotherConnectionSyncsTheFleet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, set := newWorld(t, 0), metrics.NewSet()
		clients, err := crm.NewFleet(w.crmCfg, set, w.logger)
		if err != nil {
			t.Fatal(err)
		}
		defer clients.Close()
		fleet, inv := &countedFleet{Fleet: clients}, inventory.New(w.store, w.logger, set)
		c, err := New(w.cfg, Deps{Store: w.store, Fleet: fleet, Inventory: inv, Logger: w.logger, Metrics: set})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _ = inv.Run(ctx) })
		wg.Go(func() { c.RunFleetSync(ctx) })
		cluster := model.Cluster{Name: "a", BaseURL: "http://127.0.0.1:1", ManagedBy: model.ManagedByAPI}
		for _, step := range []struct {
			name   string
			change func()
			want   int32
		}{
			{"a new cluster", func() {}, 1},
			{"a label", func() { cluster.Labels = map[string]string{"tier": "edge"} }, 0},
			{"a freeze", func() { cluster.Window = model.WindowNever }, 0},
			{"another address", func() { cluster.BaseURL = "http://127.0.0.1:2" }, 1},
		} {
			synctest.Wait()
			fleet.syncs.Store(0)
			step.change()
			w.put(cluster)
			synctest.Wait()
			if got := fleet.syncs.Load(); got != step.want {
				t.Errorf("%s: got %d syncs, want %d", step.name, got, step.want)
			}
		}
	})
}
