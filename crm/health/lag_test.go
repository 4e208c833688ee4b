package health

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// Fault: The leader gets no processor nine tenths of the time, so it reads each answer after twelve seconds.
// One cluster really hangs, and one refuses.
// Expected: Only those two become Unhealthy. The other never changes.
func TestOurLagIsNoMissedProbe(t *testing.T) {
	t.Parallel()
	lagging := func(_ *Config, deps *Deps) {
		began := time.Now()
		deps.Lag = func() time.Duration { return time.Since(began) / 10 * 9 }
	}
	inWorld(t, lagging, 3, func(w *world) {
		defer w.lead()()
		pass(10 * time.Second)
		before := w.events(nth(0))
		w.crm(nth(0)).become(func(ctx context.Context) (model.ClusterHealth, error) {
			if !wait.For(ctx, 12*time.Second) {
				return hangs(ctx)
			}
			return well(ctx)
		})
		w.crm(nth(1)).become(hangs)
		w.crm(nth(2)).become(refuses)
		pass(2 * time.Minute)
		for i, want := range []string{model.ClusterHealthy, model.ClusterUnhealthy, model.ClusterUnhealthy} {
			if got := w.recorded(nth(i)); !strings.HasPrefix(got, want) {
				t.Errorf("cluster %d: got %s, want %s", i, got, want)
			}
		}
		if got := w.events(nth(0)); got != before {
			t.Errorf("got events %s, want %s", got, before)
		}
	})
}

// Fault: The leader has a long queue for a minute, and a cluster then hangs.
// Expected: A healthy cluster is probed as rarely as a site, and failover is told. The failed one is found all the same.
func TestABusyLeaderProbesLess(t *testing.T) {
	t.Parallel()
	var busy atomic.Bool
	inWorld(t, func(cfg *Config, deps *Deps) { *cfg, deps.Busy = DefaultConfig(), busy.Load }, 2, func(w *world) {
		defer w.lead()()
		expect := func(isBusy bool, least, most int) {
			t.Helper()
			busy.Store(isBusy)
			pass(time.Minute)
			before := len(w.crm(nth(0)).probes())
			pass(time.Minute)
			if got := len(w.crm(nth(0)).probes()) - before; got < least || got > most || w.monitor.ProbesRarely() != isBusy {
				t.Errorf("busy %t: got %d probes in a minute, want %d to %d; rarely: %t", isBusy, got, least, most, w.monitor.ProbesRarely())
			}
		}
		expect(true, 3, 5)
		w.crm(nth(1)).become(hangs)
		if pass(35 * time.Second); !strings.HasPrefix(w.recorded(nth(1)), model.ClusterUnhealthy) {
			t.Errorf("got %s, want Unhealthy", w.recorded(nth(1)))
		}
		expect(false, 18, 23)
	})
}
