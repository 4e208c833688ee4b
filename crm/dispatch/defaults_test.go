package dispatch

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// besideOldNode is Deps.AllUpgraded while some node runs release 0.14.
func besideOldNode() error { return errors.New("n2 runs 0.14") }

func (w *world) leadBesideOldNode(term uint64) (stop func()) {
	leader := w.dispatcher(metrics.NewSet())
	leader.deps.AllUpgraded = besideOldNode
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

// unspecified is package shop with a class that has objects, and says nothing about storage.
func unspecified(image string) model.Package {
	p := twoRoutes(image)
	p.Classes[0].StateSpec.Persistent = nil
	return p
}

// plainCart is a deployment without settings for its data grid.
func plainCart(clusters ...string) model.Deployment {
	d := cart(clusters...)
	d.ODGM = nil
	return d
}

// withVolumeFault runs a test in which cart has just been put into a cluster with a fault.
func withVolumeFault(t *testing.T, p model.Package, fault sim.VolumeFault, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls)
		w.healthy("a", "b")
		w.sims["a"].SetFaults(sim.Faults{Volumes: fault})
		w.putPackage(p)
		w.lead(1)
		w.put(plainCart("a"))
		test(w)
	})
}

func TestDefaultVolumeKeepsObjects(t *testing.T) {
	withVolumeFault(t, unspecified("img:1"), "", func(w *world) {
		w.running()
		w.fill("a", volumeObjects)
		w.anotherGrid(func(u model.UnitStatus) { w.must(w.sims["a"].EvictGrid(u.ID)) })
		w.hasAllObjects()

		unit := w.unitIn("a")
		w.putPackage(persistent("img:1"))
		w.pass(5 * time.Second)
		if d := w.deployment(); d.Revision != 1 || w.unitIn("a").GridPod != unit.GridPod {
			w.t.Errorf("after spelling the default out: got revision %d and unit %+v, want no change", d.Revision, w.unitIn("a"))
		}

		w.putPackage(twoRoutes("img:1"))
		until(w.t, "persistent: false is held", func() bool { return progressOf(w.deployment().Conditions).Reason == model.ReasonObjectsAtStake })
		w.putPackage(unspecified("img:1"))
		w.phase(model.RolloutComplete)
		w.hasAllObjects()

		w.apply(storage.DeleteDeployment{Key: "cart"})
		w.gone()
		w.put(plainCart())
		w.hasAllObjects()
	})
}

func TestDefaultVolumeFallsBackToMemory(t *testing.T) {
	t.Parallel()
	for fault, cause := range map[sim.VolumeFault]string{
		platform.NoDefaultStorageClass: "there is no default storage class",
		platform.OldDataGrid:           "the data grid does not write to disk",
	} {
		t.Run(string(fault), func(t *testing.T) {
			withVolumeFault(t, unspecified("img:1"), fault, func(w *world) {
				w.running()
				d := w.deployment()
				contains(w.t, d.Persistent().Message, cause)
				if d.VolumeClaim != "" || !slices.Contains(w.events("cart"), model.ReasonNoVolume) {
					w.t.Errorf("got claim %q and events %v, want no claim and a warning", d.VolumeClaim, w.events("cart"))
				}
			})
		})
	}
}

func TestPersistentClassNeverFallsBack(t *testing.T) {
	withVolumeFault(t, persistent("img:1"), platform.NoDefaultStorageClass, func(w *world) {
		w.unitSays("to choose memory, set state_spec.persistent: false")
		w.pass(time.Minute)
		if u := w.unitIn("a"); u.Volume == nil || u.Phase == model.UnitRunning {
			w.t.Fatalf("got %+v, want a unit that waits for its volume", u)
		}
		w.putPackage(twoRoutes("img:1")) // no claim was ever bound, so nothing is at stake
		w.running()
	})
}

func TestDefaultVolumeWaitsForASlowClaim(t *testing.T) {
	withVolumeFault(t, unspecified("img:1"), platform.ClaimsNeverBind, func(w *world) {
		w.pass(2 * pastPatience)
		w.unitSays("gave no")
		w.sims["a"].SetFaults(sim.Faults{})
		w.running()
		if d := w.deployment(); d.Persistent().Status != model.ConditionTrue {
			w.t.Errorf("got %+v, want objects on a volume", d.Persistent())
		}
	})
}

// TestFoundSitesKeepTheirDefaults: the units at sites are found only after the first plan has chosen a volume.
func TestFoundSitesKeepTheirDefaults(t *testing.T) {
	withFleet(t, unspecified("img:1"), func(t *testing.T, w *world) {
		stop := w.leadBesideOldNode(1)
		w.runWithObjects(atEdge("edge", nil))
		stop()
		w.anew()
		w.putPackage(unspecified("img:1"))
		w.lead(2)
		w.put(atEdge("edge", nil))
		if d := w.settlesAt("RUNNING Complete 3 of 3 sites"); d.Defaults != (model.DeploymentDefaults{}) || d.VolumeClaim != "" {
			t.Errorf("got %+v and claim %q, want neither", d.Defaults, d.VolumeClaim)
		}
		w.haveOwnObjects("img:1", "a", "b", "c")
	})
}

// TestBrokenReleaseStopsAtOneSite: without a rollout section, a version that does not start reaches only one site.
func TestBrokenReleaseStopsAtOneSite(t *testing.T) {
	for strategy, want := range map[model.RolloutStrategy]int{"": 1, model.RolloutParallel: 3} {
		t.Run("strategy "+string(strategy), func(t *testing.T) {
			withSites(t, unspecified("img:1"), func(t *testing.T, w *world) {
				w.runWithObjects(atEdge("edge", &model.Rollout{Strategy: strategy}))
				for _, site := range w.sims {
					site.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:2", WaitingReason: "ImagePullBackOff"}}})
				}
				w.putPackage(unspecified("img:2"))
				w.pass(time.Hour)
				s, _ := w.situation("cart")
				changed := slices.DeleteFunc(slices.Clone(s.Units), func(u model.UnitStatus) bool { return u.Revision != 2 })
				if len(changed) != want || s.Deployment.VolumeClaim == "" {
					t.Errorf("got claim %q and the new version in %v, want a claim and %d sites", s.Deployment.VolumeClaim, brief(changed), want)
				}
			})
		})
	}
}

func TestDefaultCPULimit(t *testing.T) {
	t.Parallel()
	for fault, want := range map[sim.VolumeFault]string{"": "", platform.RejectCPULimits: model.ReasonCallsOverlap} {
		t.Run("fault "+string(fault), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := newModuleWorld(t, true)
				m.sims["a"].SetFaults(sim.Faults{Volumes: fault})
				m.use(unspecified("img:1"), "a.wasm")
				m.put(plainCart("a"))
				until(t, "the unit runs", func() bool {
					m.skipped.Add(int64(compileTime))
					return m.deployment().Condition == model.DeploymentRunning
				})
				if got := m.unitIn("a").Verdict(); got.Reason != want || (got.Level == model.VerdictWarning) != (want != "") {
					t.Errorf("got %+v, want the reason %q", got, want)
				}
			})
		})
	}
}
