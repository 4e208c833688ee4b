package crm

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// site is a simulated cluster of the platform with unit "u" of class shop.Cart. Its time passes
// between the calls of a test and after each write to Kubernetes, and meanwhile clients invoke all
// functions of the unit.
type site struct {
	*sim.Server
	t        *testing.T
	platform *sim.Platform
	cfg      Config
	// leader makes all calls. If it is nil, each call has a new leader.
	leader *Fleet
	pause  time.Duration

	// clock guards now.
	clock sync.Mutex
	now   time.Time

	// mu guards what follows.
	mu sync.Mutex
	// bindings are what clients invoke.
	bindings []string
	// heard has each different result of an invocation once, as "BINDING: IMAGE SECRETS" or
	// "BINDING: failed".
	heard []string
	// writes are the requests that tried to change something in Kubernetes, as "METHOD KIND/NAME MANAGER".
	writes []string
	// before sees each request to Kubernetes first, and reports whether it has answered it.
	before func(w http.ResponseWriter, r *http.Request) bool
}

// A CRM is quick if it acts between two of our writes, and slow if it acts after several calls.
const quickCRM, slowCRM = 200 * time.Millisecond, 4 * time.Second

// withBothCRMs runs a test with a quick and with a slow CRM.
func withBothCRMs(t *testing.T, test func(t *testing.T, s *site)) {
	for name, look := range map[string]time.Duration{"quick CRM": quickCRM, "slow CRM": slowCRM} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newSite(t, look))
		})
	}
}

// newSite returns a site whose CRM sees a change after look. Each call has a new leader, so a data grid waits for
// its functions for ever.
func newSite(t *testing.T, look time.Duration) *site {
	return newSiteOn(t, look, nil, func(h http.Handler) string { return newHTTPServer(t, nil, h) })
}

// withOneLeader runs a test in synthetic time. One leader makes all calls, and its clock advances by pause before each.
func withOneLeader(t *testing.T, look, pause time.Duration, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) {
		network := &testnet.Network{}
		s := newSiteOn(t, look, network, func(h http.Handler) string { return network.Serve(t, h) })
		s.cfg.Defaults.Dialer = network
		s.leader, s.pause = s.newLeader(), pause
		defer s.leader.Close()
		test(s)
	})
}

func newSiteOn(t *testing.T, look time.Duration, network sim.Network, serve func(http.Handler) string) *site {
	t.Helper()
	s := &site{t: t, now: time.Now().Add(24 * time.Hour), cfg: DefaultConfig()}
	s.platform = sim.NewPlatform(sim.PlatformConfig{Now: s.time, Delays: sim.PlatformDelays{FirstReconcile: look}})
	s.Server = sim.StartForTest(t, sim.Config{Name: "edge", Now: s.time, Platform: s.platform, Network: network})
	s.cfg.SecretsDir = t.TempDir()
	dir := filepath.Join(s.cfg.SecretsDir, "edge")
	s.must(os.Mkdir(dir, 0o700))
	s.must(sim.WriteKubeconfig(filepath.Join(dir, "kubeconfig"), s.KubeAccess(serve(http.HandlerFunc(s.serveKubernetes)))))
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) time() time.Time {
	s.clock.Lock()
	defer s.clock.Unlock()
	return s.now
}

func (s *site) serveKubernetes(w http.ResponseWriter, r *http.Request) {
	if strings.HasSuffix(r.URL.Path, "/portforward") {
		s.ServeHTTP(w, r)
		return
	}
	s.mu.Lock()
	before := s.before
	if r.Method != http.MethodGet {
		_, object, _ := strings.Cut(r.URL.Path, "/namespaces/edge/")
		s.writes = append(s.writes, r.Method+" "+object+" "+r.URL.Query().Get("fieldManager"))
	}
	s.mu.Unlock()
	answer := httptest.NewRecorder()
	if before == nil || !before(answer, r) {
		s.ServeHTTP(answer, r)
	}
	if r.Method != http.MethodGet {
		s.pass(250 * time.Millisecond)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(answer.Code)
	_, _ = io.Copy(w, answer.Body) // the caller may have disconnected
}

func (s *site) intercept(before func(w http.ResponseWriter, r *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before = before
}

// refuseAsKubernetes answers with a Status object.
func refuseAsKubernetes(w http.ResponseWriter, code int, reason, message string) {
	w.WriteHeader(code)
	_, _ = fmt.Fprintf(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","code":%d,"reason":%q,"message":%q}`, code, reason, message)
}

// pass lets time pass while clients invoke the functions.
func (s *site) pass(d time.Duration) {
	const step = 250 * time.Millisecond
	s.mu.Lock()
	defer s.mu.Unlock()
	for range d / step {
		s.clock.Lock()
		s.now = s.now.Add(step)
		s.clock.Unlock()
		for _, binding := range slices.Concat(s.bindings, s.bindings) { // two pods take turns
			result := binding + ": failed"
			if answer, err := s.Gateway().Invoke("shop.Cart", "o1", binding); err == nil {
				result = strings.TrimSpace(binding + ": " + answer.Image + " " + answer.Secrets)
			}
			if !slices.Contains(s.heard, result) {
				s.heard = append(s.heard, result)
			}
		}
	}
}

// results returns what clients have got since the last call, sorted.
func (s *site) results() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	heard := slices.Sorted(slices.Values(s.heard))
	s.heard = nil
	return heard
}

// wantResults checks what clients have got since the last check.
func (s *site) wantResults(want ...string) {
	s.t.Helper()
	if got := s.results(); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Errorf("clients got %q, want %q", got, want)
	}
}

// written returns the writes since the last call.
func (s *site) written() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	writes := s.writes
	s.writes = nil
	return writes
}

func (s *site) newLeader() *Fleet {
	s.t.Helper()
	fleet, err := NewFleet(s.cfg, metrics.NewSet(), discard)
	s.must(err)
	s.must(fleet.Sync([]model.Cluster{{Name: "edge", BaseURL: s.GRPCURL(), Protocol: model.ProtocolGRPC, Kubernetes: &model.ClusterKubernetes{}}}))
	return fleet
}

// call makes one call. By default it uses a new client, as a leader does that has just been elected.
func (s *site) call(do func(ctx context.Context, c *platformClient) error) error {
	s.t.Helper()
	<-time.After(s.pause) // zero outside synthetic time
	fleet := s.leader
	if fleet == nil {
		fleet = s.newLeader()
		defer fleet.Close()
	}
	client, _ := fleet.Client("edge")
	return do(s.t.Context(), client.(*platformClient))
}

var fromCart = Origin{Deployment: "cart"}

func (s *site) deploy(unit model.DeploymentUnit) error {
	s.mu.Lock()
	s.bindings = nil
	for _, binding := range unit.FunctionBindings {
		s.bindings = append(s.bindings, binding.Name)
	}
	s.mu.Unlock()
	return s.call(func(ctx context.Context, c *platformClient) error {
		_, err := c.Deploy(ctx, fromCart, unit)
		return err
	})
}

func (s *site) change(unit model.DeploymentUnit) error {
	return s.call(func(ctx context.Context, c *platformClient) error { return c.Change(ctx, fromCart, unit) })
}

func (s *site) status(unit model.DeploymentUnit) (state unitphase.Verdict, err error) {
	err = s.call(func(ctx context.Context, c *platformClient) error {
		state, err = c.SyncUnit(ctx, fromCart, unitphase.Question{ID: unit.ID, Wanted: unit})
		return err
	})
	return state, err
}

// retry repeats a call, a second apart, until it succeeds.
func (s *site) retry(what string, call func() error) {
	s.t.Helper()
	err := call()
	for tries := 0; err != nil && tries < 60; tries++ {
		s.pass(time.Second)
		err = call()
	}
	if err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

// follow asks for a unit's state until it is as wanted. Like the dispatcher, it changes a unit that
// differs, but only once.
func (s *site) follow(unit model.DeploymentUnit, what string, wanted func(unitphase.Verdict) bool) {
	s.t.Helper()
	corrected := false
	s.retry(what, func() error {
		state, err := s.status(unit)
		if err != nil || wanted(state) {
			return err
		}
		if state.Differs && !corrected {
			corrected = true
			s.retry("correct it", func() error { return s.change(unit) })
		}
		return fmt.Errorf("the unit is %s: %q", state.Phase, state.Message)
	})
}

// runs waits until a unit is running and its former pods are gone.
func (s *site) runs(unit model.DeploymentUnit) {
	s.t.Helper()
	s.follow(unit, "it runs", func(state unitphase.Verdict) bool { return state.Phase == model.UnitRunning })
	s.pass(10 * time.Second)
}

// start deploys a unit, waits until it runs, stores an object, and forgets what clients got so far.
func (s *site) start(unit model.DeploymentUnit) {
	s.t.Helper()
	s.must(s.deploy(unit))
	s.runs(unit)
	s.must(s.Gateway().Put("shop.Cart", "o1", []byte("1")))
	s.results()
}

func (s *site) nothingLost() {
	s.t.Helper()
	if _, err := s.Gateway().Get("shop.Cart", "o1"); err != nil || s.platform.Lost("shop.Cart") != (sim.Losses{}) {
		s.t.Errorf("got %v and lost %+v, want the object and no loss", err, s.platform.Lost("shop.Cart"))
	}
}

// kubectl sends a request to Kubernetes as a user does, and returns the answer. A body is a merge
// patch, which is strategic for a Deployment.
func (s *site) kubectl(method, object, body string) string {
	s.t.Helper()
	group, patch := "/apis/apps/v1", "application/strategic-merge-patch+json"
	if strings.HasPrefix(object, "classruntimes") {
		group, patch = "/apis/oaas.io/v1alpha1", "application/merge-patch+json"
	}
	r := httptest.NewRequestWithContext(s.t.Context(), method, group+"/namespaces/edge/"+object, strings.NewReader(body))
	r.Header.Set("Content-Type", patch)
	answer := httptest.NewRecorder()
	if s.ServeHTTP(answer, r); answer.Code != http.StatusOK {
		s.t.Errorf("%s %s: got %d %s", method, object, answer.Code, answer.Body)
	}
	return answer.Body.String()
}

// cartUnit returns unit "u" with the functions f0, f1 and so on. Each is described like a ReplicaSet
// of the simulator: its image or the URL of its module, its Secrets, and "pull:NAME".
func cartUnit(functions ...string) model.DeploymentUnit {
	unit := model.DeploymentUnit{
		ID: "u", DeploymentKey: "cart", PackageName: "shop", ClassKey: "Cart", TargetEnv: "edge", TargetCluster: "edge",
		ODGM: &model.UnitODGM{Collections: []string{"shop.Cart"}, NodeID: 7, EnvNodeIDs: map[string][]uint64{"edge": {7}}},
	}
	for i, described := range functions {
		words := strings.Fields(described)
		f := model.FunctionDeploymentSpec{FunctionKey: fmt.Sprintf("f%d", i), ProvisionConfig: &model.ProvisionConfig{ContainerImage: &words[0]}}
		if strings.HasPrefix(words[0], "oci://") {
			f.ProvisionConfig = &model.ProvisionConfig{WasmModuleURL: &words[0]}
		}
		for _, word := range words[1:] {
			if name, pull := strings.CutPrefix(word, "pull:"); pull {
				f.PullSecrets = append(f.PullSecrets, name)
			} else {
				f.Secrets = append(f.Secrets, word)
			}
		}
		unit.Functions = append(unit.Functions, f)
		unit.FunctionBindings = append(unit.FunctionBindings, model.FunctionBinding{Name: f.FunctionKey, FunctionKey: f.FunctionKey})
	}
	return unit
}
