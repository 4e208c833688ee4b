package kube_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// platform is a simulated cluster with a unit, whose time passes when a test says.
type platform struct {
	*kube.Namespace
	t        *testing.T
	platform *sim.Platform
	cluster  *sim.Server
	crm      crmpb.DeploymentServiceClient

	mu  sync.Mutex
	now time.Time
}

func (p *platform) Now() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

func newPlatform(t *testing.T) *platform {
	t.Helper()
	p := &platform{t: t, now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	p.platform = sim.NewPlatform(sim.PlatformConfig{Now: p.Now})
	p.cluster = sim.StartForTest(t, sim.Config{Name: "edge", Now: p.Now, Platform: p.platform})
	file := filepath.Join(t.TempDir(), "kubeconfig")
	err := p.cluster.WriteKubeconfig(file)
	if err == nil {
		p.Namespace, err = kube.Open(kube.Config{Kubeconfig: file})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	conn, err := grpc.NewClient(strings.TrimPrefix(p.cluster.GRPCURL(), "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	p.crm = crmpb.NewDeploymentServiceClient(conn)
	return p
}

func (p *platform) deploy(id, image string) {
	p.t.Helper()
	node := uint64(7)
	_, err := p.crm.Deploy(p.t.Context(), &crmpb.DeployRequest{DeploymentUnit: &crmpb.DeploymentUnit{
		Id: id, PackageName: "shop", ClassKey: "Cart", TargetEnv: "edge",
		Functions: []*crmpb.FunctionDeploymentSpec{{
			FunctionKey: "add", ProvisionConfig: &crmpb.ProvisionConfig{ContainerImage: &image}, Config: map[string]string{"k": "v"},
		}},
		FunctionBindings: []*crmpb.ClassFunctionBinding{{Name: "add", FunctionKey: "add"}, {Name: "put", FunctionKey: "add"}},
		OdgmConfig: &crmpb.OdgmConfig{
			Collections: []string{"shop.Cart"}, OdgmNodeId: &node, EnvNodeIds: map[string]*crmpb.OdgmNodeIds{"edge": {Ids: []uint64{node}}},
		},
	}})
	if err != nil {
		p.t.Fatal(err)
	}
}

// until lets time pass until a call succeeds that may have to wait.
func (p *platform) until(what string, call func() error) {
	p.t.Helper()
	var err error
	for range 120 {
		if err = call(); err == nil {
			return
		}
		if !errors.Is(err, kube.ErrNotYet) {
			break
		}
		p.pass(time.Second)
	}
	p.t.Fatalf("%s: %v", what, err)
}

func (p *platform) pass(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = p.now.Add(d)
}

// look returns an ErrNotYet until the state is as wanted.
func (p *platform) look(id, image string, wanted func(kube.State) bool) func() error {
	return func() error {
		state, err := p.ObserveUnit(p.t.Context(), id, functions(image))
		if err == nil && !wanted(state) {
			err = &kube.Error{Kind: kube.ErrNotYet, Message: fmt.Sprintf("state is %+v", state)}
		}
		return err
	}
}

func functions(image string) []model.FunctionDeploymentSpec {
	return []model.FunctionDeploymentSpec{{
		FunctionKey: "add", ProvisionConfig: &model.ProvisionConfig{ContainerImage: &image}, Config: map[string]string{"k": "v"},
	}}
}

// TestOnThePlatform takes a unit through its life. Its objects stay until it is
// deleted, whatever its functions are, and from then on nothing lingers.
func TestOnThePlatform(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	p.cluster.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "cart:none", WaitingReason: "ImagePullBackOff", Message: "back-off: not found"}}})
	protect := func() error { return p.ReadAndProtect(t.Context()) }
	change := func(image string) func() error {
		return func() error { return p.Change(t.Context(), "u", functions(image)) }
	}
	current := func(s kube.State) bool { return s.UpToDate && s.Ready && s.Protected && s.Message == "" }

	p.deploy("u", "cart:1")
	p.until("protect", protect)
	p.until("run", p.look("u", "cart:1", current))
	gateway := p.cluster.Gateway()
	for i := range 10 {
		p.until("put", func() error { return gateway.Put("shop.Cart", fmt.Sprint(i), []byte("x")) })
	}
	p.until("count", func() error {
		grid, err := p.DataGrid(t.Context(), "u")
		if err != nil {
			return err
		}
		defer grid.Close()
		shards, err := grid.Shards(t.Context())
		all := kube.Shard{Collection: "shop.Cart"}
		if want := map[kube.Shard]uint64{all: 10}; err != nil || !maps.Equal(shards, want) {
			t.Errorf("its data grid has %v, %v, want %v", shards, err, want)
		}
		for prefix, want := range map[string]int{"": 10, "1": 1, "x": 0} {
			if objects, err := grid.Objects(t.Context(), all, prefix, 0); err != nil || len(objects) != want {
				t.Errorf("objects that begin with %q: got %v, %v, want %d", prefix, objects, err, want)
			}
		}
		return nil
	})
	p.until("change", change("cart:2"))
	p.until("run the second", p.look("u", "cart:2", current))
	p.until("change to what does not exist", change("cart:none"))
	p.until("say why", p.look("u", "cart:none", func(s kube.State) bool {
		return s.Ready && !s.UpToDate && s.Message == "image cart:none cannot be pulled: not found"
	}))
	p.until("change again", change("cart:3"))
	p.until("run the third", p.look("u", "cart:3", current))
	if got, want := p.platform.Lost("shop.Cart"), (sim.Losses{}); got != want {
		t.Errorf("lost %+v, want nothing", got)
	}

	deleted := p.Now()
	p.until("retire", func() error {
		gone, err := p.StopGrid(t.Context(), "u")
		if err == nil && !gone {
			err = kube.ErrNotYet
		}
		return err
	})
	// By itself a data grid goes on for 30 seconds.
	if took := p.Now().Sub(deleted); took > 3*time.Second {
		t.Errorf("its data grid took %v to end", took)
	}
	if _, err := p.crm.DeleteDeployment(t.Context(), &crmpb.DeleteDeploymentRequest{DeploymentId: "u"}); err != nil {
		t.Fatal(err)
	}
	p.until("finish", func() error {
		gone, err := p.FinishDeletion(t.Context(), "u")
		if err == nil && !gone {
			err = kube.ErrNotYet
		}
		return err
	})
	if took := p.Now().Sub(deleted); took > 10*time.Second {
		t.Errorf("it lingered for %v", took)
	}
}
