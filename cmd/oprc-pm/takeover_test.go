//go:build !quick

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// legacyPlatform simulates a platform with the legacy package manager and its etcd. That program knows only
// the documents and the ids of its units.
type legacyPlatform struct {
	t        *testing.T
	etcd     *clientv3.Client
	prefix   string
	platform *sim.Platform
	clusters map[string]*sim.Server
	environ  []string
	config   string
	made     int
}

func newLegacyPlatform(t *testing.T, clusters ...string) *legacyPlatform {
	t.Helper()
	servers := testetcd.Start(t, 1)
	f := &legacyPlatform{
		t: t, etcd: servers.Client(), prefix: "/oaas/pm/", clusters: map[string]*sim.Server{},
		platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: 10 * time.Millisecond}),
		environ:  []string{"STORAGE_TYPE=etcd", "ETCD_ENDPOINTS=" + servers.Endpoints()[0]},
	}
	config := "crm:\n  health_check_interval: 1s\n  drift: {interval: 1s}\n  clusters:\n"
	for _, name := range clusters {
		f.clusters[name] = sim.StartForTest(t, sim.Config{Name: name, Platform: f.platform})
		access := filepath.Join(t.TempDir(), "kubeconfig")
		if err := f.clusters[name].WriteKubeconfig(access); err != nil {
			t.Fatal(err)
		}
		config += fmt.Sprintf("    %s: {base_url: %q, protocol: grpc, kubernetes: {kubeconfig: %q}}\n", name, f.clusters[name].GRPCURL(), access)
	}
	f.config = tempFile(t, "config.yaml", config)
	f.write("packages/shop", f.shop("img:1"))
	return f
}

func (f *legacyPlatform) write(key, value string) {
	f.t.Helper()
	if _, err := f.etcd.Put(f.t.Context(), f.prefix+key, value); err != nil {
		f.t.Fatal(err)
	}
}

func (f *legacyPlatform) read(key string) string {
	f.t.Helper()
	resp, err := f.etcd.Get(f.t.Context(), f.prefix+key)
	if err != nil {
		f.t.Fatal(err)
	}
	if len(resp.Kvs) == 0 {
		return ""
	}
	return string(resp.Kvs[0].Value)
}

func functionOf(image string) string {
	return fmt.Sprintf(`"provision_config":{"container_image":%q,"port":null,"max_concurrency":0,"need_http2":false},"config":{"HTTP_PORT":"80"}`, image)
}

func (f *legacyPlatform) shop(image string) string {
	return `{"name":"shop","version":null,"metadata":{"author":null,"description":null,"tags":[]},"classes":[{"key":"Cart","description":null,` +
		`"state_spec":{"consistency_model":"STRONG","persistent":false,"serialization_format":""},"function_bindings":[` +
		`{"name":"add","function_key":"Cart.add","access_modifier":"PUBLIC","stateless":false,"parameters":[]},` +
		`{"name":"drop","function_key":"Cart.add","access_modifier":"PUBLIC","stateless":false,"parameters":[]}]}],` +
		`"functions":[{"key":"Cart.add","function_type":"CUSTOM","description":null,` + functionOf(image) + `}],"dependencies":[],"deployments":[]}`
}

// deploy is what a POST of a deployment does: document, units, mappings.
func (f *legacyPlatform) deploy(key, image string, clusters ...string) {
	f.t.Helper()
	f.made++
	nodes := map[string][]uint64{}
	for i, cluster := range clusters {
		nodes[cluster] = []uint64{uint64(100*f.made + i)} //nolint:gosec // small
	}
	function := `{"function_key":"Cart.add","description":null,"available_location":null,"qos_requirement":null,` + functionOf(image) + `}`
	named, err := json.Marshal(clusters)
	ids, err2 := json.Marshal(nodes)
	if err != nil || err2 != nil {
		f.t.Fatal(err, err2)
	}
	f.write("deployments/"+key, fmt.Sprintf(`{"key":%q,"package_name":"shop","class_key":"Cart","target_envs":%s,"functions":[%s,%s],`+
		`"nfr_requirements":{"min_throughput_rps":null,"availability":null,"cpu_utilization_target":null},"condition":"PENDING",`+
		`"odgm":{"collections":["shop.Cart"],"replica_count":%d,"env_node_ids":%s,"log":"info"},"updated_at":%q}`,
		key, named, function, function, len(clusters), ids, time.Now().UTC().Format(time.RFC3339Nano)))
	for i, cluster := range clusters {
		unit := model.DeploymentUnit{
			ID: fmt.Sprintf("cart-%08d", 10*f.made+i), PackageName: "shop", ClassKey: "Cart", TargetEnv: cluster,
			Functions: []model.FunctionDeploymentSpec{{FunctionKey: "Cart.add", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}}},
			FunctionBindings: []model.FunctionBinding{
				{Name: "add", FunctionKey: "Cart.add", AccessModifier: model.AccessPublic}, {Name: "drop", FunctionKey: "Cart.add", AccessModifier: model.AccessPublic},
			},
			ODGM: &model.UnitODGM{Collections: []string{"shop.Cart"}, EnvNodeIDs: nodes, NodeID: nodes[cluster][0]},
		}
		if err := f.clusters[cluster].InjectUnit(unit); err != nil {
			f.t.Fatal(err)
		}
		f.write("deployments/"+key+"/clusters/"+cluster, unit.ID)
	}
}

// node runs a node of ours until stop is called.
func (f *legacyPlatform) node() (url string, stop func()) {
	f.t.Helper()
	dir := f.t.TempDir()
	node := inBackground(f.t, f.environ, serverArgs(dir, "--config", f.config)...)
	url = "http://" + awaitReadyFile(f.t, filepath.Join(dir, "ready.json")).HTTPAddr
	return url, func() {
		if code := node.end(f.t); code != cli.ExitOK {
			f.t.Fatalf("the node ended with %d: %s", code, node.err.String())
		}
	}
}

// settled waits until a deployment runs as it is wanted, in the units that a node knows.
func (f *legacyPlatform) settled(url, key string, ids ...string) {
	f.t.Helper()
	waitFor(f.t, key+" runs", func() error {
		var d struct {
			model.Deployment
		}
		got := oprc(f.t, url, "", "get", "deployment", key, "-o", "json")
		if err := json.Unmarshal([]byte(got.out), &d); err != nil {
			return fmt.Errorf("%w: %s %s", err, got.out, got.err)
		}
		if d.Condition != model.DeploymentRunning || d.ObservedGeneration != d.Generation {
			return fmt.Errorf("it is %+v", d.DeploymentObserved)
		}
		for name := range f.clusters {
			units := oprc(f.t, url, "", "get", "units", "--cluster", name).out
			ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return strings.Contains(units, id) })
		}
		if len(ids) > 0 {
			return fmt.Errorf("units %v are not recorded", ids)
		}
		return nil
	})
}

// untouched checks that no cluster was asked to make or end a unit.
func (f *legacyPlatform) untouched() {
	f.t.Helper()
	for name, cluster := range f.clusters {
		for _, call := range cluster.Calls(0) {
			if call.Name == "deploy" || call.Name == "delete" {
				f.t.Errorf("cluster %s was asked: %s %s", name, call.Name, call.Unit)
			}
		}
	}
	if got := f.platform.Lost("shop.Cart"); got != (sim.Losses{}) {
		f.t.Errorf("lost %+v, want nothing; ended: %+v", got, f.platform.EndedGrids())
	}
}

// TestTakeoverForthAndBack switches from the legacy package manager to our nodes, back, and forward
// again. No unit stops, and each program sees the other's changes.
func TestTakeoverForthAndBack(t *testing.T) {
	t.Parallel()
	f := newLegacyPlatform(t, "a", "b")
	f.deploy("cart", "img:1", "a", "b")
	for i := range 20 {
		waitFor(t, "an object is stored", func() error { return f.clusters["a"].Gateway().Put("shop.Cart", fmt.Sprint("o", i), []byte("1")) })
	}
	plan := func(args ...string) result {
		return runIn(t.Context(), f.environ, "", append([]string{"takeover", "plan", "--config", f.config}, args...)...)
	}
	got := plan().want(t, cli.ExitOK).out
	contains(t, got, "cart-00000010", "kept", "all stays as it is")
	if f.read("system/head") != "" {
		t.Error("the plan wrote something")
	}

	url, stop := f.node()
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	// As its user wrote it, long ago.
	file := "deployments:\n- {key: cart, package_name: shop, class_key: Cart, target_envs: [a, b]}\n"
	oprc(t, url, file, "apply", "-f", "-").want(t, cli.ExitOK)
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	oprc(t, url, f.shop("img:2"), "apply", "-f", "-").want(t, cli.ExitOK)
	for name, cluster := range f.clusters {
		waitFor(t, name+" runs the new image", func() error {
			answer, err := cluster.Gateway().Invoke("shop.Cart", "o1", "add")
			if err == nil && answer.Image != "img:2" {
				err = fmt.Errorf("it runs %s", answer.Image)
			}
			return err
		})
	}
	f.settled(url, "cart")
	stop()
	f.untouched()

	plan("--back").want(t, cli.ExitOK)
	if id := f.read("deployments/cart/clusters/b"); id != "cart-00000011" {
		t.Errorf("the earlier package manager finds %q in b", id)
	}
	if document := f.read("deployments/cart"); !strings.Contains(document, `"target_envs":["a","b"]`) {
		t.Errorf("it finds the document %s", document)
	}
	f.deploy("later", "img:2", "b")

	url, stop = f.node()
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	f.settled(url, "later", "cart-00000020")
	f.untouched()
	runIn(t.Context(), f.environ, "", "takeover", "finish").want(t, cli.ExitOK)
	waitFor(t, "nothing is kept for it any more", func() error {
		if id := f.read("deployments/cart/clusters/a"); id != "" {
			return fmt.Errorf("there is %s", id)
		}
		return nil
	})
	stop()
	contains(t, plan("--back").want(t, cli.ExitConflict).out, "the takeover was finished")
	f.untouched()
}

// delete is what a DELETE of a deployment does, when the clusters don't answer: they keep the units.
func (f *legacyPlatform) delete(key string) {
	f.t.Helper()
	for _, gone := range []struct {
		key  string
		opts []clientv3.OpOption
	}{{key: key}, {key + "/clusters/", []clientv3.OpOption{clientv3.WithPrefix()}}} {
		if resp, err := f.etcd.Delete(f.t.Context(), f.prefix+"deployments/"+gone.key, gone.opts...); err != nil || resp.Deleted == 0 {
			f.t.Fatalf("delete %s: %+v, %v", gone.key, resp, err)
		}
	}
}

// TestTakeoverAfterDeletions: what the earlier package manager deletes, while nodes run and while
// it is alone, is deleted, and units that it left running end.
func TestTakeoverAfterDeletions(t *testing.T) {
	t.Parallel()
	f := newLegacyPlatform(t, "a", "b")
	f.deploy("cart", "img:1", "a", "b")
	f.deploy("alone", "img:1", "b")
	f.deploy("beside", "img:1", "a")
	url, stop := f.node()
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	f.settled(url, "alone", "cart-00000020")
	f.settled(url, "beside", "cart-00000030")
	f.delete("beside")
	gone := func(key, unit string) {
		t.Helper()
		waitFor(t, key+" is gone", func() error {
			if got := oprc(t, url, "", "get", "deployment", key); got.code != cli.ExitNotFound {
				return fmt.Errorf("it is there: %s", got.out)
			}
			if units := oprc(t, url, "", "drift").out; strings.Contains(units, unit) {
				return fmt.Errorf("its unit is there: %s", units)
			}
			return nil
		})
	}
	gone("beside", "cart-00000030")
	stop()

	f.delete("alone")
	got := runIn(t.Context(), f.environ, "", "takeover", "plan", "--config", f.config).want(t, cli.ExitOK).out
	contains(t, got, "cart-00000020", "deleted", "cart-00000011", "kept", "nothing was changed")
	url, stop = f.node()
	defer stop()
	gone("alone", "cart-00000020")
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	for name, want := range map[string]string{"a": "cart-00000030", "b": "cart-00000020"} {
		for _, call := range f.clusters[name].Calls(0) {
			if call.Name == "deploy" || call.Name == "delete" && call.Unit != want {
				t.Errorf("cluster %s was asked: %s %s", name, call.Name, call.Unit)
			}
		}
	}
}

// TestTakeoverByHand: a unit with an unknown owner can be assigned to its deployment, and a held
// unit can be deleted.
func TestTakeoverByHand(t *testing.T) {
	t.Parallel()
	f := newLegacyPlatform(t, "a", "b")
	f.deploy("cart", "img:1", "a", "b")
	takeover := func(args ...string) result {
		return runIn(t.Context(), f.environ, "", append([]string{"takeover"}, append(args, "--config", f.config)...)...)
	}
	if _, err := f.etcd.Delete(t.Context(), f.prefix+"deployments/cart/clusters/b"); err != nil {
		t.Fatal(err)
	}
	contains(t, takeover("plan").want(t, cli.ExitConflict).out, "left", "new")
	takeover("claim", "cart", "none").want(t, cli.ExitNotFound)
	takeover("claim", "cart", "cart-00000010").want(t, cli.ExitConflict)
	takeover("claim", "other", "cart-00000011").want(t, cli.ExitConflict)
	takeover("claim", "cart", "cart-00000011").want(t, cli.ExitOK)
	takeover("plan").want(t, cli.ExitOK)
	url, stop := f.node()
	f.settled(url, "cart", "cart-00000010", "cart-00000011")
	oprc(t, url, "", "takeover", "end", "cart-00000010").want(t, cli.ExitConflict)
	stop()
	f.untouched()

	f.deploy("cart", "img:1", "a", "b") // once more: it forgets the units that are there
	url, stop = f.node()
	defer stop()
	f.settled(url, "cart", "cart-00000010", "cart-00000020", "cart-00000021")
	oprc(t, url, "", "takeover", "end", "cart-00000010").want(t, cli.ExitOK)
	waitFor(t, "the unit is gone", func() error {
		if units := oprc(t, url, "", "get", "units").out; strings.Contains(units, "cart-00000010") || !strings.Contains(units, "cart-00000011") || !strings.Contains(units, "cart-00000020") {
			return fmt.Errorf("there are\n%s", units)
		}
		return nil
	})
	oprc(t, url, "", "takeover", "end", "cart-00000010").want(t, cli.ExitNotFound)
}

// TestTakeoverCopy: what an earlier package manager holds in memory comes to etcd by its API,
// and its modules to a node.
func TestTakeoverCopy(t *testing.T) {
	t.Parallel()
	f := newLegacyPlatform(t, "a")
	f.deploy("cart", "img:1", "a")
	document := f.read("deployments/cart")
	id := modules.IDOf([]byte("module"))
	loaded := make(chan string, 1)
	old := http.NewServeMux()
	for path, answer := range map[string]string{
		"GET /api/v1/packages": "[" + f.shop("img:1") + "]", "GET /api/v1/deployments": "[" + document + "]",
		"GET /api/v1/deployments/cart/cluster-mappings": `{"deployment_key":"cart","cluster_ids":{"a":"cart-00000010"},"env_ids":{"a":"cart-00000010"}}`,
		"GET /api/v1/artifacts":                         `[{"id":"` + id + `","size":6}]`, "GET /api/v1/artifacts/" + id: "module",
	} {
		old.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) })
	}
	old.HandleFunc("PUT /api/v1/artifacts/"+id, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		loaded <- string(body)
	})
	server := httptest.NewServer(old)
	defer server.Close()
	takeover := func(args ...string) result {
		return runIn(t.Context(), f.environ, "", append([]string{"takeover"}, append(args, "--config", f.config)...)...)
	}
	if _, err := f.etcd.Delete(t.Context(), f.prefix, clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	contains(t, takeover("copy", "--from", server.URL).want(t, cli.ExitOK).out, "1 packages, 1 deployments and the ids of 1 units")
	if got := f.read("deployments/cart"); got != document {
		t.Errorf("etcd holds %s, want %s", got, document)
	}
	takeover("plan").want(t, cli.ExitOK)
	f.write("deployments/cart", "{}")
	contains(t, takeover("copy", "--from", server.URL).want(t, cli.ExitConflict).err, "deployments/cart")
	takeover("copy").want(t, cli.ExitUsage)

	folder := t.TempDir()
	takeover("copy", "--artifacts", folder, "--from", server.URL).want(t, cli.ExitOK)
	takeover("copy", "--artifacts", folder, "--to", server.URL).want(t, cli.ExitOK)
	if got := <-loaded; got != "module" {
		t.Errorf("the node got %q", got)
	}
}
