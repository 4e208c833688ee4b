package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/relay"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

const key, class, site = "till", "shops.Till", "shop"

// world is a leader with the real dispatcher, and a simulated platform that runs till on a volume, in synthetic
// time. good is a backup in which the objects a and z have the value "good".
type world struct {
	*testing.T
	store   *memory.Store
	archive *backup.Archive
	network *testnet.Network
	sim     *sim.Server
	// secrets has the folders with the kubeconfigs of the dispatcher and of the restorer.
	secrets [2]string
	// afterCall, if set, runs when Kubernetes has carried out a call of the restorer, before its answer leaves.
	afterCall atomic.Pointer[func(*http.Request)]
	// relay reaches the cluster as the dispatcher does. depose ends the leader.
	relay  *relay.Relay
	depose func()
	term   uint64
	good   backup.Backup
	// acknowledged are the ids of all objects that a client has written.
	acknowledged []string
}

func inWorld(t *testing.T, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &world{T: t, store: memory.New(fsm.NewMachine()), network: new(testnet.Network), depose: func() {}}
		defer func() { w.depose(); _ = w.store.Close() }()
		w.archive = &backup.Archive{
			Destinations: []backup.Destination{{Destination: destination.NewDirectory(dir), SettingName: "backup.directory"}},
			Store:        w.store, Logger: slog.New(slog.DiscardHandler),
			TempDir: func() (string, error) { return dir, nil }, SpareBytes: func(string) (int64, error) { return 1 << 30, nil },
		}
		w.sim = sim.StartForTest(t, sim.Config{Name: site, Network: w.network, Platform: sim.NewPlatform(sim.PlatformConfig{})})
		watched := w.network.Serve(t, http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
			w.sim.ServeHTTP(to, r)
			if after := w.afterCall.Load(); after != nil {
				(*after)(r)
			}
		}))
		for i, server := range []string{w.sim.URL(), watched} {
			w.secrets[i] = t.TempDir()
			w.must(os.Mkdir(filepath.Join(w.secrets[i], site), 0o700))
			w.must(sim.WriteKubeconfig(filepath.Join(w.secrets[i], site, "kubeconfig"), w.sim.KubeAccess(server)))
		}
		document, err := model.EncodeCluster(w.cluster())
		w.must(err)
		w.apply(storage.PutCluster{Name: site, Document: document, ManagedBy: model.ManagedByAPI})
		w.elect()
		w.deploy("till:1")
		w.set("good")
		w.must(w.sim.Gateway().Put(class, "deleted", []byte("1")))
		w.good = w.backUp()
		test(w)
	})
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) apply(c storage.Command) {
	w.Helper()
	_, err := w.store.Apply(w.Context(), storage.Request{Command: c})
	w.must(err)
}

func (w *world) view(read func(storage.Reader) error) {
	w.Helper()
	_, err := w.store.View(w.Context(), storage.ReadOptions{}, read)
	w.must(err)
}

func (w *world) cluster() model.Cluster {
	c := model.Cluster{Name: site, BaseURL: w.sim.GRPCURL(), Protocol: model.ProtocolGRPC, Kubernetes: &model.ClusterKubernetes{}, ManagedBy: model.ManagedByAPI}
	c.SetDefaults()
	return c
}

// elect replaces the leader with one that knows only the store and the destination.
func (w *world) elect() {
	w.depose()
	w.term++
	set, logger, term := metrics.NewSet(), w.archive.Logger, w.term
	var fleets [2]*crm.Fleet
	for i := range fleets {
		cfg := crm.DefaultConfig()
		cfg.Defaults.Dialer, cfg.SecretsDir = w.network, w.secrets[i]
		var err error
		fleets[i], err = crm.NewFleet(cfg, metrics.NewSet(), logger)
		w.must(err)
		w.must(fleets[i].Sync([]model.Cluster{w.cluster()}))
	}
	inv := inventory.New(w.store, logger, set)
	c, err := control.New(control.DefaultConfig(), control.Deps{Store: w.store, Fleet: fleets[0], Inventory: inv, Logger: logger, Metrics: set})
	w.must(err)
	w.relay = relay.New(fleets[0], inv, relay.DefaultConfig())
	restorer := &Restorer{
		Archive: w.archive, Clusters: relay.New(fleets[1], inv, relay.DefaultConfig()), OnChange: c.QueueReconcile, OnBackup: func(string, model.ObjectBackup) {},
		Grids:     gridsOf(relay.New(fleets[1], inv, relay.DefaultConfig())),
		IsOffline: func(name string) bool { view, _ := inv.Cluster(name); return !plan.Reachable(view.Health) },
	}
	ctx, cancel := context.WithCancel(w.Context())
	var leading sync.WaitGroup
	leading.Go(func() { _ = inv.Run(ctx) })
	wait.On(ctx, inv.Ready()) // a sync with an empty inventory would drop the client that w.relay uses
	leading.Go(func() { c.RunFleetSync(ctx) })
	leading.Go(func() { c.Run(ctx, term) })
	leading.Go(func() { restorer.Lead(ctx, term) })
	w.depose = sync.OnceFunc(func() { cancel(); leading.Wait(); fleets[0].Close(); fleets[1].Close() })
}

// put stores the package with an image, and the deployment. Each further method needs a new unit.
func (w *world) put(image string, methods ...string) {
	p := model.Package{
		Name: "shops", Classes: []model.Class{{Key: "Till", StateSpec: &model.StateSpecification{Persistent: new(true)}}},
		Functions: []model.Function{{Key: "f", FunctionType: model.FunctionCustom, ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}},
	}
	for _, name := range append(methods, "sell") {
		p.Classes[0].FunctionBindings = append(p.Classes[0].FunctionBindings, model.FunctionBinding{Name: name, FunctionKey: "f", AccessModifier: model.AccessPublic})
	}
	p.SetDefaults()
	document, err := model.EncodePackage(p)
	w.must(err)
	w.apply(storage.PutPackage{Name: p.Name, Document: document, Classes: []string{"Till"}})
	w.putDeployment(model.Deployment{Key: key, PackageName: "shops", ClassKey: "Till", TargetEnvs: []string{site}})
}

func (w *world) putDeployment(d model.Deployment) {
	d.SetDefaults()
	document, err := model.EncodeDeployment(d)
	w.must(err)
	w.apply(storage.PutDeployment{Key: key, Document: document, Package: "shops", Class: "Till", Environments: d.Environments()})
}

func (w *world) deploy(image string, methods ...string) {
	w.Helper()
	w.put(image, methods...)
	w.runs(image)
}

// runs waits until the only unit answers with an image, and the dispatcher has seen it.
func (w *world) runs(image string) {
	w.Helper()
	w.until(image+" runs", func(f facts) bool {
		_, isSettled := records.UnitToRestore(f.units)
		answer, err := w.sim.Gateway().Invoke(class, "none", "sell")
		return errors.Join(isSettled, err) == nil && answer.Image == image && f.deployment.Condition == model.DeploymentRunning
	})
}

func (w *world) facts() (f facts) {
	w.view(func(r storage.Reader) (err error) { f, err = readFacts(r, key, site); return err })
	return f
}

func (w *world) until(what string, holds func(facts) bool) facts {
	w.Helper()
	for begun := time.Now(); ; wait.For(w.Context(), max(250*time.Millisecond, time.Since(begun)/10)) {
		f := w.facts()
		if holds(f) {
			return f
		}
		if time.Since(begun) > 30*time.Minute {
			w.Fatalf("waited in vain until %s: the restore is %+v, the units are %+v, the rollout is %+v", what, f.ObjectRestore.ObjectRestore, f.units, f.deployment.RolloutStatus)
		}
	}
}

func (w *world) reaches(step model.RestoreStep) facts {
	w.Helper()
	return w.until("the step is "+string(step), func(f facts) bool { return f.Step == step })
}

// set gives a value to the first and the last object.
func (w *world) set(value string) {
	w.Helper()
	w.must(errors.Join(w.sim.Gateway().Put(class, "a", []byte(value)), w.sim.Gateway().Put(class, "z", []byte(value))))
}

// served returns the value of those objects, or "" if no data grid answers.
func (w *world) served() string {
	if _, err := w.sim.Gateway().List(class); err != nil {
		return ""
	}
	first, errFirst := w.sim.Gateway().Get(class, "a")
	last, errLast := w.sim.Gateway().Get(class, "z")
	if err := errors.Join(errFirst, errLast); err != nil || !bytes.Equal(first, last) {
		return fmt.Sprintf("mixed (%q, %q, %v)", first, last, err)
	}
	return string(first)
}

// use starts a client that reads and writes. stop returns the values that it has seen, each change once.
func (w *world) use() (stop func() []string) {
	ctx, cancel := context.WithCancel(w.Context())
	var using sync.WaitGroup
	var seen []string
	using.Go(func() {
		for more := true; more; more = wait.For(ctx, 700*time.Millisecond) {
			if value := w.served(); value != "" {
				seen = slices.Compact(append(seen, value))
			}
			if id := fmt.Sprint("w", len(w.acknowledged)); w.sim.Gateway().Put(class, id, []byte("1")) == nil {
				w.acknowledged = append(w.acknowledged, id)
			}
		}
	})
	w.Cleanup(func() { cancel(); using.Wait() })
	return func() []string {
		cancel()
		using.Wait()
		return slices.Compact(append(seen, w.served()))
	}
}

func gridsOf(clusters *relay.Relay) *grids.Service {
	return grids.NewService(nil, clusters, func(string) (model.Cluster, bool) { return model.Cluster{}, true }, metrics.NewSet())
}

// backUp makes a backup of the live objects.
func (w *world) backUp() backup.Backup {
	w.Helper()
	f := w.facts()
	grid, err := w.relay.RunningGrid(w.Context(), f.units[0])
	w.must(err)
	live, err := gridsOf(w.relay).OpenIsolated(w.Context(), key, grid, nil)
	w.must(err)
	defer live.Close()
	made, _, err := w.archive.BackUpOnRequest(w.Context(), &backup.Subject{Deployment: f.deployment, Owner: f.presentOwner}, site, func(ctx context.Context, to objects.Output) (int, error) {
		return live.ExportAll(ctx, to, func() error { return nil })
	})
	w.must(err)
	return w.backup(made.ID)
}

func (w *world) backups() []backup.Backup {
	all, err := w.archive.List(w.Context(), key, "")
	w.must(err)
	return all
}

func (w *world) backup(id string) backup.Backup {
	w.Helper()
	all := w.backups()
	at := slices.IndexFunc(all, func(b backup.Backup) bool { return b.ID == id })
	if at < 0 {
		w.Fatalf("there is no backup %q", id)
	}
	return all[at]
}

// request stores a restore as the API does.
func (w *world) request(b backup.Backup) model.ObjectRestore {
	w.Helper()
	f := w.facts()
	unit, err := records.UnitToRestore(f.units)
	w.must(err)
	claims, err := w.relay.ClaimsForRestore(w.Context(), unit)
	w.must(err)
	var next storage.ObjectRestore
	w.view(func(r storage.Reader) (err error) {
		next, err = records.New(r, &f.deployment, unit, b, claims)
		return err
	})
	command, err := records.RequestCommand(f.ObjectRestore, &next, "")
	w.must(err)
	w.apply(command)
	return next.ObjectRestore
}

// restore waits until a restore is done, and the unit runs on its claim.
func (w *world) restore(b backup.Backup) facts {
	w.Helper()
	w.request(b)
	return w.restored()
}

func (w *world) restored() facts {
	w.Helper()
	return w.until("the unit runs on the new claim", func(f facts) bool {
		unit := f.newestUnit()
		return f.Step == model.RestoreDone && unit.Phase == model.UnitRunning && unit.LiveClaim() == f.Claim
	})
}

// hasLostNothing checks that each acknowledged write is served, or is in a backup.
func (w *world) hasLostNothing() {
	w.Helper()
	w.backUp()
	kept := map[string]bool{}
	for _, b := range w.backups() {
		var file bytes.Buffer
		export, err := w.archive.VerifyAndOpen(w.Context(), b)
		w.must(err)
		w.must(export(w.Context(), &file))
		reader := objects.NewReader(&file)
		for o, err := reader.Next(); err == nil; o, err = reader.Next() {
			kept[o.ID] = true
		}
	}
	if lost := slices.DeleteFunc(slices.Clone(w.acknowledged), func(id string) bool { return kept[id] }); len(lost) > 0 || len(w.acknowledged) == 0 {
		w.Errorf("of %d acknowledged writes, these are lost: %v", len(w.acknowledged), lost)
	}
}

// inKubernetes returns the annotations of the objects of a kind, by name.
func (w *world) inKubernetes(root, kind string) map[string]map[string]string {
	w.Helper()
	request, err := http.NewRequestWithContext(w.Context(), http.MethodGet, w.sim.URL()+root+"/namespaces/"+site+"/"+kind, http.NoBody)
	w.must(err)
	response, err := w.network.Transport().RoundTrip(request)
	w.must(err)
	defer response.Body.Close()
	var list struct {
		Items []struct {
			Metadata struct {
				Name        string            `json:"name"`
				Annotations map[string]string `json:"annotations"`
			} `json:"metadata"`
		} `json:"items"`
	}
	w.must(json.NewDecoder(response.Body).Decode(&list))
	found := map[string]map[string]string{}
	for _, item := range list.Items {
		found[item.Metadata.Name] = item.Metadata.Annotations
	}
	return found
}

// isTidy checks that exactly the unit's claim is live, and that nothing is left of an isolated data grid or of a
// claim that was not switched to.
func (w *world) isTidy() {
	w.Helper()
	wait.For(w.Context(), 5*time.Second) // Kubernetes keeps a deleted claim until its pod has ended
	unit := w.facts().units[0]
	claims := w.inKubernetes("/api/v1", "persistentvolumeclaims")
	for name, annotations := range claims {
		if want := map[bool]string{false: "replaced"}[name == unit.LiveClaim()]; annotations["oprc-pm/aside"] != want {
			w.Errorf("the unit runs on %s, and the claims are %v", unit.LiveClaim(), claims)
		}
	}
	if _, isLeft := w.inKubernetes("/apis/apps/v1", "deployments")[unit.Volume.Claim+"-isolated"]; isLeft {
		w.Error("the isolated data grid is left")
	}
}
