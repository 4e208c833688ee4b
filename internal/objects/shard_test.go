package objects_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

const cart = "shop.Cart"

// dataGrid is the only shard of a class on a simulated platform of its own.
type dataGrid struct {
	objects.Shard
	t       *testing.T
	cluster *sim.Server
	kube    *kube.Namespace
	running model.RunningGrid
}

func newDataGrid(t *testing.T, stored ...model.Object) *dataGrid {
	t.Helper()
	var seconds atomic.Int64
	now := func() time.Time { return time.Unix(1_800_000_000+seconds.Load(), 0) }
	g := &dataGrid{t: t, cluster: sim.StartForTest(t, sim.Config{Name: "edge", Now: now, Platform: sim.NewPlatform(sim.PlatformConfig{Now: now})})}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	g.must(g.cluster.WriteKubeconfig(file))
	var err error
	g.kube, err = kube.Open(kube.Config{Kubeconfig: file})
	g.must(err)
	t.Cleanup(g.kube.Close)
	conn, err := grpc.NewClient(strings.TrimPrefix(g.cluster.GRPCURL(), "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	g.must(err)
	defer conn.Close()
	_, err = crmpb.NewDeploymentServiceClient(conn).Deploy(t.Context(), &crmpb.DeployRequest{DeploymentUnit: &crmpb.DeploymentUnit{
		Id: "u", PackageName: "shop", ClassKey: "Cart", TargetEnv: "edge",
		Functions:        []*crmpb.FunctionDeploymentSpec{{FunctionKey: "add", ProvisionConfig: &crmpb.ProvisionConfig{ContainerImage: new("cart:1")}}},
		FunctionBindings: []*crmpb.ClassFunctionBinding{{Name: "add", FunctionKey: "add"}},
		OdgmConfig: &crmpb.OdgmConfig{
			Collections: []string{cart}, OdgmNodeId: new(uint64(7)), EnvNodeIds: map[string]*crmpb.OdgmNodeIds{"edge": {Ids: []uint64{7}}},
		},
	}})
	g.must(err)
	seconds.Add(600)
	g.running, err = g.kube.RunningGrid(t.Context(), "u")
	g.must(err)
	g.open()
	for _, o := range stored {
		g.must(g.Set(t.Context(), o))
	}
	return g
}

// open connects, or connects again after the port-forward has ended.
func (g *dataGrid) open() {
	g.t.Helper()
	shard, err := g.kube.OpenShard(g.t.Context(), g.running, cart, 0)
	g.must(err)
	g.t.Cleanup(shard.Close)
	g.Shard = shard
}

func (g *dataGrid) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// wantObjects checks that the shard exports exactly these objects.
func (g *dataGrid) wantObjects(want ...model.Object) {
	g.t.Helper()
	got, err := exportOf(g.t.Context(), g)
	g.must(err)
	wantSameObjects(g.t, got, want)
}

func exportOf(ctx context.Context, holders ...objects.Shard) (all []model.Object, err error) {
	e := objects.NewExporter(func(o model.Object) error { all = append(all, o); return nil })
	if err := e.ExportPartition(ctx, cart, 0, holders); err != nil {
		return all, err
	}
	return all, e.Err()
}

func wantSameObjects(t *testing.T, got, want []model.Object) {
	t.Helper()
	// cmp is slow on large slices of bytes, and fast on strings.
	text := cmp.Transformer("text", func(v model.ObjectValue) string { return fmt.Sprint(v.CRDTMap) + string(v.Data) })
	if diff := cmp.Diff(got, want, text, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("objects (-got +want):\n%.3000s", diff)
	}
}

// objectOf returns an object with entries, which are given as key, value, key, value.
func objectOf(id string, entries ...string) model.Object {
	o := model.Object{Collection: cart, ID: id, Entries: map[string]model.ObjectValue{}}
	for i := 0; i < len(entries); i += 2 {
		o.Entries[entries[i]] = model.ObjectValue{Data: []byte(entries[i+1])}
	}
	return o
}

// withTrigger adds a trigger that calls a method.
func withTrigger(o model.Object, method string) model.Object {
	o.Triggers = &model.ObjectTriggers{Data: map[string]model.DataTrigger{"a": {OnCreate: []model.TriggerTarget{{Collection: cart, Method: method}}}}}
	return o
}

func numbered(n int) (all []model.Object) {
	for i := range n {
		all = append(all, objectOf(fmt.Sprintf("o%04d", i), "n", fmt.Sprint(i)))
	}
	return all
}

// altered is a shard with a fault that the simulator lacks. A nil function changes nothing.
type altered struct {
	objects.Shard
	list func(page []model.ObjectSummary) []model.ObjectSummary
	get  func(ctx context.Context, id string, maxBytes int) (model.Object, bool, error)
	set  func(ctx context.Context, o model.Object) error
}

func (a altered) List(ctx context.Context, prefix string, cursor []byte, limit int) ([]model.ObjectSummary, []byte, error) {
	page, next, err := a.Shard.List(ctx, prefix, cursor, limit)
	if a.list != nil {
		page = a.list(page)
	}
	return page, next, err
}

func (a altered) Get(ctx context.Context, id string, maxBytes int) (model.Object, bool, error) {
	if a.get != nil {
		return a.get(ctx, id, maxBytes)
	}
	return a.Shard.Get(ctx, id, maxBytes)
}

func (a altered) Set(ctx context.Context, o model.Object) error {
	if a.set != nil {
		return a.set(ctx, o)
	}
	return a.Shard.Set(ctx, o)
}

func TestTheErrorsOfAShardTellARefusalFromAnEnd(t *testing.T) {
	t.Parallel()
	g := newDataGrid(t, objectOf("ten", "key", "1234567"), objectOf("large", "a", strings.Repeat("x", 1<<20)))
	get := func(id string, maxBytes int) error {
		_, _, err := g.Get(t.Context(), id, maxBytes)
		return err
	}
	want := func(what string, err error, code model.Code) {
		t.Helper()
		if model.CodeOf(err) != code {
			t.Errorf("%s: got %v with the code %q, want %q", what, err, model.CodeOf(err), code)
		}
	}
	want("an answer far over the limit", get("large", 10), model.CodeTooLarge)
	want("an object just over the limit", get("ten", 9+model.ObjectItemBytes), model.CodeTooLarge)
	want("a request over 4 MiB", g.Set(t.Context(), objectOf("o", "a", strings.Repeat("x", 4<<20))), model.CodeTooLarge)
	want("an invalid id", get("no id", 10), model.CodeClusterFailed)
	want("an absent object", get("none", 10), "")
	want("an object at the limit", get("ten", 10+model.ObjectItemBytes), "")

	g.cluster.SetFaults(sim.Faults{Objects: sim.ObjectFault{Block: true}})
	brief, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, _, err := g.Get(brief, "ten", 10)
	want("silence", err, model.CodeClusterTimeout)
	g.cluster.SetFaults(sim.Faults{Objects: sim.ObjectFault{Disconnect: true}})
	want("a cut port-forward", get("ten", 10+model.ObjectItemBytes), model.CodeClusterUnavailable)
	g.cluster.SetFaults(sim.Faults{})
	want("a call after the cut", get("ten", 10+model.ObjectItemBytes), model.CodeClusterUnavailable)
	_, _, err = g.List(t.Context(), "", nil, 10)
	want("a listing after the cut", err, model.CodeClusterUnavailable)
}
