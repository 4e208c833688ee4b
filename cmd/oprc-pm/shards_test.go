package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// These tests follow the routes for objects to the data grids of two simulated clusters.

// twoGrids is a node with the clusters east and west on one platform.
type twoGrids struct {
	*testing.T
	server   string
	clusters map[string]*sim.Server
	objects  client.Objects
}

func startTwoGrids(t *testing.T) twoGrids {
	t.Helper()
	w := twoGrids{T: t, clusters: map[string]*sim.Server{}}
	platform, secrets := sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond}), t.TempDir()
	node, _ := startNodeWith(t, func(c *config.Config) { c.CRM.SecretsDir = secrets })
	w.server = "http://" + node.Addresses().HTTPAddr
	for _, name := range []string{"east", "west"} {
		cluster := startSim(t, sim.Config{Name: name, Platform: platform})
		if err := errors.Join(os.Mkdir(filepath.Join(secrets, name), 0o700), cluster.WriteKubeconfig(filepath.Join(secrets, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		oprc(t, w.server, "", "create", "cluster", name, "--url", cluster.GRPCURL(), "--kubernetes").want(t, cli.ExitOK)
		w.clusters[name] = cluster
	}
	c, err := client.New(client.Config{Servers: []string{w.server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	w.objects = c.Objects
	return w
}

// apply applies the deployment d with some fields, in YAML.
func (w twoGrids) apply(fields string, flags ...string) result {
	w.Helper()
	const shop = "name: shop\nclasses: [{key: C, state_spec: {persistent: false}, function_bindings: [{name: f, function_key: f}]}]\nfunctions: [{key: f, provision_config: {container_image: 'f:1'}}]\n"
	return oprc(w.T, w.server, shop+"deployments: [{key: d, class_key: C, "+fields+"}]", append([]string{"apply", "-f", "-", "--wait=1m"}, flags...)...)
}

// run runs a command whose arguments have no spaces.
func (w twoGrids) run(command string) result {
	w.Helper()
	return oprc(w.T, w.server, "", strings.Fields(command)...)
}

// fill imports an object into both partitions of the collections a and b, and returns their export.
func (w twoGrids) fill(id string, opts ...client.Option) string {
	w.Helper()
	var batch []model.Object
	lines := []byte(`{"oprc_pm_export":1,"deployment":"d","collections":["a","b"]}` + "\n")
	for i, collection := range []string{"", "", "b", "b"} {
		o := model.Object{ID: id, Collection: collection, Partition: uint32(i % 2), Entries: map[string]model.ObjectValue{"Tag": {Data: fmt.Appendf(nil, `"<%d>"`, i)}}}
		batch, lines = append(batch, o), append(o.AppendJSON(lines), '\n')
	}
	if result, err := w.objects.Import(w.Context(), "d", batch, opts...); err != nil || result.Written != len(batch) {
		w.Fatalf("got %+v, %v", result, err)
	}
	return string(lines) + `{"count":4}` + "\n"
}

// export returns an export, followed by its error.
func (w twoGrids) export(opts ...client.Option) string {
	var out strings.Builder
	if _, err := w.objects.Export(w.Context(), "d", &out, opts...); err != nil {
		out.WriteString(err.Error())
	}
	return out.String()
}

// cutOff makes the Kubernetes of a cluster refuse to list pods.
func (w twoGrids) cutOff(cluster string) {
	w.clusters[cluster].SetFaults(sim.Faults{Calls: []string{"kube-list"}, Status: 500})
}

const fourShards = "odgm: {collections: [a, b], partition_count: 2"

// Fault: each cluster holds one of two partitions, and then one cluster does not answer.
// Expected: an export is whole, also with a cluster, or fails before its first line.
func TestPartitionsAreReadWhereTheyAreHeld(t *testing.T) {
	inBubble(t, testPartitionsAreReadWhereTheyAreHeld)
}

func testPartitionsAreReadWhereTheyAreHeld(t *testing.T) {
	w := startTwoGrids(t)
	w.apply("target_envs: [east, west], "+fourShards+", replica_count: 1}").want(t, cli.ExitOK)
	whole := w.fill("o")
	equal(t, w.export(), whole)
	if got := w.run("objects export d --cluster west"); got.out != whole || strings.Contains(got.err, "warning") {
		t.Errorf("got %s%s with a cluster", got.out, got.err)
	}
	if o, err := w.objects.Get(t.Context(), "d", model.ObjectRef{ID: "O", Collection: "b", Partition: 1}); err != nil || string(o.Entries["Tag"].Data) != `"<3>"` {
		t.Errorf("got %+v, %v", o, err)
	}
	w.cutOff("west")
	for _, got := range []string{w.export(), w.export(client.InCluster("east"))} {
		if !strings.Contains(got, "cluster west") || strings.Contains(got, "oprc_pm_export") || strings.Contains(got, "--cluster") {
			t.Errorf("got %s without west", got)
		}
	}
}

func TestClustersThatHoldTheSamePartitions(t *testing.T) {
	t.Parallel()
	t.Run("copies", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			w := startTwoGrids(t)
			w.apply("target_envs: [east, west], "+fourShards+"}").want(t, cli.ExitOK)
			whole := w.fill("o", client.InCluster("west"))
			equal(t, w.export(), whole)
			w.cutOff("east")
			contains(t, w.export(), "cluster east", "add --cluster west")
			equal(t, w.export(client.InCluster("west")), whole)
			contains(t, w.run("objects export d --cluster west").want(t, cli.ExitOK).err, "only the copies in cluster west", "east")
		})
	})
	t.Run("apart", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			w := startTwoGrids(t)
			w.apply("target_envs: [east, west], "+fourShards+", shard_type: none}").want(t, cli.ExitOK)
			east, west := w.fill("e", client.InCluster("east")), w.fill("w", client.InCluster("west"))
			contains(t, w.export(), "east, west each have their own objects", "--cluster", "an export of its own")
			equal(t, w.export(client.InCluster("east")), east)
			equal(t, w.export(client.InCluster("west")), west)
			contains(t, w.run("objects export d --cluster east").want(t, cli.ExitOK).err, "lacks the objects in west", "--cluster")
			w.cutOff("east")
			contains(t, w.export(), "cluster east", "add --cluster west")
		})
	})
}

// Fault: the loss of the objects is allowed, but the old data grid still runs, because the rollout is
// paused or the cluster that takes over cannot start its unit.
// Expected: an export can read the old data grid, and an import refuses it.
func TestAnImportRefusesADataGridThatWillEnd(t *testing.T) {
	t.Parallel()
	const apart = fourShards + ", shard_type: none"
	refused := func(w twoGrids, whole string) {
		w.Helper()
		equal(w.T, w.export(client.InCluster("east")), whole)
		got := oprc(w.T, w.server, `{"id":"late"}`, "objects", "import", "d", "-f", "-", "--cluster", "east").want(w.T, cli.ExitConflict)
		contains(w.T, got.err, "a change will end the data grid in cluster east")
	}
	t.Run("paused", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			w := startTwoGrids(t)
			w.apply("target_envs: [east], "+apart+"}").want(t, cli.ExitOK)
			whole := w.fill("o")
			w.run("rollout pause d").want(t, cli.ExitOK)
			contains(t, w.apply("target_envs: [east], "+apart+", zenoh_mode: client}", "--lose-objects").out, "may lose objects")
			refused(w, whole)
			w.run("rollout resume d").want(t, cli.ExitOK)
			w.run("rollout status d --wait=1m").want(t, cli.ExitOK)
			equal(t, w.fill("o"), whole)
		})
	})
	t.Run("drained", func(t *testing.T) {
		inBubble(t, func(t *testing.T) {
			w := startTwoGrids(t)
			w.apply("target_envs: [east], available_envs: [east, west], "+apart+"}").want(t, cli.ExitOK)
			whole := w.fill("o")
			w.clusters["west"].SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "f:1", WaitingReason: "ImagePullBackOff"}}})
			w.run("drain east").want(t, cli.ExitOK)
			waitFor(t, "the move waits", func() error { return lacks(w.run("get deployment d -o json").out, model.ReasonObjectsAtStake) })
			equal(t, w.export(), whole)
			oprc(t, w.server, whole, "objects", "import", "d", "-f", "-").want(t, cli.ExitOK)
			w.run("rollout resume d --lose-objects").want(t, cli.ExitOK)
			refused(w, whole)
			w.clusters["west"].SetFaults(sim.Faults{})
			// The unit's record may still have the fault, and --wait would end at that.
			waitFor(t, "the move has ended", func() error { return lacks(w.run("rollout status d").out, "Complete") })
			w.fill("o")
			equal(t, w.export(), whole)
		})
	})
}

// Fault: a deployment has moved, and its old cluster does not answer, so the old unit stays.
// Expected: an import goes to the new cluster. An export needs --cluster, and then warns.
func TestObjectsBesideAUnitThatCannotLeave(t *testing.T) {
	inBubble(t, testObjectsBesideAUnitThatCannotLeave)
}

func testObjectsBesideAUnitThatCannotLeave(t *testing.T) {
	w := startTwoGrids(t)
	w.apply("target_envs: [east], "+fourShards+"}").want(t, cli.ExitOK)
	// The dispatcher can never compare the two data grids.
	w.clusters["east"].SetFaults(sim.Faults{SlowStats: true})
	w.apply("target_envs: [west], "+fourShards+"}").want(t, cli.ExitOK)
	w.clusters["east"].SetFaults(sim.Faults{SlowStats: true, Calls: []string{"kube-list"}, Status: 500})
	oprc(t, w.server, `{"id":"o"}`, "objects", "import", "d", "-f", "-").want(t, cli.ExitOK)
	contains(t, w.export(), "cluster east", "add --cluster west")
	contains(t, w.run("objects export d --cluster west").want(t, cli.ExitOK).err, "only the copies in cluster west")
}

// Fault: a move to another cluster, with other collections, waits for --lose-objects. The old
// cluster is cordoned.
// Expected: the export has what runs there. After the move, an import goes to the new cluster.
func TestObjectsWhileAChangeWaits(t *testing.T) { inBubble(t, testObjectsWhileAChangeWaits) }

func testObjectsWhileAChangeWaits(t *testing.T) {
	w := startTwoGrids(t)
	w.apply("target_envs: [east], "+fourShards+", shard_type: none}").want(t, cli.ExitOK)
	whole := w.fill("o")
	oprc(t, w.server, "", "cordon", "east").want(t, cli.ExitOK)
	waiting := w.apply("target_envs: [west], odgm: {collections: [c], shard_type: none}")
	contains(t, waiting.out+waiting.err, "--lose-objects")
	equal(t, w.export(), whole)

	w.apply("target_envs: [west], "+fourShards+", shard_type: none}", "--lose-objects").want(t, cli.ExitOK)
	w.fill("o")
	equal(t, w.export(client.InCluster("west")), whole)
}

// Fault: the port-forward is cut in the middle of an export, and the pod is evicted in that of another.
// Expected: neither has a count.
func TestAnExportEndsWithoutACountIfItsPodGoes(t *testing.T) {
	inBubble(t, testAnExportEndsWithoutACountIfItsPodGoes)
}

func testAnExportEndsWithoutACountIfItsPodGoes(t *testing.T) {
	w := startTwoGrids(t)
	w.apply("target_envs: [east], "+fourShards+"}").want(t, cli.ExitOK)
	w.fill("o")
	east := w.clusters["east"]
	broken := func(got, why string) {
		t.Helper()
		contains(t, got, `"<1>"`, "\n"+`{"error":"`, "the export failed: "+why)
		if strings.Contains(got, `"count"`) {
			t.Errorf("got a count:\n%s", got)
		}
	}
	east.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Get", AfterCalls: 2, Disconnect: true}})
	broken(w.export(), "the connection to the data grid ended")

	east.SetFaults(sim.Faults{Objects: sim.ObjectFault{Method: "Get", AfterCalls: 2, Block: true}})
	got := make(chan string, 1)
	go func() { got <- w.export() }()
	waitFor(t, "the data grid holds a call", func() error { return lacks(fmt.Sprint(east.Counts()[sim.BlockedObjectCall] > 0), "true") })
	if err := east.EvictGrid(east.Units()[0].Unit.ID); err != nil {
		t.Fatal(err)
	}
	east.SetFaults(sim.Faults{})
	broken(<-got, "cluster east: the data grid has")
}

func TestObjectsNeedAccessToKubernetes(t *testing.T) { inBubble(t, testObjectsNeedAccessToKubernetes) }

func testObjectsNeedAccessToKubernetes(t *testing.T) {
	w := startTwoGrids(t)
	plain := startSim(t, sim.Config{Name: "plain"})
	oprc(t, w.server, "", "create", "cluster", "plain", "--url", plain.GRPCURL()).want(t, cli.ExitOK)
	w.apply("target_envs: [plain]").want(t, cli.ExitOK)
	waitFor(t, "the first probe", func() error {
		if out := w.run("get cluster plain").out; !strings.Contains(out, "NoKubernetes") {
			return errors.New(out)
		}
		return nil
	})
	_, err := w.objects.Export(t.Context(), "d", io.Discard)
	contains(t, fmt.Sprint(err), "no access to the Kubernetes of cluster plain", "oprc-pm clusters access plain")
}
