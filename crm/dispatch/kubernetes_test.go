package dispatch

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: A kubelet evicts the data grid, and Kubernetes keeps the failed pod.
// Expected: The class is changed in place, replaced and deleted as if that pod were gone.
func TestEvictedPodBlocksNothing(t *testing.T) {
	t.Parallel()
	for _, durable := range []bool{false, true} {
		t.Run(fmt.Sprintf("persistent=%t", durable), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, onPlatform(new(*sim.Platform), true))
				putPackage := func(image string, bindings ...string) {
					p := persistent(image, bindings...)
					p.Classes[0].StateSpec.Persistent = new(durable)
					w.putPackage(p)
				}
				evict := func(u model.UnitStatus) { w.must(w.sims["a"].EvictGrid(u.ID)) }
				putPackage("img:1")
				w.lead(1)
				w.put(cart("a"))
				w.running()
				w.anotherGrid(evict)
				putPackage("img:2")
				w.answers("a", "img:2")
				w.running()
				w.anotherGrid(func(model.UnitStatus) {
					putPackage("img:3", "more")
					if !durable {
						w.atStake()
						w.allow()
					}
				})
				w.answers("a", "img:3")
				w.anotherGrid(evict)
				w.apply(storage.DeleteDeployment{Key: "cart"})
				w.gone()
			})
		})
	}
}

func withVolume(v model.VolumeSpec) model.Deployment {
	return withGrid(model.ODGMDataSpec{Volume: &v}, "a")
}

// failsAndServes waits until the newest rollout has failed for a reason while cart is DEPLOYING.
func (w *world) failsAndServes(reason string) {
	w.t.Helper()
	until(w.t, "it is DEPLOYING, and its rollout has failed: "+reason, func() bool {
		d := w.deployment()
		r := d.RolloutStatus
		return d.Condition == model.DeploymentDeploying && r.Generation == d.Generation && r.Phase == model.RolloutFailed && strings.Contains(r.Message, reason)
	})
}

// Fault: The file asks for a size or a storage class that Kubernetes cannot give to the claim.
// Expected: The rollout fails with the reason. The class is not DOWN, and takes other changes.
func TestRefusedVolumeChangeBlocksNothing(t *testing.T) {
	t.Parallel()
	for reason, request := range map[string]model.VolumeSpec{
		"must support resize":           {Size: new(model.Quantity("20Gi"))},
		"Kubernetes cannot change that": {StorageClass: new("other")},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, _ := onVolume(t, cart("a"))
				w.sims["a"].SetFaults(sim.Faults{Volumes: "no-growth"})
				w.put(withVolume(request))
				w.failsAndServes(reason)
				w.putPackage(persistent("img:2"))
				w.answers("a", "img:2")
				w.failsAndServes(reason)
				w.putPackage(persistent("img:3", "more"))
				w.answers("a", "img:3")
				w.failsAndServes(reason)
				w.put(cart("a"))
				w.hasAllObjects()
				until(t, "one unit is left", func() bool { return len(w.unitsIn("a")) == 1 })
			})
		})
	}
}

// Fault: A data grid stops for good while a change of its unit is refused.
// Expected: The deployment is DOWN until the data grid is back.
func TestRefusedChangeHidesNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"), withConfig(func(c *Config) { c.RefusedRetryInterval = time.Hour }))
		w.put(withVolume(model.VolumeSpec{StorageClass: new("other")}))
		w.failsAndServes("cannot change that")
		w.sims["a"].SetFaults(sim.Faults{Volumes: "lost-machine"})
		until(t, "it is DOWN", func() bool { return w.deployment().Condition == model.DeploymentDown })
		w.sims["a"].SetFaults(sim.Faults{})
		w.failsAndServes("cannot change that")
	})
}

// Fault: One change has another image, or another binding, and a refused storage class.
// Expected: on_failure: rollback takes back the part that the cluster accepted.
func TestRefusedVolumeChangeIsRolledBack(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]model.Package{"in place": persistent("img:2"), "replaced": persistent("img:2", "more")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				good, bad := cart("a"), withVolume(model.VolumeSpec{StorageClass: new("other")})
				good.Rollout = &model.Rollout{OnFailure: model.OnFailureRollback}
				bad.Rollout = good.Rollout
				w, stop := onVolume(t, good)
				stop()
				w.putPackage(next)
				w.put(bad)
				w.lead(2)
				until(t, "it is rolled back", func() bool { return slices.Contains(w.events("cart"), "RolledBack") })
				w.hasAllObjects()
				w.answers("a", "img:1")
			})
		})
	}
}

// restoreClaim creates cart's claim of 5Gi from a snapshot, as a user does.
func (w *world) restoreClaim(cluster string) (object string) {
	w.t.Helper()
	d := cart()
	w.kubectl(http.MethodPost, cluster, "persistentvolumeclaims", "", fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"accessModes":["ReadWriteOncePod"],
		"dataSource":{"kind":"VolumeSnapshot","name":"s"},"resources":{"requests":{"storage":"5Gi"}}}}`, plan.ClaimNameOf(&d)))
	return "persistentvolumeclaims/" + plan.ClaimNameOf(&d)
}

// Fault: A claim from a snapshot is smaller than the file says, and unbound until its first pod.
// Expected: The deployment goes to its cluster, and the claim stays, gets its mark and grows.
func TestRestoredClaimIsFoundAndGrows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, cluster := range []string{"a", "b"} {
			w := newWorld(t, onPlatform(new(*sim.Platform), true))
			w.healthy("a", "b")
			object := w.restoreClaim(cluster)
			w.putPackage(persistent("img:1"))
			w.lead(1)
			w.put(withGrid(model.ODGMDataSpec{Volume: &model.VolumeSpec{Size: new(model.Quantity("20Gi"))}}))
			w.running()
			var got []sim.Effect
			for _, c := range w.sims[cluster].Calls(0) {
				if c.Object == object && (c.Effect == sim.EffectChanged || c.Effect == sim.EffectDeleted) {
					got = append(got, c.Effect)
				}
			}
			if want := []sim.Effect{sim.EffectChanged, sim.EffectChanged}; !slices.Equal(got, want) {
				t.Errorf("cluster %s: the claim was %v, want %v", cluster, got, want)
			}
		}
	})
}

// Fault: The restore of a snapshot takes longer than a new volume may.
// Expected: The class waits for its objects, and does not start empty in memory.
func TestSlowRestoreIsWaitedFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls)
		w.sims["a"].SetFaults(sim.Faults{Volumes: "never-binds"})
		w.restoreClaim("a")
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.pass(pastPatience)
		until(t, "the wait is told", func() bool {
			client, _ := w.fleet.Client("a")
			unit := w.unitIn("a")
			if unit.Volume == nil {
				return false
			}
			v, err := crm.AccessOf(client).Kubernetes.SyncUnit(t.Context(), crm.Origin{}, unitphase.Question{ID: unit.ID, Record: unit})
			return err == nil && strings.Contains(v.Message, "waits for the volume that it names")
		})
		w.sims["a"].SetFaults(sim.Faults{})
		w.fill("a", volumeObjects)
		w.hasAllObjects()
	})
}

// Fault: OpenShift refuses a pod that names an fsGroup outside its project's range.
// Expected: The data grid names none there, and runs on its volume.
func TestVolumeOnOpenShift(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true))
		w.sims["a"].SetFaults(sim.Faults{Volumes: "openshift"})
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.fill("a", volumeObjects)
		w.hasAllObjects()
	})
}
