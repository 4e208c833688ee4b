package crm

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Functions for cartUnit.
const (
	v1Plain = "img:1"
	v1DB    = "img:1 oaas.shop.db"
	v1API   = "img:1 oaas.shop.api"
	v2Plain = "img:2"
	v2DB    = "img:2 oaas.shop.db"
	v2API   = "img:2 oaas.shop.api"
)

func (s *site) wantSets(deployment string, want ...string) {
	s.t.Helper()
	if got := s.ReplicaSets(deployment); !slices.Equal(got, want) {
		s.t.Errorf("Deployment %s: got ReplicaSets %q, want %q", deployment, got, want)
	}
}

// TestSecretsChangeInPlace: each change makes one ReplicaSet, so no pod has a part of it. No call
// fails, and no object is lost.
func TestSecretsChangeInPlace(t *testing.T) {
	t.Parallel()
	withBothCRMs(t, func(_ *testing.T, s *site) {
		s.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "private:*", Private: true}, {Image: "*", BootTime: sim.Duration(2 * time.Second)}}})
		s.start(cartUnit(v1DB))
		sets, was := []string{v1DB}, v1DB
		for _, next := range []string{
			v1DB + " oaas.shop.api", v1API + " oaas.shop.db", v2API, "private:1 pull:oaas.shop.registry", "img:3", "img:4 oaas.shop.db", v1DB,
		} {
			s.must(s.change(cartUnit(next)))
			s.runs(cartUnit(next))
			if next != v1DB { // Kubernetes reuses the first ReplicaSet
				sets = append(sets, next)
			}
			s.wantSets("u", sets...)
			next, _, _ = strings.Cut(next, " pull:")
			s.wantResults("f0: "+was, "f0: "+next)
			was = next
		}
		s.nothingLost()
	})
}

// TestPasswordMovesIntoASecret: no pod has both the variable and the Secret, or neither.
func TestPasswordMovesIntoASecret(t *testing.T) {
	t.Parallel()
	withBothCRMs(t, func(t *testing.T, s *site) {
		inConfig := cartUnit(v1Plain)
		inConfig.Functions[0].Config = map[string]string{"PASSWORD": "x"}
		s.start(inConfig)
		want := append(s.ReplicaSets("u"), v1DB)
		for _, unit := range []model.DeploymentUnit{cartUnit(v1DB), inConfig} {
			s.must(s.change(unit))
			s.runs(unit)
			s.wantSets("u", want...)
			if has := strings.Contains(s.kubectl(http.MethodGet, "deployments/u", ""), "PASSWORD"); has == unit.HasSecrets() {
				t.Errorf("has the variable: %t, has the Secret: %t", has, unit.HasSecrets())
			}
		}
	})
}

// failWrite makes the nth write from now fail. If lost is set, the write has its effect first.
func (s *site) failWrite(n int64, lost bool) (failed func() bool) {
	var writes atomic.Int64
	s.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet || writes.Add(1) != n {
			return false
		}
		if lost {
			s.ServeHTTP(httptest.NewRecorder(), r)
		}
		refuseAsKubernetes(w, http.StatusGatewayTimeout, "Timeout", "no answer")
		return true
	})
	return func() bool { return writes.Load() >= n }
}

// atEachWrite runs a test once for each of its writes, which fails or loses its answer. The test
// calls arm before the first write that counts.
func atEachWrite(t *testing.T, test func(s *site, arm func())) {
	for _, lost := range []bool{false, true} {
		for n, more := int64(1), true; more && !t.Failed(); n++ {
			t.Run(fmt.Sprintf("write %d, has its effect: %t", n, lost), func(t *testing.T) {
				s, failed := newSite(t, quickCRM), func() bool { return false }
				test(s, func() { failed = s.failWrite(n, lost) })
				if more = failed(); !more && n == 1 {
					t.Error("nothing was written")
				}
			})
		}
	}
}

// Fault: One write of a change fails, or its answer is lost. The next leader asks for the status,
// and then repeats the change or takes it back.
// Expected: Every pod has the old content or the new one. No call fails, and no object is lost.
func TestSecretsChangeWithAFailedWrite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ next, last string }{
		"another secret":            {v1API, v1API},
		"another image too":         {v2API, v2API},
		"no secret, another image":  {v2Plain, v2Plain},
		"another secret taken back": {v1API, v1DB},
		"both taken back":           {v2API, v1DB},
		"removal taken back":        {v1Plain, v1DB},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atEachWrite(t, func(s *site, arm func()) {
				s.start(cartUnit(v1DB))
				arm()
				_ = s.change(cartUnit(c.next)) // it may fail
				_, _ = s.status(cartUnit(c.next))
				s.pass(10 * time.Second)
				s.retry("change", func() error { return s.change(cartUnit(c.last)) })
				s.runs(cartUnit(c.last))
				s.wantOnly(false, v1DB, c.next)
				if sets := s.ReplicaSets("u"); len(sets) > 2 || sets[len(sets)-1] != c.next && sets[len(sets)-1] != c.last {
					s.t.Errorf("got ReplicaSets %q, want at most one new one, of %q", sets, c.next)
				}
				s.wantNow(c.last)
				s.nothingLost()
			})
		})
	}
}

// wantOnly checks that only pods of f0 with the given content have answered since the last check.
func (s *site) wantOnly(mayFail bool, allowed ...string) {
	s.t.Helper()
	for _, result := range s.results() {
		if got := strings.TrimPrefix(result, "f0: "); !slices.Contains(allowed, got) && (!mayFail || got != "failed") {
			s.t.Errorf("a client got %q, want only %q", got, allowed)
		}
	}
}

// wantNow checks what f0 answers from now on.
func (s *site) wantNow(want string) {
	s.t.Helper()
	s.results()
	s.pass(time.Second)
	s.wantResults("f0: " + want)
}

// Fault: One write fails, or its answer is lost, while a unit starts or its Deployments are recreated.
// Expected: The unit runs, and never has a pod without its Secret.
func TestSecretsArriveWithAFailedWrite(t *testing.T) {
	t.Parallel()
	unit := cartUnit(v1DB)
	for _, deleted := range [][]string{nil, {"u"}, {"u", "u-odgm"}} {
		t.Run(fmt.Sprint("deleted: ", deleted), func(t *testing.T) {
			t.Parallel()
			atEachWrite(t, func(s *site, arm func()) {
				if deleted != nil {
					s.start(unit)
					s.deleteDeployments(deleted...)
				}
				arm()
				s.retry("deploy", func() error { return s.deploy(unit) })
				s.runs(unit)
				s.wantOnly(true, v1DB)
				s.wantSets("u", v1DB)
			})
		})
	}
}

func (s *site) deleteDeployments(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.must(s.DeleteObject("deployments", name))
	}
}

// lacks waits until a unit names a missing Secret, and checks that this lasts.
func (s *site) lacks(unit model.DeploymentUnit, prefix, secret string) {
	s.t.Helper()
	want := fmt.Sprintf("%sthe Secret %[2]s does not exist; to create it, run kubectl -n edge create secret generic %[2]s --from-literal=KEY=VALUE", prefix, secret)
	for range 3 {
		s.follow(unit, "it names the Secret", func(state unitphase.Verdict) bool {
			if state.Phase == model.UnitRunning {
				s.t.Fatalf("the unit runs without the Secret %s", secret)
			}
			return state.Message == want
		})
		s.pass(15 * time.Second)
	}
}

func (s *site) withoutSecrets(names ...string) { s.SetFaults(sim.Faults{MissingSecrets: names}) }

// Fault: A running function gets a Secret that does not exist.
// Expected: Its old pod goes on, the unit names the Secret, and runs once that exists.
func TestMissingSecretOfARunningUnit(t *testing.T) {
	t.Parallel()
	withBothCRMs(t, func(_ *testing.T, s *site) {
		s.start(cartUnit(v1Plain))
		s.withoutSecrets("oaas.shop.db")
		s.must(s.change(cartUnit(v2DB)))
		s.lacks(cartUnit(v2DB), "", "oaas.shop.db")
		s.wantResults("f0: " + v1Plain)
		s.withoutSecrets()
		s.runs(cartUnit(v2DB))
		s.wantResults("f0: "+v1Plain, "f0: "+v2DB)
		s.nothingLost()
	})
}

// Fault: The Secret of a new unit does not exist, for longer than its data grid waits.
// Expected: No pod answers, the unit names the Secret, and runs once that exists.
func TestMissingSecretOfANewUnit(t *testing.T) {
	t.Parallel()
	for pause, gridRuns := range map[time.Duration]bool{0: false, time.Minute: true} {
		withOneLeader(t, quickCRM, pause, func(s *site) {
			unit := cartUnit(v1DB)
			s.withoutSecrets("oaas.shop.db")
			s.must(s.deploy(unit))
			s.lacks(unit, "", "oaas.shop.db")
			if err := s.Gateway().Put("shop.Cart", "o1", nil); (err == nil) != gridRuns {
				t.Errorf("store an object: got %v, want that the data grid runs: %t", err, gridRuns)
			}
			s.wantResults("f0: failed")
			s.withoutSecrets()
			s.runs(unit)
			s.wantOnly(true, v1DB)
			s.wantSets("u", v1DB)
		})
	}
}

// Fault: The secrets of a function change while its Deployment waits for the CRM, because the unit
// is new or somebody has deleted the Deployment.
// Expected: Its only pod has the new content.
func TestSecretsChangeBeforeTheFirstPod(t *testing.T) {
	t.Parallel()
	for _, next := range []string{v1API, v2API, v1Plain, v2Plain} {
		for _, isNew := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, new: %t", next, isNew), func(t *testing.T) {
				t.Parallel()
				s := newSite(t, slowCRM)
				if isNew {
					s.must(s.deploy(cartUnit(v1DB)))
				} else {
					s.start(cartUnit(v1DB))
					s.deleteDeployments("u")
					_, err := s.status(cartUnit(v1DB))
					s.must(err)
				}
				s.retry("change", func() error { return s.change(cartUnit(next)) })
				s.runs(cartUnit(next))
				s.wantSets("u", next)
			})
		}
	}
}

// Fault: A private image lacks its pull secret.
// Expected: The unit names the Secret, and runs once that exists.
func TestMissingPullSecret(t *testing.T) {
	t.Parallel()
	s, unit := newSite(t, quickCRM), cartUnit("img:1 pull:oaas.shop.registry")
	private := []sim.ImageFault{{Image: "img:1", Private: true}}
	s.SetFaults(sim.Faults{Images: private, MissingSecrets: []string{"oaas.shop.registry"}})
	s.must(s.deploy(unit))
	s.follow(unit, "it names the Secret", func(state unitphase.Verdict) bool {
		return strings.Contains(state.Message, "kubectl -n edge create secret docker-registry oaas.shop.registry")
	})
	s.SetFaults(sim.Faults{Images: private})
	s.runs(unit)
	s.wantSets("u", "img:1 pull:oaas.shop.registry")
}

// Fault: Somebody deletes Deployments of a unit whose Secret is gone too, at an awkward moment.
// Expected: No pod without the Secret answers, the unit names the Secret, and runs once that exists.
func TestSecretsAfterDeploymentsWereDeleted(t *testing.T) {
	t.Parallel()
	// Each case calls remove at some point, and returns what the unit is to run in the end.
	for name, happen := range map[string]func(s *site, remove func()) string{
		"while it runs": func(s *site, remove func()) string {
			s.start(cartUnit(v1DB))
			remove()
			return v1DB
		},
		"before its first pod": func(s *site, remove func()) string {
			s.must(s.deploy(cartUnit(v1DB)))
			s.pass(slowCRM)
			remove()
			return v1DB
		},
		"before a change": func(s *site, remove func()) string {
			s.start(cartUnit(v1DB))
			remove()
			s.changeOrRestore(cartUnit(v2DB))
			return v2DB
		},
		"before a change of the secret": func(s *site, remove func()) string {
			s.start(cartUnit(v1API))
			remove()
			_, err := s.status(cartUnit(v1API))
			s.must(err)
			s.changeOrRestore(cartUnit(v2DB))
			return v2DB
		},
		"during a change": func(s *site, remove func()) string {
			s.start(cartUnit(v1API))
			s.must(s.change(cartUnit(v2DB)))
			s.pass(slowCRM)
			remove()
			return v2DB
		},
	} {
		for _, deleted := range [][]string{{"u"}, {"u", "u-odgm"}} {
			t.Run(fmt.Sprint(name, deleted), func(t *testing.T) {
				t.Parallel()
				withOneLeader(t, slowCRM, time.Minute, func(s *site) {
					last := happen(s, func() {
						s.withoutSecrets("oaas.shop.db")
						s.deleteDeployments(deleted...)
					})
					s.lacks(cartUnit(last), "", "oaas.shop.db")
					s.wantOnly(true, v1DB, v1API)
					s.withoutSecrets()
					s.runs(cartUnit(last))
					s.wantNow(last)
				})
			})
		}
	}
}

// changeOrRestore changes a unit. If the change must wait for missing parts, a status call has them
// recreated.
func (s *site) changeOrRestore(unit model.DeploymentUnit) {
	s.t.Helper()
	s.retry("change", func() error {
		err := s.change(unit)
		if err != nil {
			_, _ = s.status(unit) // the change is repeated whatever it says
		}
		return err
	})
}

// Fault: Somebody deletes a function's Deployment just before a restart of the data grid, for which
// the CRM writes all Deployments again.
// Expected: The function comes back with its Secret only.
func TestSecretsAfterARestartOfTheDataGrid(t *testing.T) {
	t.Parallel()
	s, unit := newSite(t, quickCRM), cartUnit(v1DB)
	unit.Volume = &model.UnitVolume{Claim: "cart", Path: "/data", Collections: []string{"shop.Cart"}, Partitions: 1}
	s.start(unit)
	s.withoutSecrets("oaas.shop.db")
	s.deleteDeployments("u")
	s.must(s.call(func(ctx context.Context, c *platformClient) error { return c.RestartDataGrid(ctx, fromCart, "u", "") }))
	s.pass(10 * time.Second)
	s.lacks(unit, "", "oaas.shop.db")
	s.wantOnly(true, v1DB)
	s.withoutSecrets()
	s.runs(unit)
	s.wantSets("u", v1DB)
}

// Fault: The CRM recreates a function's Deployment by itself, and so without its Secret.
// Expected: The next status call ends that pod, although no successor can start.
func TestDeploymentThatLostItsSecrets(t *testing.T) {
	t.Parallel()
	withBothCRMs(t, func(_ *testing.T, s *site) {
		unit := cartUnit(v1DB)
		s.start(unit)
		s.withoutSecrets("oaas.shop.db")
		s.deleteDeployments("u")
		s.kubectl(http.MethodPatch, "classruntimes/u", `{"spec":{"addons":["odgm"]}}`)
		s.pass(15 * time.Second)
		s.wantNow(v1Plain)
		_, err := s.status(unit)
		s.must(err)
		s.wantNow("failed")
		s.lacks(unit, "", "oaas.shop.db")
		s.wantResults("f0: failed")
		s.withoutSecrets()
		s.runs(unit)
		s.wantSets("u", v1DB)
		s.nothingLost()
	})
}

// Fault: A change waits for a Secret, and an administrator takes it back with kubectl rollout undo.
// Expected: The old pod goes on. The Deployment does not stay paused, and runs once the Secret exists.
func TestSecretsTakenBackByHand(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ was, next, envFrom string }{
		{v1Plain, v1DB, "null"}, {v1Plain, v2DB, "null"}, {v1API, v2DB, `[{"secretRef":{"name":"oaas.shop.api"}}]`},
	} {
		t.Run(c.was+" to "+c.next, func(t *testing.T) {
			t.Parallel()
			s, next := newSite(t, quickCRM), cartUnit(c.next)
			s.start(cartUnit(c.was))
			s.withoutSecrets("oaas.shop.db")
			s.must(s.change(next))
			s.lacks(next, "", "oaas.shop.db")
			s.kubectl(http.MethodPatch, "deployments/u", `{"spec":{"template":{"spec":{"containers":[{"name":"function","image":"img:1","envFrom":`+c.envFrom+`}]}}}}`)
			s.pass(10 * time.Second)
			s.lacks(next, "", "oaas.shop.db")
			s.wantResults("f0: " + c.was)
			s.withoutSecrets()
			s.runs(next)
			s.wantResults("f0: "+c.was, "f0: "+c.next)
			s.nothingLost()
		})
	}
}

// Fault: We may not create Deployments.
// Expected: The CRM gets a unit with secrets only once we may, and the call can be repeated.
func TestSecretsNeedTheRightToCreate(t *testing.T) {
	t.Parallel()
	s := newSite(t, quickCRM)
	s.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPatch {
			refuseAsKubernetes(w, http.StatusForbidden, "Forbidden", `deployments.apps "u" is forbidden: User "pm" cannot create resource "deployments"`)
		}
		return r.Method == http.MethodPatch
	})
	err := s.deploy(cartUnit(v1DB))
	if err == nil || IsRejection(err) || !strings.Contains(err.Error(), "create") || s.Counts()["deploy"] != 0 {
		t.Fatalf("got %v and %d calls of the CRM, want an error that names the right, and no call", err, s.Counts()["deploy"])
	}
	s.intercept(nil)
	s.start(cartUnit(v1DB))
	s.wantSets("u", v1DB)
}

// Fault: The cluster has Knative, where a function cannot get secrets.
// Expected: The CRM gets a unit with secrets only if its template has Deployments.
func TestSecretsAreRefusedOnKnative(t *testing.T) {
	t.Parallel()
	s, unit := newSite(t, quickCRM), cartUnit(v1DB)
	s.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		knative := strings.HasPrefix(r.URL.Path, "/apis/serving.knative.dev/")
		if knative {
			_, _ = io.WriteString(w, `{"apiVersion":"serving.knative.dev/v1","kind":"ServiceList","items":[]}`)
		}
		return knative
	})
	for _, unit.SelectedTemplate = range []string{"", "knative"} {
		err := s.deploy(unit)
		if !IsRejection(err) || !strings.Contains(err.Error(), "env_templates") || s.Counts()["deploy"]+uint64(len(s.written())) != 0 {
			t.Fatalf("template %q: got %v, want a refusal that names env_templates, and no write", unit.SelectedTemplate, err)
		}
	}
	unit.SelectedTemplate = "k8s_deployment"
	s.start(unit)
	s.wantSets("u", v1DB)
}

// Fault: A unit is deleted before the CRM has filled in the Deployments that we created for it.
// Expected: None of them stays.
func TestDeletedUnitLeavesNoPreparedDeployment(t *testing.T) {
	t.Parallel()
	for _, accepted := range []bool{false, true} {
		s := newSite(t, slowCRM)
		if !accepted {
			s.SetFaults(sim.Faults{Calls: []string{"deploy"}, Status: http.StatusServiceUnavailable})
		}
		if err := s.deploy(cartUnit(v1DB, v1Plain, v1API)); (err == nil) != accepted {
			t.Fatalf("got %v, want that the CRM accepts it: %t", err, accepted)
		}
		contains(t, s.kubectl(http.MethodGet, "deployments", ""), `"u-fn-2"`)
		s.retry("delete", func() error {
			return s.call(func(ctx context.Context, c *platformClient) error { return c.Delete(ctx, fromCart, "u") })
		})
		contains(t, s.kubectl(http.MethodGet, "deployments", ""), `"items":[]`)
	}
}

// TestSecretsOfSeveralFunctions: each function gets its own, and a change leaves the others alone.
func TestSecretsOfSeveralFunctions(t *testing.T) {
	t.Parallel()
	const module = "oci://modules.example/m"
	withBothCRMs(t, func(_ *testing.T, s *site) {
		s.start(cartUnit(module, v1DB, v1Plain, v1API))
		s.pass(time.Second)
		s.wantResults("f0: "+module, "f1: "+v1DB, "f2: "+v1Plain, "f3: "+v1API)
		plain := s.ReplicaSets("u-fn-2")
		next := cartUnit(module, v1DB, v2DB, "img:2 oaas.shop.new")
		s.withoutSecrets("oaas.shop.new")
		s.must(s.change(next))
		s.lacks(next, "f3: ", "oaas.shop.new")
		s.wantResults("f0: "+module, "f1: "+v1DB, "f2: "+v1Plain, "f2: "+v2DB, "f3: "+v1API)
		s.withoutSecrets()
		s.runs(next)
		s.wantSets("u-fn-1", v1DB)
		s.wantSets("u-fn-2", append(plain, v2DB)...)
		s.wantSets("u-fn-3", v1API, "img:2 oaas.shop.new")

		s.deleteDeployments("u-fn-1", "u-fn-3")
		s.runs(next)
		s.wantSets("u-fn-1", v1DB)
		s.wantSets("u-fn-3", "img:2 oaas.shop.new")
		s.nothingLost()
	})
}

// TestSecretsOfOthersAreKept: an administrator has given a function Secrets by hand.
func TestSecretsOfOthersAreKept(t *testing.T) {
	t.Parallel()
	s := newSite(t, quickCRM)
	s.start(cartUnit(v1Plain))
	s.kubectl(http.MethodPatch, "deployments/u", `{"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"mirror"}],
		"containers":[{"name":"function","envFrom":[{"configMapRef":{"name":"settings"}},{"prefix":"X_","secretRef":{"name":"theirs"}}]}]}}}}`)
	s.runs(cartUnit(v1Plain))
	want := s.ReplicaSets("u")
	for _, step := range [][2]string{
		{v1DB + " pull:oaas.shop.registry", "img:1 theirs oaas.shop.db pull:mirror pull:oaas.shop.registry"},
		{v2Plain, "img:2 theirs pull:mirror"},
	} {
		s.must(s.change(cartUnit(step[0])))
		s.runs(cartUnit(step[0]))
		want = append(want, step[1])
		s.wantSets("u", want...)
		contains(t, s.kubectl(http.MethodGet, "deployments/u", ""), `"envFrom":[{"configMapRef":{"name":"settings"}},{"prefix":"X_",`)
	}
}

// TestUnitWithoutSecretsGetsNoMoreWrites: these are the writes of release 0.7.
func TestUnitWithoutSecretsGetsNoMoreWrites(t *testing.T) {
	t.Parallel()
	s := newSite(t, quickCRM)
	s.start(cartUnit(v1Plain))
	s.must(s.change(cartUnit(v2Plain)))
	s.runs(cartUnit(v2Plain))
	want := []string{
		"PATCH deployments/u-odgm oprc-pm", "PATCH deployments/u-odgm oprc-pm-keep", // prepare
		"PATCH deployments/u oprc-pm-keep", "PATCH deployments/u-odgm oprc-pm", // begin
		"PATCH deployments/u-odgm oprc-pm", // protect
		"PATCH classruntimes/u oprc-pm",    // change
	}
	if got := s.written(); !slices.Equal(got, want) {
		t.Errorf("got writes %q, want %q", got, want)
	}
	for _, object := range []string{"classruntimes/u", "deployments/u"} {
		if got := s.kubectl(http.MethodGet, object, ""); strings.Contains(strings.ToLower(got), "secret") || strings.Contains(got, "oprc-pm/") {
			t.Errorf("%s: got %s, want nothing about secrets", object, got)
		}
	}
}

// TestRunningUnitWithSecretsGetsNoWrites: status calls only read while nothing changes.
func TestRunningUnitWithSecretsGetsNoWrites(t *testing.T) {
	t.Parallel()
	s, unit := newSite(t, quickCRM), cartUnit(v1DB+" pull:oaas.shop.z pull:oaas.shop.a")
	s.start(unit)
	s.written()
	s.must(s.deploy(unit))
	s.must(s.change(unit))
	s.runs(unit)
	if got := s.written(); len(got) != 0 {
		t.Errorf("got writes %q, want none", got)
	}
}
