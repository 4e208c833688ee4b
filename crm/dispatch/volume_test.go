package dispatch

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// persistent is package shop with a persistent class, and these bindings more.
func persistent(image string, bindings ...string) model.Package {
	p := twoRoutes(image)
	class := &p.Classes[0]
	class.StateSpec.Persistent = new(true)
	for _, name := range bindings {
		more := class.FunctionBindings[0]
		more.Name = name
		class.FunctionBindings = append(class.FunctionBindings, more)
	}
	return p
}

// pastPatience is longer than a new data grid waits for its functions, its volume or a port-forward.
const pastPatience = 130 * time.Second

// rarePolls makes such a wait cheap.
var rarePolls = withConfig(func(c *Config) { c.PollMax, c.SettledPollInterval = 3*time.Second, 3*time.Second })

const volumeObjects = 30

// onVolume runs a deployment on a volume, with objects.
func onVolume(t *testing.T, d model.Deployment, options ...option) (w *world, stop func()) {
	t.Helper()
	w = newWorld(t, append(options, onPlatform(new(*sim.Platform), true))...)
	w.healthy("a", "b")
	w.putPackage(persistent("img:1"))
	stop = w.lead(1)
	w.put(d)
	w.running()
	w.fill("a", volumeObjects)
	return w, stop
}

// hasAllObjects waits until cart runs on its volume, and counts its objects.
func (w *world) hasAllObjects() {
	w.t.Helper()
	w.running()
	var ids []string
	until(w.t, "the data grid answers", func() bool {
		var err error
		ids, err = w.sims["a"].Gateway().List(cartClass)
		return err == nil
	})
	if c := condition(w.t, w.deployment(), model.ConditionPersistent); len(ids) != volumeObjects || c.Status != model.ConditionTrue {
		w.t.Fatalf("got %d objects and %+v, want %d on a volume", len(ids), c, volumeObjects)
	}
}

// anotherGrid waits until the one unit in cluster a runs another data grid than before a change.
func (w *world) anotherGrid(change func(unit model.UnitStatus)) {
	w.t.Helper()
	before := w.unitIn("a")
	change(before)
	until(w.t, "another data grid runs", func() bool {
		now := w.unitIn("a")
		return now.Phase == model.UnitRunning && now.GridPod != before.GridPod
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) restart(unit model.UnitStatus) error {
	client, _ := w.fleet.Client("a")
	return crm.AccessOf(client).Pods.RestartDataGrid(w.t.Context(), crm.Origin{}, unit.ID, "")
}

// unitSays waits until some unit of cart has a text in its message or error.
func (w *world) unitSays(text string) {
	w.t.Helper()
	until(w.t, "a unit says: "+text, func() bool {
		s, _ := w.situation("cart")
		return slices.ContainsFunc(s.Units, func(u model.UnitStatus) bool { return strings.Contains(u.Message+u.LastError, text) })
	})
}

func withGrid(grid model.ODGMDataSpec, clusters ...string) model.Deployment {
	d := cart(clusters...)
	d.ODGM = &grid
	return d
}

func TestObjectsOnAVolumeSurvive(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*world, model.UnitStatus){
		"the pod is deleted": func(w *world, u model.UnitStatus) {
			w.must(w.sims["a"].DeleteObject("pods", strings.Split(u.GridPod, "/")[0]))
		},
		"the pod is deleted by force": func(w *world, u model.UnitStatus) {
			w.kubectl(http.MethodDelete, "a", "pods", strings.Split(u.GridPod, "/")[0], `{"gracePeriodSeconds":0}`)
		},
		"the container crashes":       func(w *world, u model.UnitStatus) { w.must(w.sims["a"].CrashGrid(u.ID)) },
		"the pod is evicted":          func(w *world, u model.UnitStatus) { w.must(w.sims["a"].EvictGrid(u.ID)) },
		"the Deployment is deleted":   func(w *world, u model.UnitStatus) { w.deleteByHand("a", "deployments", u.ID+"-odgm") },
		"the ClassRuntime is deleted": func(w *world, u model.UnitStatus) { w.must(w.sims["a"].DeleteObject("classruntimes", u.ID)) },
		"a restart":                   func(w *world, u model.UnitStatus) { w.must(w.restart(u)) },
		"a binding is added":          func(w *world, _ model.UnitStatus) { w.putPackage(persistent("img:1", "more")) },
		"an option changes": func(w *world, _ model.UnitStatus) {
			w.put(withGrid(model.ODGMDataSpec{Options: map[string]string{"a": "b"}}, "a"))
		},
		"more collections and partitions": func(w *world, _ model.UnitStatus) {
			w.put(withGrid(model.ODGMDataSpec{Collections: []string{"first", cartClass}, PartitionCount: new(uint32(3))}, "a"))
		},
		"deleted and applied again": func(w *world, _ model.UnitStatus) {
			w.apply(storage.DeleteDeployment{Key: "cart"})
			w.gone()
			w.put(cart("a"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, _ := onVolume(t, cart("a"))
				w.anotherGrid(func(u model.UnitStatus) { change(w, u) })
				w.hasAllObjects()
				w.answers("a", "img:1")
				if got := w.events("cart"); slices.Contains(got, "DataGridRestarted") || slices.Contains(got, model.ReasonObjectsAtStake) {
					t.Errorf("events: got %v, want none about a loss", got)
				}
			})
		})
	}
}

func TestFunctionsAndSizeChangeWithoutAnotherDataGrid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"))
		before := w.unitIn("a")
		w.put(withGrid(model.ODGMDataSpec{Volume: &model.VolumeSpec{Size: new(model.Quantity("20Gi"))}}, "a"))
		for _, image := range []string{"img:2", "img:3", "img:4"} {
			w.putPackage(persistent(image))
			w.answers("a", image)
		}
		w.hasAllObjects()
		grown := slices.ContainsFunc(w.sims["a"].Calls(0), func(c sim.Call) bool {
			return c.Object == "persistentvolumeclaims/"+before.Volume.Claim && c.Effect == sim.EffectChanged
		})
		if got := w.unitIn("a").GridPod; got != before.GridPod || !grown {
			t.Errorf("got data grid %s, a grown claim: %t; want %s, true", got, grown, before.GridPod)
		}
	})
}

func TestVolumeIsHandedOverWhileLeadersChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, stop := onVolume(t, cart("a"))
		before := w.unitIn("a").ID
		w.putPackage(persistent("img:1", "more"))
		for term := uint64(2); w.unitIn("a").ID == "" || w.unitIn("a").ID == before; term++ {
			calls := len(w.sims["a"].Calls(0))
			until(t, "the leader makes some calls", func() bool { return len(w.sims["a"].Calls(0)) > calls+int(term) })
			stop()
			stop = w.lead(term)
		}
		w.hasAllObjects()
	})
}

func TestChangesThatLeaveObjectsBehindWait(t *testing.T) {
	t.Parallel()
	two := model.ODGMDataSpec{PartitionCount: new(uint32(2))}
	for reason, change := range map[string]func(*world){
		"the class is not persistent any more": func(w *world) { w.putPackage(twoRoutes("img:1")) },
		"partition_count was 2":                func(w *world) { w.put(cart("a")) },
		"a volume does not move to cluster b":  func(w *world) { w.put(withGrid(two, "b")) },
		"it runs in several clusters":          func(w *world) { w.put(withGrid(two, "a", "b")) },
		"storage_path was /data/odgm": func(w *world) {
			w.put(withGrid(model.ODGMDataSpec{Options: map[string]string{"storage_path": "/data/x"}}, "a"))
		},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, _ := onVolume(t, withGrid(two, "a"))
				before := w.unitIn("a")
				change(w)
				contains(t, w.atStake(), reason)
				contains(t, w.atStake(), "stay behind on claim "+before.Volume.Claim)
				if s, _ := w.situation("cart"); len(s.Units) != 1 {
					t.Errorf("got units %+v, want only the old one", s.Units)
				}
				w.putPackage(persistent("img:1"))
				w.put(withGrid(two, "a"))
				w.hasAllObjects()
				change(w)
				w.atStake()
				w.allow()
				w.running()
				until(t, "the old unit is gone", func() bool { return !slices.Contains(w.unitsIn("a"), before.ID) })
			})
		})
	}
}

func TestFailoverWaitsForTheVolumeAndEndsWithTheOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := cart()
		d.NFRRequirements.Availability, d.Failover = new(0.9999), &model.Failover{Enabled: true}
		w, _ := onVolume(t, d)
		home := w.deployment().PlacedOn[0].Cluster
		w.unhealthy(home)
		w.leader().Evict("cart", home, model.AvoidFailover, "it is lost")
		contains(t, w.atStake(), "a volume does not move")
		if s, _ := w.situation("cart"); len(s.Units) != 1 {
			t.Errorf("got units %+v, want no empty one elsewhere", s.Units)
		}
		w.healthy(home)
		w.leader().Readmit("cart", home)
		w.hasAllObjects()
	})
}

func TestBrokenSuccessorGivesTheVolumeBack(t *testing.T) {
	t.Parallel()
	for _, broken := range []string{"img:2", "ghcr.io/*/*/odgm:latest"} {
		t.Run(broken, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w, _ := onVolume(t, cart("a"))
				w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: broken, WaitingReason: "CrashLoopBackOff"}}})
				w.putPackage(persistent("img:2", "more"))
				if broken == "img:2" {
					until(t, "there is a successor", func() bool { return len(w.unitsIn("a")) == 2 })
					w.answers("a", "img:1")
				} else {
					w.unitSays(model.UnitMessage(model.ReasonHandedOver))
				}
				w.putPackage(persistent("img:1"))
				w.sims["a"].SetFaults(sim.Faults{})
				w.answers("a", "img:1")
				w.hasAllObjects()
			})
		})
	}
}

func TestDeletedClaimKeepsItsDataGrid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"))
		unit := w.unitIn("a")
		w.must(w.sims["a"].DeleteObject("persistentvolumeclaims", unit.Volume.Claim))
		if err := w.restart(unit); err == nil || !strings.Contains(err.Error(), "is being deleted") {
			t.Errorf("restart: got %v, want a refusal", err)
		}
		w.putPackage(persistent("img:1", "more"))
		w.unitSays("is being deleted")
		if ids, err := w.sims["a"].Gateway().List(cartClass); len(ids) != volumeObjects {
			t.Errorf("got %d objects, %v, want all", len(ids), err)
		}
	})
}

func TestNoEmptyClaimReplacesALostOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"))
		unit := w.unitIn("a")
		w.must(w.sims["a"].DeleteObject("persistentvolumeclaims", unit.Volume.Claim))
		w.must(w.sims["a"].DeleteObject("classruntimes", unit.ID))
		w.unitSays("deploy: Kubernetes: claim " + unit.Volume.Claim)

		// A join with --replace is the user's word that the claim is gone. It counts for one loss only.
		w.apply(storage.PutSite{Cluster: "a", Document: []byte(`{"replaced":1}`)})
		until(t, "the unit runs on a new claim", func() bool { return w.unitIn("a").Phase == model.UnitRunning })
		if events := w.events("cart"); w.countEvents("DataGridStartedEmpty") != 1 || slices.Contains(events, "DataGridResumed") {
			t.Errorf("got the events %v, want one that says that the data grid is empty", events)
		}
		w.must(w.sims["a"].DeleteObject("persistentvolumeclaims", unit.Volume.Claim))
		w.must(w.sims["a"].DeleteObject("classruntimes", unit.ID))
		w.unitSays("deploy: Kubernetes: claim " + unit.Volume.Claim)
	})
}

func TestAppliedAgainItFindsTheClusterOfItsClaim(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, cluster := range []string{"a", "b"} {
			w, _ := onVolume(t, cart(cluster))
			w.apply(storage.DeleteDeployment{Key: "cart"})
			w.gone()
			w.put(cart())
			w.hasAllObjects()
		}
	})
}

func TestObjectsBehindABrokenFunctionAreAtStake(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls)
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:1", WaitingReason: "CrashLoopBackOff"}}})
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.pass(pastPatience)
		until(t, "its data grid serves", func() bool { return w.unitIn("a").Served })
		w.put(cart("b"))
		contains(t, w.atStake(), "a volume does not move")
	})
}

// Fault: A data grid starts on a torn journal, and lives on without its shard.
// Expected: The unit is down, and names the cause and the restore. Its pod stays.
func TestADamagedShardIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"))
		w.sims["a"].SetFaults(sim.Faults{Volumes: "torn-journal"})
		calls := w.callsDuring("a", func() {
			w.crashGrid("a")
			w.unitSays("damaged: JournalRecovery(ChecksumMismatch)")
		})
		unit := w.unitIn("a")
		contains(t, unit.Message, "oprc-pm objects restore cart --cluster a --from-backup latest")
		if unit.Phase != model.UnitDown || unit.Reason != model.ReasonShardDamaged || calls["kube-delete"] != 0 {
			t.Errorf("got %+v after the calls %v", unit, calls)
		}
	})
}

func TestLostMachineIsNamed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := onVolume(t, cart("a"))
		w.sims["a"].SetFaults(sim.Faults{Volumes: "lost-machine"})
		w.unitSays("keeps the volume until it returns")
		w.sims["a"].SetFaults(sim.Faults{})
		w.hasAllObjects()
	})
}

// TestPersistentClassRunsInMemoryWithoutAVolume is about a deployment without the defaults of release 1.0.
func TestPersistentClassRunsInMemoryWithoutAVolume(t *testing.T) {
	t.Parallel()
	for reason, test := range map[string]struct {
		fault        sim.VolumeFault
		noAccess, ab bool
	}{
		"CRD of ClassRuntimes, is older":       {fault: "old-release"},
		"the data grid does not write to disk": {fault: "old-data-grid"},
		"clusters access a --namespace a":      {fault: "old-role"},
		"no default storage class":             {fault: "no-default-class"},
		"gave no ReadWriteOncePod volume":      {fault: "never-binds"},
		"no access to the Kubernetes":          {noAccess: true},
		"several clusters":                     {ab: true},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				options, d := []option{onPlatform(new(*sim.Platform), !test.noAccess)}, cart("a")
				if test.fault == "never-binds" {
					options = append(options, rarePolls)
				}
				if test.ab {
					d = cart("a", "b")
				}
				w := newWorld(t, options...)
				w.healthy("a", "b")
				w.sims["a"].SetFaults(sim.Faults{Volumes: test.fault})
				w.putPackage(persistent("img:1"))
				w.lead(1)()
				first := w.dispatcher(metrics.NewSet())
				first.deps.AllUpgraded = besideOldNode
				stop := w.start(first, 1)
				w.put(d)
				if test.fault == "never-binds" {
					w.pass(pastPatience)
				}
				w.running()
				w.fill("a", 2)
				before := w.unitIn("a")
				// Removing the cause changes nothing, because objects are in memory by now.
				stop()
				w.sims["a"].SetFaults(sim.Faults{})
				w.lead(2)
				d.Rollout = &model.Rollout{Strategy: model.RolloutWaves}
				w.put(d)
				w.running()
				c := condition(t, w.deployment(), model.ConditionPersistent)
				contains(t, c.Message, reason)
				if now := w.unitIn("a"); c.Status != model.ConditionFalse || now.Volume != nil || now.ID != before.ID || !now.Copies {
					t.Errorf("got %+v and unit %+v, want %s in memory", c, now, before.ID)
				}
			})
		})
	}
}

// Fault: A claim needs a minute to be bound, and the cluster's timestamps say that it has waited for an hour.
// Expected: The class gets its volume.
func TestAWrongClockCostsNoVolume(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		late := sim.NewPlatform(sim.PlatformConfig{SecondLength: 10 * time.Millisecond, Now: func() time.Time { return time.Now().Add(-time.Hour) }})
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls, withSim("a", func(c *sim.Config) { c.Platform = late }))
		w.sims["a"].SetFaults(sim.Faults{Volumes: "never-binds"})
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.pass(time.Minute)
		w.sims["a"].SetFaults(sim.Faults{})
		w.fill("a", volumeObjects)
		w.hasAllObjects()
	})
}

func TestClaimThatWasNeverBoundIsMadeAnew(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls)
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(withGrid(model.ODGMDataSpec{Volume: &model.VolumeSpec{StorageClass: new("misspelt")}}, "a"))
		w.pass(pastPatience)
		w.unitSays(`storage class "misspelt" gave no`)
		w.put(withGrid(model.ODGMDataSpec{Volume: &model.VolumeSpec{}}, "a"))
		w.fill("a", volumeObjects)
		w.hasAllObjects()
		w.put(withGrid(model.ODGMDataSpec{Volume: &model.VolumeSpec{StorageClass: new("other")}}, "a"))
		w.unitSays("Kubernetes cannot change that")
	})
}

func TestUnitsTakenOverKeepTheirShardTypeAndTheirMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true))
		w.putPackage(persistent("img:1"))
		w.found(map[string]string{"a": "cart-1a2b3c4d"}, "a")
		w.lead(1)
		until(t, "the type is read", func() bool { return w.deployment().ShardType == "mst" })
		w.running()
		w.untouched()
		if unit := w.unitIn("a"); !unit.Copies || unit.Volume != nil {
			t.Errorf("got %+v, want a unit in memory that copies", unit)
		}
	})
}

// Fault: Kubernetes fails every port-forward, and a data grid on a volume starts.
// Expected: A unit that has written to its volume before runs, and says that it is not verified. A new unit is
// down, because its clients might write to memory.
func TestVolumeBehindABrokenPortForward(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broken := sim.Faults{Calls: []string{"kube-forward"}, Status: http.StatusServiceUnavailable}
		w := newWorld(t, onPlatform(new(*sim.Platform), true), rarePolls)
		w.healthy("a", "b")
		w.sims["a"].SetFaults(broken)
		w.putPackage(persistent("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.pass(pastPatience)
		w.unitSays("cannot check whether the data grid writes to disk")
		if unit := w.unitIn("a"); unit.Phase != model.UnitDown || unit.Served {
			t.Errorf("got %+v, want a unit that is down", unit)
		}
		w.sims["a"].SetFaults(sim.Faults{})
		w.running()

		w.sims["a"].SetFaults(broken)
		w.anotherGrid(func(u model.UnitStatus) {
			w.must(w.sims["a"].CrashGrid(u.ID))
			w.pass(pastPatience)
		})
		w.unitSays("its data grid is not verified: cannot check whether the data grid writes to disk: the Kubernetes API")
	})
}

// Fault: a data grid has the pull policy Always: as a default, like those of release 0.9, or because a user set it.
// Expected: a new data grid has IfNotPresent. A restart replaces the default, and keeps the user's choice.
func TestARestartMendsThePullPolicy(t *testing.T) {
	t.Parallel()
	// Our own manager stands for none, because the simulator fills in a default only once.
	for manager, want := range map[string]string{"oprc-pm-pull": "IfNotPresent", "kubectl": "Always"} {
		synctest.Test(t, func(t *testing.T) {
			w, _ := onVolume(t, cart("a"))
			name := w.unitIn("a").ID + "-odgm"
			ask := func(method, query, body string) string {
				request, answer := httptest.NewRequest(method, "/apis/apps/v1/namespaces/a/deployments/"+name+query, strings.NewReader(body)), httptest.NewRecorder()
				request.Header.Set("Content-Type", "application/apply-patch+yaml")
				w.sims["a"].ServeHTTP(answer, request)
				return answer.Body.String()
			}
			contains(t, ask(http.MethodGet, "", ""), `"imagePullPolicy":"IfNotPresent"`)
			contains(t, ask(http.MethodPatch, "?force=true&fieldManager="+manager, `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"`+name+`"},
				"spec":{"template":{"spec":{"containers":[{"name":"odgm","imagePullPolicy":"Always"}]}}}}`), `"imagePullPolicy":"Always"`)
			w.anotherGrid(func(unit model.UnitStatus) { w.must(w.restart(unit)) })
			w.hasAllObjects()
			contains(t, ask(http.MethodGet, "", ""), `"imagePullPolicy":"`+want+`"`)
		})
	}
}
