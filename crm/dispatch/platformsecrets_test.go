package dispatch

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// needing is twoRoutes whose function needs Secrets.
func needing(image string, secrets ...string) model.Package {
	p := twoRoutes(image)
	p.Functions[0].Secrets = secrets
	return p
}

// answerIn invokes cart, and returns the image and the Secrets of the pod that answers, or "failed".
func (w *world) answerIn(cluster string) string {
	answer, err := w.sims[cluster].Gateway().Invoke(cartClass, "o1", "add")
	if err != nil {
		return "failed"
	}
	return strings.TrimSpace(answer.Image + " " + strings.ReplaceAll(answer.Secrets, model.SecretName("", ""), ""))
}

// keepCalling invokes cart in clusters all the time. only ends that, and checks what the answers were.
func (w *world) keepCalling(clusters ...string) (only func(allowed ...string)) {
	heard, done := map[string]bool{}, make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for {
			for _, cluster := range clusters {
				heard[w.answerIn(cluster)] = true
			}
			select {
			case <-tick.C:
			case <-done:
				return
			}
		}
	})
	stop := sync.OnceFunc(func() { close(done); wg.Wait() })
	w.t.Cleanup(stop)
	return func(allowed ...string) {
		w.t.Helper()
		stop()
		for answer := range heard {
			if !slices.Contains(allowed, answer) {
				w.t.Errorf("a client got %q, want only %q", answer, allowed)
			}
		}
	}
}

// settlesOn waits until cart's rollout is complete, and each of its clusters gives an answer.
func (w *world) settlesOn(answer string) {
	w.t.Helper()
	until(w.t, "all units run and answer with "+answer, func() bool {
		s, _ := w.situation("cart")
		d := s.Deployment
		return d.ObservedGeneration == d.Generation && d.Condition == model.DeploymentRunning && len(s.Units) == len(d.TargetEnvs) &&
			!slices.ContainsFunc(s.Units, func(u model.UnitStatus) bool {
				return u.Phase != model.UnitRunning || u.Runs != "" || w.answerIn(u.Cluster) != answer
			})
	})
}

// namesSecret waits until cart's unit in a cluster says how to create a Secret.
func (w *world) namesSecret(cluster, secret string) {
	w.t.Helper()
	want := fmt.Sprintf("the Secret %[1]s does not exist; to create it, run kubectl -n %[2]s create secret generic %[1]s --from-literal=KEY=VALUE",
		model.SecretName("", secret), cluster)
	until(w.t, "the unit says: "+want, func() bool { return w.unitIn(cluster).Message == want })
}

func lacking(secret string) sim.Faults {
	return sim.Faults{MissingSecrets: []string{model.SecretName("", secret)}}
}

// Fault: A function gets other secrets in waves, and a cluster lacks one of them.
// Expected: Later waves wait, and a rollback takes the change back. No call fails, every pod has the
// image and the secrets of one revision, and no object is lost.
func TestSecretsInWaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p *sim.Platform
		w := newWorld(t, onPlatform(&p, true))
		w.putPackage(needing("img:1", "db"))
		w.lead(1)
		d := cart("a", "b")
		d.Rollout = &model.Rollout{Strategy: model.RolloutWaves}
		w.put(d)
		w.settlesOn("img:1 db")
		w.fill("a", 20)
		only := w.keepCalling("a", "b")

		w.sims["a"].SetFaults(lacking("api"))
		w.putPackage(needing("img:1", "db", "api"))
		w.namesSecret("a", "api")
		if got := w.sims["b"].ReplicaSets(w.unitIn("b").ID); len(got) != 1 {
			t.Errorf("the second wave has ReplicaSets %q, want only its first", got)
		}
		w.sims["a"].SetFaults(sim.Faults{})
		w.settlesOn("img:1 db api")
		w.putPackage(needing("img:2"))
		w.settlesOn("img:2")
		w.phase(model.RolloutComplete)

		w.sims["b"].SetFaults(lacking("other"))
		w.putPackage(needing("img:3", "other"))
		w.namesSecret("b", "other")
		// Only the stuck rollout gets this deadline, because the rollback restores the earlier document.
		d.Rollout = &model.Rollout{Strategy: model.RolloutWaves, ProgressDeadline: length("50ms"), OnFailure: model.OnFailureRollback}
		w.put(d)
		until(t, "it is rolled back", func() bool { return slices.Contains(w.events("cart"), "RolledBack") })
		w.settlesOn("img:2")

		only("img:1 db", "img:1 db api", "img:2", "img:3 other")
		want := []string{"img:1 oaas.default.db", "img:1 oaas.default.db oaas.default.api", "img:2", "img:3 oaas.default.other"}
		if got := w.sims["a"].ReplicaSets(w.unitIn("a").ID); !slices.Equal(got, want) {
			t.Errorf("got ReplicaSets %q, want %q", got, want)
		}
		w.holds("a", 20)
		nothingLost(t, p)
	})
}

// Fault: The leader dies after any step of a change of image and secret.
// Expected: The change makes one ReplicaSet. No call fails, and no object is lost.
func TestLeaderChangeAtEveryStepOfASecret(t *testing.T) {
	t.Parallel()
	for step, blown := 1, true; blown && !t.Failed(); step++ {
		t.Run(fmt.Sprintf("crash after step %d", step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var p *sim.Platform
				w, f := newWorld(t, onPlatform(&p, true)), &fuse{}
				w.putPackage(needing("img:1", "db"))
				w.leadAlways(f)
				w.put(cart("a"))
				w.settlesOn("img:1 db")
				w.fill("a", 20)
				only := w.keepCalling("a")
				f.set(step)
				w.putPackage(needing("img:2", "api"))
				w.settlesOn("img:2 api")
				only("img:1 db", "img:2 api")
				if got := w.sims["a"].ReplicaSets(w.unitIn("a").ID); len(got) != 2 {
					t.Errorf("got ReplicaSets %q, want two", got)
				}
				w.holds("a", 20)
				nothingLost(t, p)
				blown = f.blown.Load()
			})
		})
	}
}

// Fault: A Secret is missing when its class is first deployed, and again after somebody has deleted
// the unit's Deployments.
// Expected: No pod without it answers. The unit names it, and runs by itself once it exists.
func TestUnitWaitsForItsSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, onPlatform(new(*sim.Platform), true))
		only := w.keepCalling("a")
		w.putPackage(needing("img:1", "db"))
		w.lead(1)
		for _, suffixes := range [][]string{nil, {""}, {"", "-odgm"}} {
			w.sims["a"].SetFaults(lacking("db"))
			for _, suffix := range suffixes {
				w.deleteByHand("a", "deployments", w.unitIn("a").ID+suffix)
			}
			w.put(cart("a"))
			w.namesSecret("a", "db")
			w.sims["a"].SetFaults(sim.Faults{})
			w.settlesOn("img:1 db")
		}
		only("failed", "img:1 db")
	})
}
