package etcd_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// accept accepts etcd's content as it is, or does a dry run of that.
func accept(t *testing.T, cfg etcd.Config, do bool) (etcd.Acceptance, error) {
	t.Helper()
	return etcd.Accept(within(t, patience), cfg, etcd.Deps{Machine: fsm.NewMachine()}, do)
}

// held is all that etcd holds under a prefix.
func held(t *testing.T, client *clientv3.Client, prefix string) map[string]string {
	t.Helper()
	resp, err := client.Get(t.Context(), prefix+"/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	pairs := map[string]string{}
	for _, kv := range resp.Kvs {
		pairs[strings.TrimPrefix(string(kv.Key), prefix+"/")] = string(kv.Value)
	}
	return pairs
}

// tampered describes an outside change to our keys while no node runs, and the result of accepting
// it.
type tampered struct {
	puts    map[string]string
	deletes []string
	// compacted: etcd forgets what was there before.
	compacted bool
	// names are in the error of a node that does not start.
	names []string
	// gone are keys that are not there afterwards, there those that are.
	gone, there []string
}

var tamperings = map[string]tampered{
	"cluster_changed": {puts: map[string]string{"clusters/edge-1": `{"name":"edge-1"}`}, names: []string{"clusters/edge-1 was changed"},
		gone: []string{"clusters/edge-1", "units/cart/edge-1/u1"}, there: []string{"deployments/cart"}},
	"cluster_added":   {puts: map[string]string{"clusters/x": `{}`}, names: []string{"clusters/x was added"}, gone: []string{"clusters/x"}},
	"unit_removed":    {deletes: []string{"units/cart/edge-1/u1"}, names: []string{"units/cart/edge-1/u1 was removed"}, there: []string{"deployments/cart"}},
	"unit_compacted":  {deletes: []string{"units/cart/edge-1/u1"}, compacted: true, names: []string{"more may differ"}, there: []string{"deployments/cart"}},
	"package_removed": {deletes: []string{"packages/plain"}, names: []string{"packages/plain was removed"}, gone: []string{"packages/plain"}},
	"packages_removed_compacted": {deletes: []string{"packages/shop", "packages/plain"}, compacted: true, names: []string{"packages/shop was removed", "more may differ"},
		gone: []string{"packages/shop", "packages/plain"}, there: []string{"deployments/cart"}},
	"deployment_removed": {deletes: []string{"deployments/cart", "deployments/idle"}, compacted: true,
		names: []string{"deployments/cart was removed", "deployments/idle was removed"}, gone: []string{"deployments/idle"}, there: []string{"deployments/cart"}},
	"index_changed":    {puts: map[string]string{"index/tag/x\x00shop": "\x01"}, deletes: []string{"index/tag/ours\x00shop"}, names: []string{"index/tag/"}, there: []string{"index/tag/ours\x00shop"}},
	"head_removed":     {deletes: []string{"system/head"}, names: []string{"no system/head"}, there: []string{"packages/shop", "deployments/cart"}},
	"id_removed":       {deletes: []string{"system/cluster_id"}, names: []string{"system/cluster_id was removed"}, there: []string{"system/cluster_id"}},
	"requests_changed": {puts: map[string]string{"requests/12345678": "x"}, names: []string{"requests/12345678 was added"}, gone: []string{"requests/12345678"}},
	"value_emptied":    {puts: map[string]string{"cluster_health/edge-1": ""}, names: []string{"cluster_health/edge-1 was added"}, gone: []string{"cluster_health/edge-1"}},
	"rejected_compacted": {puts: map[string]string{"packages/shop": `{"name":`}, compacted: true,
		names: []string{"packages/shop was replaced by a value that cannot be taken over"}, there: []string{"deployments/cart"}},
	"plain_rejected_compacted": {puts: map[string]string{"packages/plain": `{"name":`}, compacted: true,
		names: []string{"packages/plain was replaced by a value that cannot be taken over"}, there: []string{"packages/shop"}},
	"legacy_and_more": {puts: map[string]string{"packages/shop": legacyPackage("shop", "theirs", ""), "runtime_states/r": "x"}, compacted: true,
		names: []string{"runtime_states/r was added"}, gone: []string{"runtime_states/r"}, there: []string{"packages/shop"}},
	"deployment_spoiled": {puts: map[string]string{"deployments/cart": `{"key":`}, compacted: true,
		names: []string{"deployments/cart was replaced by a value that cannot be taken over"}, there: []string{"rejected/deployments/cart"}},
}

// TestAccept changes our keys while no node runs. Nodes refuse to start and name the keys. A dry
// run changes nothing. Accepting turns the content into a valid state from which nodes start.
func TestAccept(t *testing.T) {
	t.Parallel()
	for name, test := range tamperings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := testetcd.Start(t, 1)
			client := servers.Client()
			cfg := config(servers, "/accept")
			offline(t, client, cfg)
			write(t, client, cfg.Prefix, test.puts)
			for _, key := range test.deletes {
				if _, err := client.Delete(t.Context(), cfg.Prefix+"/"+key); err != nil {
					t.Fatal(err)
				}
			}
			if test.compacted {
				compact(t, client, cfg)
			}
			before := held(t, client, cfg.Prefix)
			wantRefused(t, cfg, 10*time.Second, append(test.names, "oprc-pm cluster accept-etcd")...)
			look, err := accept(t, cfg, false)
			if err != nil || look.Fits || look.Done || look.ByThemselves || look.Problem == "" {
				t.Errorf("a look: %+v, %v", look, err)
			}
			if after := held(t, client, cfg.Prefix); !maps.Equal(before, after) {
				t.Errorf("a look changed %v to %v", before, after)
			}
			if done, err := accept(t, cfg, true); err != nil || !done.Done {
				t.Fatalf("accept: %+v, %v", done, err)
			}
			if again, err := accept(t, cfg, true); err != nil || !again.Fits || again.Done {
				t.Errorf("again: %+v, %v", again, err)
			}
			nodes := openThree(t, cfg)
			for _, node := range nodes {
				eventually(t, "the node is ready", func() bool { return node.Status().Ready })
			}
			now := held(t, client, cfg.Prefix)
			for _, key := range test.gone {
				if value, there := now[key]; there {
					t.Errorf("%q is there: %q", key, value)
				}
			}
			for _, key := range test.there {
				if _, there := now[key]; !there {
					t.Errorf("%q is not there", key)
				}
			}
			put(t, nodes[2], "p", "1")
			sameState(t, nodes...)
		})
	}
}

// TestAcceptedDeletionEndsUnits accepts the removal of a deployment that still has a running unit.
// The unit is stopped as after a normal deletion.
func TestAcceptedDeletionEndsUnits(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/ends")
	offline(t, client, cfg)
	if _, err := client.Delete(t.Context(), cfg.Prefix+"/deployments/cart"); err != nil {
		t.Fatal(err)
	}
	if _, err := accept(t, cfg, true); err != nil {
		t.Fatal(err)
	}
	node := open(t, cfg, "node")
	d, err := model.ParseDeployment(stored(t, node, storage.DeploymentKey("cart")))
	if err != nil || d.DeletionRequestedAt == nil || d.PackageName != "shop" {
		t.Errorf("the deployment: %+v, %v, want that it is being deleted", d, err)
	}
	if stored(t, node, storage.UnitKey("cart", "edge-1", "u1")) == nil {
		t.Error("the record of its unit is gone before the unit")
	}
}

// TestAcceptBesideNodes does not accept anything behind the back of a node.
func TestAcceptBesideNodes(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/beside-nodes")
	node := open(t, cfg, "node")
	leads(t, node)
	put(t, node, "p", "1")
	if report, err := accept(t, cfg, true); err != nil || !report.Fits || report.Done {
		t.Errorf("nothing to accept: %+v, %v", report, err)
	}
	// A node that cannot reach etcd still holds its lease, and the state.
	far, proxy := behind(t, servers, config(servers, "/cut-off"), "far")
	leads(t, far) // and so has its lease
	put(t, far, "p", "1")
	proxy.Freeze()
	if _, err := client.Delete(t.Context(), "/cut-off/packages/p"); err != nil {
		t.Fatal(err)
	}
	if _, err := accept(t, config(servers, "/cut-off"), true); !errors.Is(err, etcd.ErrNodesRun) || !strings.Contains(err.Error(), "far") {
		t.Errorf("accept beside a node: %v", err)
	}
	proxy.Heal()
	eventually(t, "the key is put back", func() bool { return inEtcd(t, client, far, "packages/p") != "" })
}

// TestAcceptAtOnce accepts and starts several times at the same moment: one state comes
// of it.
func TestAcceptAtOnce(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := smallTransactions(config(servers, "/at-once"))
	node := open(t, cfg, "node")
	deployMany(t, node, 200)
	stop(t, client, node)
	// More index keys than a transaction makes.
	if _, err := client.Delete(t.Context(), cfg.Prefix+"/index/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	accepted := 0
	for range 4 {
		all.Go(func() {
			report, err := accept(t, cfg, true)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil && report.Done:
				accepted++
			case err != nil && !strings.Contains(err.Error(), "in the meantime"):
				t.Errorf("accept: %v", err)
			}
		})
	}
	var nodes []*etcd.Store
	for range 3 {
		all.Go(func() {
			eventually(t, "a node starts", func() bool {
				node, err := tryOpen(t, cfg, "node")
				if err == nil {
					mu.Lock()
					defer mu.Unlock()
					nodes = append(nodes, node)
				}
				return err == nil
			})
		})
	}
	all.Wait()
	if accepted != 1 {
		t.Errorf("it was accepted %d times", accepted)
	}
	put(t, nodes[0], "p", "1")
	sameState(t, nodes...)
	apply(t, nodes[1], storage.DeletePackage{Name: "app", Cascade: true})
	wantCascaded(t, nodes[2])
	put(t, nodes[2], "p", "2")
	wantParts(t, client, nodes[0], false)
}

// TestLegacyWritesTakenOverAtOnce starts nodes at the same moment on documents that were
// written over and of which etcd forgot what was there.
func TestLegacyWritesTakenOverAtOnce(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/over-at-once")
	offline(t, client, cfg)
	write(t, client, cfg.Prefix, map[string]string{
		"packages/shop": legacyPackage("shop", "theirs", ""), "deployments/cart": legacyDeployment("cart", "shop"),
	})
	compact(t, client, cfg)
	if look, err := accept(t, cfg, false); err != nil || !look.ByThemselves {
		t.Errorf("a look: %+v, %v, want that nodes take this over by themselves", look, err)
	}
	nodes := make([]*etcd.Store, 4)
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() {
			var err error
			if nodes[i], err = tryOpen(t, cfg, "n"); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if t.Failed() {
		return
	}
	put(t, nodes[0], "p", "1")
	wantValue(t, nodes[1], "shop", "theirs")
	sameState(t, nodes...)
}

// TestRejectedDocumentIsPutAside corrupts one of our documents while nodes run. The document is
// restored, so that no restart can lose it, and the corrupt value is kept aside.
func TestRejectedDocumentIsPutAside(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/aside")
	nodes := openThree(t, cfg)
	leader := someLeads(t, nodes...)
	put(t, nodes[0], "p", "ours")
	document := inEtcd(t, client, nodes[0], "packages/p")
	write(t, client, cfg.Prefix, map[string]string{"packages/p": `{"name":"other"}`})
	eventually(t, "ours is put back", func() bool { return inEtcd(t, client, nodes[0], "packages/p") == document })
	if got := inEtcd(t, client, nodes[0], "rejected/packages/p"); got != `{"name":"other"}` {
		t.Errorf("what was written is %q", got)
	}
	// By the node that rejected it, which led then.
	eventually(t, "the rejection is told", func() bool {
		return slices.ContainsFunc(nodes, func(node *etcd.Store) bool {
			rejected := node.Details().(etcd.Details).Rejected
			return len(rejected) == 1 && rejected[0].Key == "packages/p" && rejected[0].Reason != ""
		})
	})
	wantValue(t, nodes[1], "p", "ours")
	for _, node := range nodes {
		eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	}
	wantQuiet(t, client, leader)
	stop(t, client, nodes...)
	compact(t, client, cfg)
	wantValue(t, open(t, cfg, "fresh"), "p", "ours")
}
