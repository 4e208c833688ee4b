package dispatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

// patience bounds every wait for a condition.
const patience = time.Minute

// never is longer than any test, also in synthetic time.
const never = 100 * 365 * 24 * time.Hour

// until polls a condition, less often as time passes.
func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for begun := time.Now(); !condition(); <-time.After(max(2*time.Millisecond, min(time.Since(begun)/20, 20*time.Millisecond))) {
		if time.Since(begun) > patience {
			t.Fatalf("waited in vain for: %s", what)
		}
	}
}

// fencedStore refuses the writes of deposed leaders, which a memory store, whose
// term never changes, cannot do.
type fencedStore struct {
	*memory.Store
	term atomic.Uint64
}

func (s *fencedStore) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if req.LeaderTerm != 0 && req.LeaderTerm < s.term.Load() {
		return storage.Result{}, model.Errorf(model.CodeConflict, "the leader of term %d was deposed", req.LeaderTerm)
	}
	return s.Store.Apply(ctx, req)
}

// switches is a gate that tests open and close.
type switches struct {
	mu      sync.Mutex
	closed  map[string]bool
	reports map[string]int
	failed  map[string]int
}

func (g *switches) Allow(cluster string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.closed[cluster]
}

func (g *switches) Report(cluster string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reports[cluster]++
	if err != nil {
		g.failed[cluster]++
	}
}

func (g *switches) set(cluster string, closed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed[cluster] = closed
}

// world is a store with its inventory, simulated clusters and leader runs. It belongs into a bubble of
// synctest, where the real clients reach the clusters through a network in memory.
type world struct {
	t         *testing.T
	store     *fencedStore
	inventory *inventory.Inventory
	sims      map[string]*sim.Server
	network   *testnet.Network
	fleet     *crm.Fleet
	gate      *switches
	cfg       Config
	crm       crm.Config
	policy    plan.Policy
	logger    *slog.Logger
	protocol  model.ClusterProtocol
	// specs are what is special about clusters.
	specs map[string]model.Cluster
	// direct: the leader calls the handlers of the clusters, without clients and connections.
	direct bool
	// unprobed: clusters are registered without having been probed.
	unprobed bool
	// now is the leaders' wall clock (nil: the real one). through is how they reach the store (nil:
	// directly).
	now     func() time.Time
	through func(Store) Store

	// lag is the leaders' Deps.Lag.
	lag func() time.Duration
	// backUpBefore is their Deps.BackUpBefore.
	backUpBefore func(ctx context.Context, deployment, cluster string, revision uint64) error

	// stopLeader is set by watched.
	stopLeader func()

	// loaded is the last result of situation.
	loaded atomic.Pointer[decision.Stored]

	mu   sync.Mutex
	last *Dispatcher
}

type option func(*world, map[string]*sim.Config)

func withSim(name string, change func(*sim.Config)) option {
	return func(_ *world, sims map[string]*sim.Config) {
		if sims[name] == nil {
			sims[name] = &sim.Config{Name: name}
		}
		change(sims[name])
	}
}

// withClusters adds clusters to a and b.
func withClusters(names ...string) option {
	return func(_ *world, sims map[string]*sim.Config) {
		for _, name := range names {
			sims[name] = &sim.Config{Name: name}
		}
	}
}

func withConfig(change func(*Config)) option {
	return func(w *world, _ map[string]*sim.Config) { change(&w.cfg) }
}

func withTurns(turns int) option { return withConfig(func(c *Config) { c.CallSlots = turns }) }

func withConcurrency(name string, limit uint32) option {
	return withSpec(name, func(c *model.Cluster) { c.MaxConcurrency = &limit })
}

func withTimeout(name string, timeout model.Duration) option {
	return withSpec(name, func(c *model.Cluster) { c.Timeout = &timeout })
}

func withSpec(name string, change func(*model.Cluster)) option {
	return func(w *world, _ map[string]*sim.Config) {
		spec := w.specs[name]
		change(&spec)
		w.specs[name] = spec
	}
}

// onLoopback gives the clusters real sockets. Such a world runs in real time, outside a bubble.
func onLoopback(w *world, _ map[string]*sim.Config) { w.network, w.crm.Defaults.Dialer = nil, nil }

func overGRPC(w *world, _ map[string]*sim.Config) { w.protocol = model.ProtocolGRPC }

// newWorld builds clusters a and b that run units at once, and package shop.
func newWorld(t *testing.T, options ...option) *world {
	t.Helper()
	w := &world{
		t: t, sims: map[string]*sim.Server{}, specs: map[string]model.Cluster{}, protocol: model.ProtocolHTTP,
		cfg: DefaultConfig(), crm: crm.DefaultConfig(), policy: plan.DefaultPolicy(),
		store:  &fencedStore{Store: memory.New(fsm.NewMachine())},
		gate:   &switches{closed: map[string]bool{}, reports: map[string]int{}, failed: map[string]int{}},
		logger: slog.New(slog.DiscardHandler),
	}
	if os.Getenv("CRM_TEST_LOG") != "" {
		w.logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	w.network = new(testnet.Network)
	w.crm.Defaults.Dialer = w.network
	t.Cleanup(func() { _ = w.store.Close() })
	d := &w.cfg
	d.PollMin, d.PollMax, d.SettledPollInterval = 2*time.Millisecond, 20*time.Millisecond, 30*time.Millisecond
	d.CopyPeriod, d.GridShutdownTime, d.InspectDelay = 0, 0, 0
	d.BackoffMin, d.BackoffMax, d.BackoffLong = 5*time.Millisecond, 50*time.Millisecond, 100*time.Millisecond
	d.RefusedRetryInterval, d.LateDeployPeriod, d.CoalesceDelay = 30*time.Millisecond, 20*time.Millisecond, time.Millisecond
	configs := map[string]*sim.Config{"a": {Name: "a"}, "b": {Name: "b"}}
	for _, change := range options {
		change(w, configs)
	}
	w.startInventory()
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		w.startSim(name, *configs[name])
	}
	w.putPackage(shop("img:1"))
	return w
}

// startInventory runs the inventory, and a fleet that follows it, until the test
// ends.
func (w *world) startInventory() {
	w.t.Helper()
	fleet, err := crm.NewFleet(w.crm, metrics.NewSet(), w.logger)
	if err != nil {
		w.t.Fatal(err)
	}
	w.fleet = fleet
	w.t.Cleanup(fleet.Close)
	w.inventory = inventory.New(w.store, w.logger, metrics.NewSet())
	w.inventory.Subscribe(func(inventory.Change) {
		if w.direct {
			return // it has a fleet of its own
		}
		var clusters []model.Cluster
		for _, view := range w.inventory.Clusters() {
			clusters = append(clusters, view.Spec)
		}
		if err := fleet.Sync(clusters); err != nil {
			w.t.Errorf("sync fleet: %v", err)
		}
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = w.inventory.Run(ctx) })
	w.t.Cleanup(func() { cancel(); wg.Wait() })
}

// startSim serves a simulated cluster until the test ends, and
// registers it as healthy.
func (w *world) startSim(name string, cfg sim.Config) {
	w.t.Helper()
	if w.direct {
		w.sims[name] = &sim.Server{Sim: sim.New(cfg)}
	} else {
		if w.network != nil {
			cfg.Network = w.network
		}
		w.sims[name] = sim.StartForTest(w.t, cfg)
	}
	if w.specs[name].Kubernetes != nil {
		dir := filepath.Join(w.crm.SecretsDir, name)
		if err := errors.Join(os.MkdirAll(dir, 0o700), w.sims[name].WriteKubeconfig(filepath.Join(dir, "kubeconfig"))); err != nil {
			w.t.Fatal(err)
		}
	}
	w.register(name)
	if !w.unprobed {
		w.healthy(name)
	}
}

// register puts the document of a cluster.
func (w *world) register(name string) {
	w.t.Helper()
	spec := w.specs[name]
	spec.Name, spec.BaseURL, spec.Protocol = name, "http://"+name, w.protocol
	if !w.direct {
		spec.BaseURL = w.sims[name].URL()
	}
	if w.protocol == model.ProtocolGRPC {
		spec.BaseURL = w.sims[name].GRPCURL()
	}
	w.putCluster(spec)
}

func (w *world) putCluster(spec model.Cluster) {
	w.t.Helper()
	spec.ManagedBy = model.ManagedByAPI
	spec.SetDefaults()
	document, err := model.EncodeCluster(spec)
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(storage.PutCluster{Name: spec.Name, Document: document, ManagedBy: spec.ManagedBy})
}

func (w *world) healthy(clusters ...string)   { w.health(model.ClusterHealthy, clusters...) }
func (w *world) unhealthy(clusters ...string) { w.health(model.ClusterUnhealthy, clusters...) }

// health records the health of clusters, as the leader's monitor does, and waits
// until it is known.
func (w *world) health(status string, clusters ...string) {
	w.t.Helper()
	var command storage.RecordClusterHealth
	since := time.Now().UTC()
	for _, name := range clusters {
		nodes := uint32(3)
		command.Clusters = append(command.Clusters, storage.NamedHealth{Name: name, Health: model.ClusterHealth{
			ClusterName: name, Status: status, LastSeen: since, Since: &since, NodeCount: &nodes, ReadyNodes: &nodes,
			InPlace: w.sims[name] != nil && w.sims[name].Vitals().InPlace,
		}})
	}
	result, err := w.store.Apply(w.t.Context(), storage.Request{Command: command})
	if err != nil {
		w.t.Fatal(err)
	}
	if err := w.inventory.WaitFor(w.t.Context(), result.Index); err != nil {
		w.t.Fatal(err)
	}
}

// shop is a package whose class keeps no objects, see keeping.
func shop(image string) model.Package {
	p := model.Package{
		Name: "shop",
		Classes: []model.Class{{
			Key: "Cart",
			FunctionBindings: []model.FunctionBinding{
				{Name: "add", FunctionKey: "Cart.add", AccessModifier: model.AccessPublic, Stateless: true},
			},
		}},
		Functions: []model.Function{{
			Key: "Cart.add", FunctionType: model.FunctionCustom,
			ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image},
		}},
	}
	p.SetDefaults()
	return p
}

// cart is a deployment of shop's class. Its replica count and node ids are
// given, so that a unit does not depend on which other clusters are targets.
func cart(envs ...string) model.Deployment {
	replicas := uint32(2)
	return model.Deployment{
		Key: "cart", PackageName: "shop", ClassKey: "Cart", TargetEnvs: envs,
		ODGM: &model.ODGMDataSpec{ReplicaCount: &replicas},
	}
}

func (w *world) apply(command storage.Command) {
	w.t.Helper()
	if _, err := w.store.Apply(w.t.Context(), storage.Request{Command: command}); err != nil {
		w.t.Fatalf("apply %T: %v", command, err)
	}
}

func (w *world) putPackage(p model.Package) {
	w.t.Helper()
	document, err := model.EncodePackage(p)
	if err != nil {
		w.t.Fatal(err)
	}
	tags, dependencies, classes := p.IndexTerms()
	w.apply(storage.PutPackage{Name: p.Name, Document: document, Tags: tags, Dependencies: dependencies, Classes: classes})
}

func (w *world) put(d model.Deployment) {
	w.t.Helper()
	document, err := model.EncodeDeployment(d)
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(storage.PutDeployment{
		Key: d.Key, Document: document, Package: d.PackageName, Class: d.ClassKey, Environments: d.Environments(),
	})
}

// lead runs a dispatcher as the leader of term; stop ends it and waits.
func (w *world) lead(term uint64) (stop func()) {
	w.t.Helper()
	stop = w.leadStale(term)
	w.store.term.Store(term)
	return stop
}

// leadStale is lead for a leader that does not know that it was deposed.
func (w *world) leadStale(term uint64) (stop func()) {
	w.t.Helper()
	return w.start(w.dispatcher(metrics.NewSet()), term)
}

// start runs a dispatcher until stop is called or the test ends.
func (w *world) start(d *Dispatcher, term uint64) (stop func()) {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { d.Run(ctx, term) })
	stop = func() { cancel(); wg.Wait() }
	w.t.Cleanup(stop)
	return stop
}

func (w *world) dispatcher(set *metrics.Set) *Dispatcher {
	w.t.Helper()
	deps := Deps{
		Store: w.store, Fleet: w.fleet, Inventory: w.inventory, Gate: w.gate, Policy: w.policy, Logger: w.logger, Metrics: set, Now: w.now, LeaderLag: w.lag,
		BackUpBefore: w.backUpBefore,
	}
	if w.direct {
		deps.Fleet = within{w}
	}
	if w.through != nil {
		deps.Store = w.through(w.store)
	}
	cfg := w.cfg
	cfg.ResyncInterval = never // a resync would hide a lost wake-up
	d, err := New(cfg, deps)
	if err != nil {
		w.t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = d
	return d
}

// leader is the dispatcher that was started last, running.
func (w *world) leader() (d *Dispatcher) {
	w.t.Helper()
	until(w.t, "the run is on", func() bool {
		w.mu.Lock()
		d = w.last // another one when leaders come and go
		w.mu.Unlock()
		return d != nil && d.running() != nil
	})
	return d
}

// situation reads what is recorded, as the dispatcher does. Tests poll it, and decoding is slow under the
// race detector, so callers share the result until the next write.
func (w *world) situation(key string) (decision.Stored, bool) {
	w.t.Helper()
	if s := w.loaded.Load(); s != nil && s.Deployment.Key == key && s.Index == w.store.Status().AppliedIndex {
		return *s, true
	}
	r := (&Dispatcher{cfg: w.cfg, deps: Deps{Store: w.store}}).newRun(w.t.Context(), 1)
	found, err := r.records.load(w.t.Context(), []string{key}, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	if len(found) == 0 {
		return decision.Stored{}, false
	}
	w.loaded.Store(&found[0])
	return found[0], true
}

func (w *world) deployment() model.Deployment {
	w.t.Helper()
	s, _ := w.situation("cart")
	return s.Deployment
}

// running waits until the newest generation runs, with nothing left over.
func (w *world) running() {
	w.t.Helper()
	until(w.t, "deployment runs and is settled", func() bool {
		s, exists := w.situation("cart")
		d := s.Deployment
		if !exists || d.ObservedGeneration != d.Generation || d.Condition != model.DeploymentRunning {
			return false
		}
		if sites := d.Sites(); sites != nil {
			return len(s.Units) == int(sites.Total)
		}
		return len(s.Units) == len(d.Status.SelectedEnvs)
	})
}

// events lists the reasons of the events about a deployment, the oldest first.
func (w *world) events(key string) []string {
	w.t.Helper()
	var reasons []string
	for _, event := range w.eventList(key) {
		reasons = append(reasons, event.Reason)
	}
	return reasons
}

func (w *world) eventList(key string) (events []model.Event) {
	w.t.Helper()
	_, err := w.store.View(w.t.Context(), storage.ReadOptions{}, func(reader storage.Reader) error {
		events = nil
		return storage.ScanPrefix(reader, []byte(storage.StoredEventPrefix), func(_, value []byte) (bool, error) {
			event, err := model.ParseEvent(value)
			if event.Kind == model.EventAboutDeployment && event.Name == key {
				events = append(events, event)
			}
			return err == nil, err
		})
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return events
}

// revisions lists the kept revisions of cart, the oldest first.
func (w *world) revisions() []model.Revision {
	w.t.Helper()
	r := (&Dispatcher{cfg: w.cfg, deps: Deps{Store: w.store}}).newRun(w.t.Context(), 1)
	revisions, err := r.records.loadRevisions(w.t.Context(), "cart")
	if err != nil {
		w.t.Fatal(err)
	}
	return revisions
}

// phase waits until the rollout of the newest generation is in a phase.
func (w *world) phase(phase model.RolloutPhase) {
	w.t.Helper()
	until(w.t, "rollout is "+string(phase), func() bool {
		d := w.deployment()
		return d.RolloutStatus != nil && d.RolloutStatus.Generation == d.Generation && d.RolloutStatus.Phase == phase
	})
}

func (w *world) gone() {
	w.t.Helper()
	until(w.t, "deployment is forgotten", func() bool {
		_, exists := w.situation("cart")
		return !exists
	})
}

// unitsIn returns the ids of the units that a cluster runs.
func (w *world) unitsIn(cluster string) []string {
	var ids []string
	for _, unit := range w.sims[cluster].Units() {
		ids = append(ids, unit.Unit.ID)
	}
	return ids
}

// onlyUnitIn returns the id of the one unit that a cluster runs.
func (w *world) onlyUnitIn(cluster string) string {
	w.t.Helper()
	ids := w.unitsIn(cluster)
	if len(ids) != 1 {
		w.t.Fatalf("cluster %s: got units %v, want one", cluster, ids)
	}
	return ids[0]
}

// effects lists what happened in a cluster: "created ID", "deleted ID".
func (w *world) effects(cluster string) []string {
	var effects []string
	for _, call := range w.sims[cluster].Calls(0) {
		if call.Effect == sim.EffectCreated || call.Effect == sim.EffectDeleted {
			effects = append(effects, fmt.Sprintf("%s %s", call.Effect, call.Unit))
		}
	}
	return effects
}

// converged asserts that the records and the clusters agree: no orphan, no
// duplicate, nothing missing.
func (w *world) converged() {
	w.t.Helper()
	s, _ := w.situation("cart")
	recorded := map[string][]string{}
	for _, unit := range s.Units {
		recorded[unit.Cluster] = append(recorded[unit.Cluster], unit.ID)
	}
	for name := range w.sims {
		if got, want := w.unitsIn(name), recorded[name]; !slices.Equal(got, want) {
			w.t.Errorf("cluster %s: got units %v, want those recorded: %v", name, got, want)
		}
	}
}

func condition(t *testing.T, d model.Deployment, kind string) model.Condition {
	t.Helper()
	for _, c := range d.Conditions {
		if c.Type == kind {
			return c
		}
	}
	t.Fatalf("deployment has no condition %s: %+v", kind, d.Conditions)
	return model.Condition{}
}

func contains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("got %q, want it to contain %q", text, part)
	}
}

// progressOf returns the condition Progressing, which is empty if there is none yet.
func progressOf(conditions []model.Condition) model.Condition {
	for _, c := range conditions {
		if c.Type == model.ConditionProgressing {
			return c
		}
	}
	return model.Condition{}
}

// brief shows records as "cluster/id PHASE".
func brief(records []model.UnitStatus) []string {
	var texts []string
	for _, r := range records {
		texts = append(texts, fmt.Sprintf("%s/%s %s", r.Cluster, r.ID, r.Phase))
	}
	return texts
}

// said returns the verdict on a CRM's word.
func said(condition, message string) unitphase.Verdict {
	return unitphase.Decide(unitphase.Facts{Report: &unitphase.Report{Condition: condition, Message: message}})
}
