package dispatch

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// atEdge is cart at every site with the label tier.
func atEdge(tier string, rollout *model.Rollout) model.Deployment {
	d := cart()
	d.Placement, d.Rollout = &model.Placement{Everywhere: true, Selector: map[string]string{"tier": tier}}, rollout
	return d
}

// withSites is withFleet with a leader.
func withSites(t *testing.T, p model.Package, test func(t *testing.T, w *world)) {
	withFleet(t, p, func(t *testing.T, w *world) {
		w.lead(1)
		test(t, w)
	})
}

// withFleet runs a test with the clusters a to d, whose routers are not linked. All but d have the label tier=edge.
func withFleet(t *testing.T, p model.Package, test func(t *testing.T, w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withClusters("c", "d"), onPlatform(new(*sim.Platform), true), func(w *world, sims map[string]*sim.Config) {
			w.cfg = DefaultConfig()
			for _, cfg := range sims {
				cfg.Platform = sim.NewPlatform(sim.PlatformConfig{})
			}
			w.through = func(s Store) Store { return &pacedStore{Store: s, t: t} }
		})
		w.label("edge", "a", "b", "c")
		w.putPackage(p)
		test(t, w)
	})
}

// pacedStore fails the test if a status with sites lists clusters, or follows another within a second.
type pacedStore struct {
	Store
	t    *testing.T
	last time.Time
}

func (s *pacedStore) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	result, err := s.Store.Apply(ctx, req)
	if c, is := req.Command.(storage.RecordUnitStatus); is && err == nil && c.Observed != nil && c.Observed.Status.Sites != nil {
		if since := time.Since(s.last); since < time.Second || len(c.Observed.Status.SelectedEnvs) > 0 {
			s.t.Errorf("got the status %+v after %v", c.Observed.Status, since)
		}
		s.last = time.Now()
	}
	return result, err
}

func (w *world) label(tier string, clusters ...string) {
	for _, name := range clusters {
		w.edit(name, func(c *model.Cluster) { c.Labels = map[string]string{"tier": tier} })
	}
}

func (w *world) edit(cluster string, change func(*model.Cluster)) {
	withSpec(cluster, change)(w, nil)
	w.register(cluster)
}

func (w *world) setOffline(cluster string, offline bool) {
	w.gate.set(cluster, offline)
	w.sims[cluster].SetFaults(sim.Faults{Refuse: offline})
	w.health(map[bool]string{true: model.ClusterUnhealthy, false: model.ClusterHealthy}[offline], cluster)
}

// settlesAt lets five minutes pass, and checks the condition, the rollout's phase and the counts.
func (w *world) settlesAt(want string) model.Deployment {
	w.t.Helper()
	w.pass(5 * time.Minute)
	d := w.deployment()
	if d.Sites() == nil {
		w.t.Fatalf("got no sites, and %+v", d.Conditions)
	}
	if got := string(d.Condition) + " " + string(d.RolloutStatus.Phase) + " " + d.Sites().String(); got != want {
		w.t.Fatalf("got %q, want %q: %+v\n%+v", got, want, d.Sites().Worst, d.Conditions)
	}
	return d
}

// runWithObjects deploys cart to a, b and c, and stores an object with the site's name in each.
func (w *world) runWithObjects(d model.Deployment) {
	w.t.Helper()
	w.put(d)
	w.settlesAt("RUNNING Complete 3 of 3 sites")
	for _, site := range []string{"a", "b", "c"} {
		w.must(w.sims[site].Gateway().Put(cartClass, site, []byte("1")))
	}
}

func (w *world) haveOwnObjects(image string, sites ...string) {
	w.t.Helper()
	for _, site := range sites {
		ids, err := w.sims[site].Gateway().List(cartClass)
		answer, _ := w.sims[site].Gateway().Invoke(cartClass, site, "add")
		if err != nil || !slices.Equal(ids, []string{site}) || answer.Image != image {
			w.t.Errorf("%s: got objects %v (%v) and image %q, want its own object and %s", site, ids, err, answer.Image, image)
		}
	}
}

func TestSitesComeAndGoAlone(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", nil))
		calls := w.callsDuring("a", func() {
			w.label("edge", "d")
			w.settlesAt("RUNNING Complete 4 of 4 sites")
			w.label("closed", "b")
			w.edit("c", func(c *model.Cluster) { c.Cordoned, c.Draining = true, true })
			w.edit("d", func(c *model.Cluster) { c.Cordoned = true })
			w.settlesAt("RUNNING Complete 2 of 2 sites")
			if got := len(w.sims["b"].Units()) + len(w.sims["c"].Units()); got > 0 {
				t.Errorf("got %d units in the sites that left", got)
			}
			w.label("edge", "b")
			w.edit("c", func(c *model.Cluster) { c.Cordoned, c.Draining = false, false })
			w.settlesAt("RUNNING Complete 4 of 4 sites")
		})
		delete(calls, "kube-watch")
		if s, _ := w.situation("cart"); len(calls) > 0 || s.Deployment.Revision != 1 || len(s.Deployment.PlacedOn) > 0 || s.Format != storage.DefaultsFormat {
			t.Errorf("got calls %v to a, format %d and %+v, want no call, the format of a new deployment, revision 1 and no places", calls, s.Format, s.Deployment)
		}
		w.label("closed", "a", "b", "c", "d")
		w.settlesAt("DOWN Complete 0 of 0 sites")
		w.label("edge", "a", "b", "c")
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "a", "b", "c")
	})
}

// Fault: A site is offline while a class that runs everywhere gets a new image, and then a new binding.
// Expected: Both rollouts complete. The site catches up on its return, and each site keeps its own objects.
func TestAnOfflineSiteCatchesUp(t *testing.T) {
	withSites(t, persistent("img:1"), func(_ *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{Strategy: model.RolloutWaves}))
		w.setOffline("b", true)
		for _, p := range []model.Package{persistent("img:2"), persistent("img:2", "more")} {
			w.putPackage(p)
			w.settlesAt("RUNNING Complete 2 of 3 sites; 1 offline")
		}
		w.setOffline("b", false)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:2", "a", "b", "c")
	})
}

// Fault: The selector of a class that runs everywhere is mistyped.
// Expected: The whole change is held, and names the sites. A permission covers only that change.
func TestAMistypedSelectorStopsNoSite(t *testing.T) {
	for name, p := range map[string]model.Package{"in memory": twoRoutes("img:1"), "on a volume": persistent("img:1")} {
		t.Run(name, func(t *testing.T) {
			withSites(t, p, func(t *testing.T, w *world) {
				w.runWithObjects(atEdge("edge", nil))
				w.label("cloud", "d")
				w.put(atEdge("egde", nil))
				w.settlesAt("DEPLOYING Paused 0 of 3 sites; 3 held")
				w.put(atEdge("cloud", nil))
				w.settlesAt("DEPLOYING Paused 0 of 4 sites; 3 held, 1 waiting")
				contains(t, w.atStake(), "a, b, c")
				d := atEdge("edge", nil)
				d.TargetEnvs = []string{"a", "b"}
				w.put(d)
				w.settlesAt("DEPLOYING Paused 2 of 3 sites; 1 held")
				w.haveOwnObjects("img:1", "a", "b", "c")
				w.allow()
				d = w.settlesAt("RUNNING Complete 2 of 2 sites")
				d.TargetEnvs = []string{"a"}
				w.put(d)
				w.settlesAt("DEPLOYING Paused 1 of 2 sites; 1 held")
			})
		})
	}
}

func TestObjectsInMemoryHoldOnlyTheirSite(t *testing.T) {
	withSites(t, twoRoutes("img:1"), func(_ *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{Wave: new(model.Share("2"))}))
		w.label("closed", "c")
		w.putPackage(twoRoutes("img:2"))
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 held")
		w.haveOwnObjects("img:2", "a", "b")
		w.haveOwnObjects("img:1", "c")
		w.allow()
		w.settlesAt("RUNNING Complete 2 of 2 sites")
		w.putPackage(persistent("img:2"))
		w.settlesAt("DEPLOYING Paused 0 of 2 sites; 2 held")
		w.allow()
		w.settlesAt("RUNNING Complete 2 of 2 sites")
	})
}

// Fault: One site of a class that runs everywhere has no volumes.
// Expected: It waits, and does not fall back to memory. It fails no rollout.
func TestASiteWithoutVolumesWaits(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.sims["a"].SetFaults(sim.Faults{Volumes: "old-release"})
		w.put(atEdge("edge", &model.Rollout{Strategy: model.RolloutWaves, OnFailure: model.OnFailureRollback}))
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 failing")
		w.putPackage(persistent("img:2"))
		if d := w.settlesAt("RUNNING Complete 2 of 3 sites; 1 failing"); d.Revision != 2 || d.Summary().State != model.StateDegraded || len(w.sims["a"].Units()) > 0 {
			t.Errorf("got %+v, want revision 2, degraded, and no unit in a", d.Summary())
		}
		w.sims["a"].SetFaults(sim.Faults{})
		w.pass(5 * time.Minute)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
	})
}

// Fault: A site joins while a rollout has failed at its canary.
// Expected: It runs the good revision at once, and gets the next one only after the approval.
func TestANewSiteRunsTheGoodRevision(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{Canary: &[]string{"a"}, ProgressDeadline: new(model.Duration("1m"))}))
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:bad", WaitingReason: "ImagePullBackOff"}}})
		w.putPackage(persistent("img:bad"))
		w.settlesAt("DEPLOYING Failed 0 of 3 sites; 1 failing, 2 waiting")
		w.label("edge", "d")
		w.settlesAt("DEPLOYING Failed 0 of 4 sites; 1 failing, 3 waiting")
		w.answers("d", "img:1")
		w.putPackage(persistent("img:2"))
		d := w.settlesAt("DEPLOYING Paused 1 of 4 sites; 3 waiting")
		w.answers("d", "img:1")
		d.Rollout.Approved = w.revisions()[2].Approval()
		w.put(d)
		w.settlesAt("RUNNING Complete 4 of 4 sites")
		w.haveOwnObjects("img:2", "a", "b", "c")
	})
}

// Fault: A site returns after its class was changed to fewer partitions.
// Expected: It is held until the deployment covers the objects on its claim.
func TestAReturningSiteNeedsItsPartitions(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		two := atEdge("edge", nil)
		two.ODGM = &model.ODGMDataSpec{PartitionCount: new(uint32(2))}
		w.runWithObjects(two)
		w.setOffline("c", true)
		w.label("closed", "c")
		w.settlesAt("RUNNING Complete 2 of 2 sites")
		w.put(atEdge("edge", nil))
		w.settlesAt("DEPLOYING Paused 0 of 2 sites; 2 held")
		w.allow()
		w.settlesAt("RUNNING Complete 2 of 2 sites")
		w.label("edge", "c")
		w.settlesAt("RUNNING Complete 2 of 3 sites; 1 offline")
		w.setOffline("c", false)
		d := w.settlesAt("RUNNING Complete 2 of 3 sites; 1 held")
		contains(t, d.Summary().Why, "2 partitions")
		w.put(two)
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		w.haveOwnObjects("img:1", "c")
	})
}

func TestEverywhereKeepsAVolume(t *testing.T) {
	withSites(t, persistent("img:1"), func(t *testing.T, w *world) {
		w.put(cart("a"))
		w.running()
		before := w.unitIn("a")
		w.put(atEdge("cloud", nil))
		if d := w.settlesAt("DEPLOYING Paused 0 of 1 site; 1 held"); len(d.PlacedOn) != 1 {
			t.Errorf("got the places %v while the change is held, want that of the volume", d.PlacedOn)
		}
		w.runWithObjects(atEdge("edge", nil))
		w.put(cart("a"))
		contains(t, w.atStake(), "b, c")
		w.put(atEdge("edge", nil))
		w.settlesAt("RUNNING Complete 3 of 3 sites")
		if got := w.unitIn("a"); got.ID != before.ID || got.GridPod != before.GridPod {
			t.Errorf("got %+v, want the unit and the process of %+v", got, before)
		}
		w.haveOwnObjects("img:1", "a", "b", "c")
	})
}

func TestEverywhereIsRefusedForObjectsInMemory(t *testing.T) {
	withSites(t, twoRoutes("img:1"), func(t *testing.T, w *world) {
		w.put(cart("a"))
		w.running()
		w.put(atEdge("edge", nil))
		w.pass(time.Minute)
		if s, _ := w.situation("cart"); condition(t, s.Deployment, model.ConditionPlanned).Reason != plan.ReasonObjectsInMemory || len(s.Units) != 1 || s.Units[0].Phase != model.UnitRunning {
			t.Errorf("got %+v and %+v, want no plan, and the unit as it was", s.Deployment.Conditions, s.Units)
		}
	})
}

func TestAPilotProvesARevisionForNewSites(t *testing.T) {
	for want, rollout := range map[string]*model.Rollout{
		"DEPLOYING Paused 1 of 3 sites; 2 waiting":            {Canary: &[]string{"a"}},
		"DEPLOYING Failed 0 of 3 sites; 1 failing, 2 waiting": {Wave: new(model.Share("1")), Check: &model.RolloutCheck{Method: "add"}},
	} {
		t.Run(want, func(t *testing.T) {
			withSites(t, persistent("img:1"), func(_ *testing.T, w *world) {
				d := atEdge("edge", rollout)
				d.TargetEnvs = []string{"a"}
				w.put(d)
				w.settlesAt("RUNNING Complete 1 of 1 site")
				w.sims["a"].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "img:2", MethodsThrow: "no"}}})
				p := persistent("img:2")
				d.TargetEnvs, d.Functions = nil, p.FunctionsOf("Cart")
				w.put(d)
				w.settlesAt(want)
				w.answers("b", "img:1")
			})
		})
	}
}

func TestAPermissionOutlastsANewSite(t *testing.T) {
	withSites(t, twoRoutes("img:1"), func(_ *testing.T, w *world) {
		w.runWithObjects(atEdge("edge", &model.Rollout{Strategy: model.RolloutParallel}))
		w.edit("a", func(c *model.Cluster) { c.Cordoned = true })
		w.setOffline("c", true)
		w.putPackage(persistent("img:2"))
		w.atStake()
		w.allow()
		until(w.t, "the cordoned site's unit is being deleted", func() bool { return w.unitIn("a").Phase == model.UnitDeleting })
		w.label("edge", "d")
		w.settlesAt("RUNNING Complete 3 of 4 sites; 1 offline")
		w.setOffline("c", false)
		w.settlesAt("RUNNING Complete 4 of 4 sites")
	})
}

func TestAClassWithoutObjectsRunsUntilASiteDoes(t *testing.T) {
	p := shop("img:1")
	p.Classes[0].FunctionBindings[0].Stateless = true
	withSites(t, p, func(t *testing.T, w *world) {
		w.put(cart("d"))
		w.running()
		w.put(atEdge("edge", &model.Rollout{Paused: true}))
		if w.settlesAt("DEPLOYING Paused 0 of 4 sites; 4 waiting"); len(w.sims["d"].Units()) != 1 {
			t.Error("the class runs nowhere")
		}
		w.put(atEdge("edge", nil))
		w.settlesAt("RUNNING Complete 3 of 3 sites")
	})
}

func TestSitesAreCalledInTurns(t *testing.T) {
	t.Parallel()
	const testTurns = 8
	var more []string
	for i := range testTurns {
		more = append(more, fmt.Sprint("site-", i))
	}
	inBubble(t, func(t *testing.T, w *world) {
		for _, s := range w.sims {
			s.SetFaults(sim.Faults{HangReply: true})
		}
		d := cart()
		d.Placement = &model.Placement{Everywhere: true}
		w.put(d)
		w.lead(1)
		for _, want := range []int{testTurns, len(w.sims)} {
			w.pass(queue.SlotTimeout * 3 / 4)
			got := 0
			for _, s := range w.sims {
				got += len(s.Units())
			}
			if got != want {
				t.Errorf("got calls to %d sites that hang, want %d", got, want)
			}
		}
	}, withClusters(more...), withTurns(testTurns))
}
