package dispatch

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/sim"
	"github.com/oprc/oprc-pm/model"
)

// leadBesideOldNode leads while some node runs release 0.14.
func (w *world) leadBesideOldNode(term uint64) (stop func()) {
	leader := w.dispatcher(metrics.NewSet())
	leader.deps.KnowFields = func(since string) error {
		if since == "1.0" {
			return errors.New("n2 runs 0.14")
		}
		return nil
	}
	return w.start(leader, term)
}

// TestDefaultsAreRecordedOnce: neither an upgrade nor a control plane that finds the unit changes the defaults.
func TestDefaultsAreRecordedOnce(t *testing.T) {
	t.Parallel()
	for name, upgraded := range map[string]bool{"created beside an old node": false, "created after the upgrade": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, onPlatform(new(*sim.Platform), true))
				lead := w.leadBesideOldNode
				if upgraded {
					lead = w.lead
				}
				w.putPackage(twoRoutes("img:1"))
				stop := lead(1)
				w.put(cart("a"))
				w.running()
				w.fill("a", 5)
				defaults, unit := w.deployment().Defaults, w.unitIn("a")
				if defaults.Safe != upgraded {
					t.Fatalf("got %+v, want Safe to be %t", defaults, upgraded)
				}
				staysAfter := func(what string) {
					w.putPackage(twoRoutes("img:1"))
					stop()
					stop = w.lead(2)
					w.put(cart("a"))
					w.running()
					synctest.Wait()
					now := w.unitIn("a")
					if got := w.deployment().Defaults; got != defaults || now.GridPod != unit.GridPod || now.Phase != model.UnitRunning {
						t.Errorf("after %s: got %+v and pod %s, want %+v and %s", what, got, now.GridPod, defaults, unit.GridPod)
					}
				}
				staysAfter("an upgrade")
				stop()
				w.anew()
				staysAfter("an import")
			})
		})
	}
}
