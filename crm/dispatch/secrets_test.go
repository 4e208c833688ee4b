package dispatch

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func withSecret(p model.Package) model.Package {
	p.Functions[0].Secrets = []string{"db"}
	return p
}

// access gives or takes access to the Kubernetes of a cluster that began with it.
func (w *world) access(cluster string, given bool) {
	w.t.Helper()
	w.specs[cluster] = model.Cluster{}
	if given {
		w.specs[cluster] = model.Cluster{Kubernetes: &model.ClusterKubernetes{}}
	}
	w.register(cluster)
	w.healthy(cluster)
}

// waitsForAccess waits until nothing but access to a cluster is missing.
func (w *world) waitsForAccess(cluster string) {
	w.t.Helper()
	until(w.t, "the rollout waits for access", func() bool {
		d := w.deployment()
		return d.ObservedGeneration == d.Generation && progressOf(d.Conditions).Reason == model.ReasonSecretsNeedAccess
	})
	contains(w.t, condition(w.t, w.deployment(), model.ConditionPlanned).Message, "oprc-pm clusters access "+cluster)
}

// runsRevision waits until the unit in a cluster runs a revision.
func (w *world) runsRevision(cluster string, revision uint64) {
	w.t.Helper()
	until(w.t, cluster+" runs the revision", func() bool {
		s, _ := w.situation("cart")
		return slices.ContainsFunc(plan.UnitsIn(s.Units, cluster), func(u model.UnitStatus) bool {
			return u.Revision == revision && u.Phase == model.UnitRunning
		})
	})
}

// Fault: A deployment gets a secret, and one of its clusters has no access to Kubernetes.
// Expected: The unit there stays untouched and the others go on, also in waves. With access it follows.
func TestSecretsWaitForAccess(t *testing.T) {
	t.Parallel()
	for name, pkg := range map[string]func(string) model.Package{"with objects": twoRoutes, "without": shop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var p *sim.Platform
				w := newWorld(t, onPlatform(&p, true))
				w.putPackage(pkg("img:1"))
				w.lead(1)
				d := cart("a", "b")
				d.Rollout = &model.Rollout{Strategy: model.RolloutWaves}
				w.put(d)
				w.running()
				w.access("a", false)
				before := w.unitIn("a")
				w.putPackage(withSecret(pkg("img:2")))
				w.waitsForAccess("a")
				w.runsRevision("b", 2)
				if got := w.unitIn("a"); got.Content() != before.Content() || got.Phase != model.UnitRunning || w.onlyPlatformUnit("a") != before.ID {
					t.Fatalf("got %+v, want the unit as it was", got)
				}
				w.access("a", true)
				w.runsRevision("a", 2)
				w.phase(model.RolloutComplete)
				if got := w.onlyPlatformUnit("a"); got != before.ID || p.Lost(cartClass) != (sim.Losses{}) {
					t.Errorf("got unit %s and losses %+v, want still %s and none", got, p.Lost(cartClass), before.ID)
				}
			})
		})
	}
}

// Fault: A deployment with a secret moves to a cluster without access.
// Expected: Nothing is deployed there and the old unit stays, until access is given.
func TestMoveWithSecretsWaitsForAccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.access("b", false)
		w.putPackage(withSecret(shop("img:1")))
		w.lead(1)
		w.put(cart("a"))
		w.running()
		w.put(cart("b"))
		w.waitsForAccess("b")
		if got := w.unitIn("a"); got.Phase != model.UnitRunning || w.calls("b", "deploy") > 0 {
			t.Fatalf("got %+v and %d deploy calls to b, want a running unit and none", got, w.calls("b", "deploy"))
		}
		w.access("b", true)
		w.runsRevision("b", 1)
		w.running()
	})
}

// Fault: Access is lost between the plan and the call.
// Expected: The CRM is not called, and the circuit does not hear of it.
func TestUnitWithSecretsIsNotSentWithoutAccess(t *testing.T) {
	t.Parallel()
	unit := model.DeploymentUnit{ID: "cart-1", Functions: []model.FunctionDeploymentSpec{{PullSecrets: []string{"oaas.shop.registry"}}}}
	for _, call := range []string{decision.CallDeploy, decision.CallChange} {
		o := makeCall(t.Context(), crm.ClusterAccess{}, unitCall{call: call, unit: unit}) // any call panics
		if says, _ := aboutCluster(o.Err); o.Err == nil || says || crm.IsRejection(o.Err) {
			t.Fatalf("%s: got %v, want a failure that is retried and says nothing about the cluster", call, o.Err)
		}
		contains(t, o.Err.Error(), "oprc-pm clusters access")
	}
}

// Fault: A package moves to a project whose Secret does not exist yet.
// Expected: A new revision fails in the first wave without a rollback. The old pods answer until
// the Secret exists.
func TestProjectMoveRollsOutOtherSecrets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(withSecret(twoRoutes("img:1")))
		stop := w.lead(1)
		d := cart("a", "b")
		d.Rollout = &model.Rollout{Strategy: model.RolloutWaves, OnFailure: model.OnFailureRollback}
		w.put(d)
		w.running()
		w.phase(model.RolloutComplete)
		w.fill("a", 3)
		has := func(cluster, secret string) bool {
			answer, err := w.sims[cluster].Gateway().Invoke(cartClass, "o1", "add")
			return err == nil && answer.Secrets == secret
		}
		w.sims["a"].SetFaults(sim.Faults{MissingSecrets: []string{"oaas.web.db"}})
		project, err := storage.NewProjectRecord(model.Project{Name: "web"})
		w.must(err)
		w.apply(storage.PutAccess{Records: []storage.AccessRecord{project}})
		w.apply(storage.MovePackages{Names: []string{"shop"}, Project: "web"})
		until(t, "the unit names the Secret", func() bool { return strings.Contains(w.unitIn("a").Message, "oaas.web.db") })

		stop()
		w.cfg.ProgressDeadline = time.Millisecond
		stop = w.lead(2)
		w.phase(model.RolloutFailed)
		stop()
		got := w.deployment()
		if got.Revision != 2 || got.Generation != 1 || w.unitIn("b").Revision != 1 || !has("a", "oaas.default.db") {
			t.Fatalf("got revision %d of generation %d and %+v, want 2 of 1, b untouched and the old pod in a", got.Revision, got.Generation, w.unitIn("b"))
		}
		const end = "create secret generic oaas.web.db --from-literal=KEY=VALUE"
		events := w.eventList("cart")
		for _, text := range []string{got.RolloutStatus.Message, got.Status.LastError, progressOf(got.Conditions).Message, events[len(events)-1].Message} {
			contains(t, text, end)
		}

		w.cfg.ProgressDeadline = DefaultConfig().ProgressDeadline
		w.lead(3)
		w.sims["a"].SetFaults(sim.Faults{})
		until(t, "a has the new Secret", func() bool { return has("a", "oaas.web.db") })
	})
}
