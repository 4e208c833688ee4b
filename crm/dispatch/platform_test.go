package dispatch

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// onPlatform puts clusters a and b on one realistic platform, where a second takes 10 ms. If access
// is set, their Kubernetes is reachable.
func onPlatform(p **sim.Platform, access bool) option {
	return func(w *world, sims map[string]*sim.Config) {
		*p = sim.NewPlatform(sim.PlatformConfig{SecondLength: 10 * time.Millisecond})
		w.protocol, w.crm.SecretsDir = model.ProtocolGRPC, w.t.TempDir()
		w.cfg.GridShutdownTime = 350 * time.Millisecond
		// Pods take several of those seconds for each step, so more frequent polls would see nothing new.
		w.cfg.PollMin, w.cfg.PollMax, w.cfg.SettledPollInterval = 15*time.Millisecond, 30*time.Millisecond, 300*time.Millisecond
		for name, cfg := range sims {
			cfg.Platform = *p
			if access {
				w.specs[name] = model.Cluster{Kubernetes: &model.ClusterKubernetes{}}
			}
		}
	}
}

// twoRoutes is package shop with two bindings: with these, the CRM restarts data grids at
// every second change it carries out.
func twoRoutes(image string) model.Package {
	p := keeping(image)
	second := p.Classes[0].FunctionBindings[0]
	second.Name = "drop"
	p.Classes[0].FunctionBindings = append(p.Classes[0].FunctionBindings, second)
	return p
}

const cartClass = "shop.Cart"

// fill puts objects into cart's data grid in a cluster.
func (w *world) fill(cluster string, count int) {
	w.t.Helper()
	for i := range count {
		id := fmt.Sprintf("o%d", i)
		until(w.t, "object "+id+" is stored", func() bool { return w.sims[cluster].Gateway().Put(cartClass, id, []byte("1")) == nil })
	}
}

// answers waits until cart's functions in a cluster are of an image.
func (w *world) answers(cluster, image string) {
	w.t.Helper()
	until(w.t, cluster+" answers with "+image, func() bool {
		answer, err := w.sims[cluster].Gateway().Invoke(cartClass, "o1", "add")
		return err == nil && answer.Image == image
	})
}

// TestImageChangesInPlace: with access to its Kubernetes a unit keeps its id, its data
// grid and all objects, whatever its functions become.
//
// Fault: An image, a variable or resources change.
// Expected: The unit keeps its id, its data grid and all objects.
func TestImageChangesInPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		unit := w.onlyPlatformUnit("a")
		w.fill("a", 100)
		for round := range 6 {
			image := fmt.Sprintf("img:%d", round+2)
			w.putPackage(twoRoutes(image))
			w.answers("a", image)
			w.running()
			if got := w.onlyPlatformUnit("a"); got != unit {
				t.Fatalf("round %d: got unit %s, want still %s", round, got, unit)
			}
		}
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
		if ids, err := w.sims["a"].Gateway().List(cartClass); err != nil || len(ids) != 100 {
			t.Errorf("got %d objects (%v), want 100", len(ids), err)
		}
		d := w.deployment()
		if d.Revision != 7 || d.RolloutStatus.Phase != model.RolloutComplete {
			t.Errorf("got revision %d, %+v, want 7, complete", d.Revision, d.RolloutStatus)
		}
		if got := w.events("cart"); slices.Contains(got, "DataGridEnds") || slices.Contains(got, "DataGridRestarted") {
			t.Errorf("events: got %v, want none about a data grid", got)
		}
	})
}

// TestOwnContractInPlace: an HTTP CRM that declares support for it gets a changed unit under the
// same id.
func TestOwnContractInPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withSim("a", func(c *sim.Config) { c.InPlace = true }))
		w.healthy("a")
		w.putPackage(keeping("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		unit := w.onlyUnitIn("a")
		w.putPackage(keeping("img:2"))
		until(t, "it runs the other image", func() bool {
			runs, recorded := w.sims["a"].Units()[0], w.unitIn("a")
			return *runs.Unit.Functions[0].ProvisionConfig.ContainerImage == "img:2" && recorded.Phase == model.UnitRunning && recorded.Runs == ""
		})
		w.running()
		if got, want := w.effects("a"), []string{"created " + unit}; !slices.Equal(got, want) {
			t.Errorf("got %v, want the one unit %v", got, want)
		}
	})
}

// onlyPlatformUnit returns the id of the one unit that a cluster of the platform has.
func (w *world) onlyPlatformUnit(cluster string) string {
	w.t.Helper()
	s, _ := w.situation("cart")
	units := plan.UnitsIn(s.Units, cluster)
	if len(units) != 1 {
		w.t.Fatalf("cluster %s: got units %v, want one", cluster, units)
	}
	return units[0].ID
}

// unitIn is cart's one unit in a cluster, as it is recorded.
func (w *world) unitIn(cluster string) model.UnitStatus {
	w.t.Helper()
	s, _ := w.situation("cart")
	if units := plan.UnitsIn(s.Units, cluster); len(units) == 1 {
		return units[0]
	}
	return model.UnitStatus{}
}

// TestImageThatDoesNotExist: the old pods go on, the reason is told, and the right image
// ends it.
//
// Fault: An image can't be pulled.
// Expected: What ran goes on, the unit says why, the right image ends it.
func TestImageThatDoesNotExist(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		w.fill("a", 20)
		w.sims["a"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:missing", WaitingReason: "ImagePullBackOff"}}})
		w.putPackage(twoRoutes("img:missing"))
		until(t, "the unit says why it does not get on", func() bool {
			return strings.Contains(w.unitIn("a").Message, "img:missing") && w.unitIn("a").Phase == model.UnitDeploying
		})
		until(t, "so does the deployment", func() bool {
			return strings.Contains(progressOf(w.deployment().Conditions).Message, "a says image img:missing cannot be pulled")
		})
		w.answers("a", "img:1")
		if got := w.deployment().Condition; got != model.DeploymentDeploying {
			t.Errorf("condition: got %s, want DEPLOYING while the old image serves", got)
		}
		w.putPackage(twoRoutes("img:2"))
		w.answers("a", "img:2")
		w.running()
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
	})
}

// TestRollbackInPlace: what was given up is taken back in the same unit.
func TestRollbackInPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.put(cart("a", "b"))
		w.running()
		w.fill("a", 20)
		before := w.unitIn("a").ID
		// The deadline must suffice for the rollback, which is quick, but not for the rollout.
		deadline := model.Duration("2s")
		d := cart("a", "b")
		d.Rollout = &model.Rollout{Strategy: model.RolloutWaves, ProgressDeadline: &deadline, OnFailure: model.OnFailureRollback}
		w.put(d)
		w.running()
		for _, v := range w.sims {
			v.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "img:missing", WaitingReason: "ImagePullBackOff"}}})
		}
		w.putPackage(twoRoutes("img:missing"))
		until(t, "the old content is back", func() bool {
			s, _ := w.situation("cart")
			now := s.Deployment
			return slices.Contains(w.events("cart"), "RolledBack") && now.Generation > 1 && now.ObservedGeneration == now.Generation &&
				now.Condition == model.DeploymentRunning
		})
		w.answers("a", "img:1")
		if got := w.unitIn("a"); got.ID != before {
			t.Errorf("got unit %s, want still %s", got.ID, before)
		}
		if got := p.Lost(cartClass); got != (sim.Losses{}) {
			t.Errorf("lost %+v, want nothing; ended: %+v", got, p.EndedGrids())
		}
	})
}

// TestDeletedPodsComeBack: who deletes what the CRM made of a unit finds it made again.
//
// Fault: The Deployments of a unit are deleted by hand.
// Expected: They are made again, and events say so.
func TestDeletedPodsComeBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(twoRoutes("img:1"))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		unit := w.unitIn("a").ID
		for _, name := range []string{unit, unit + "-odgm"} {
			w.deleteByHand("a", "deployments", name)
		}
		until(t, "it is told", func() bool { return slices.Contains(w.events("cart"), "UnitIncomplete") })
		w.answers("a", "img:1")
		w.running()
		until(t, "it is told that the data grid began anew", func() bool { return slices.Contains(w.events("cart"), "DataGridRestarted") })
	})
}

// deleteByHand deletes a resource of a cluster as somebody with kubectl does.
func (w *world) deleteByHand(cluster, kind, name string) {
	w.t.Helper()
	w.kubectl(http.MethodDelete, cluster, kind, name, "")
}

// scaleByHand gives a Deployment another number of pods, as an autoscaler does.
func (w *world) scaleByHand(cluster, name string, replicas int) {
	w.t.Helper()
	w.kubectl(http.MethodPatch, cluster, "deployments", name, fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas))
}

func (w *world) kubectl(method, cluster, kind, name, body string) {
	w.t.Helper()
	url := fmt.Sprintf("%s/apis/apps/v1/namespaces/%s/%s/%s", w.sims[cluster].URL(), cluster, kind, name)
	if kind == "pods" || kind == "persistentvolumeclaims" {
		url = strings.Replace(url, "apis/apps", "api", 1)
	}
	r, err := http.NewRequestWithContext(w.t.Context(), method, strings.TrimSuffix(url, "/"), strings.NewReader(body))
	if err != nil {
		w.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	response, err := (&http.Client{Transport: w.network.Transport(), Timeout: patience}).Do(r)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusOK && response.StatusCode != http.StatusCreated {
		w.t.Errorf("%s %s: got %s, %v", method, url, response.Status, err)
	}
}
