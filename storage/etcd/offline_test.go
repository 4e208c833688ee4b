package etcd_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// stop closes all nodes. A node that has no time to release its lease counts as running until the
// lease expires, so stop waits for that.
func stop(t *testing.T, client *clientv3.Client, nodes ...*etcd.Store) {
	t.Helper()
	for _, node := range nodes {
		if err := node.Close(); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "no node is on the register", func() bool {
		resp, err := client.Get(t.Context(), nodes[0].Key("nodes/"), clientv3.WithPrefix(), clientv3.WithCountOnly())
		return err == nil && resp.Count == 0
	})
}

// compact makes etcd forget all older versions.
func compact(t *testing.T, client *clientv3.Client, cfg etcd.Config) {
	t.Helper()
	resp, err := client.Get(t.Context(), cfg.Prefix)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Compact(t.Context(), resp.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
}

// putDeployment stores the deployment that legacyDeployment writes again.
func putDeployment(t *testing.T, s storage.Store, key, pkg string) {
	t.Helper()
	d := model.Deployment{Key: key, PackageName: pkg, ClassKey: "Cart", TargetEnvs: []string{"edge-2"}}
	d.SetDefaults()
	cmd, err := storage.NewPutDeployment(d, storage.Upsert, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, cmd)
}

// putPackage stores a package that has the class of legacyPackage, and tags.
func putPackage(t *testing.T, s storage.Store, name string, tags ...string) {
	t.Helper()
	p := model.Package{Name: name, Classes: []model.Class{{Key: "Cart"}}, Metadata: model.PackageMetadata{Tags: tags}}
	p.SetDefaults()
	cmd, err := storage.NewPutPackage(p, storage.Upsert, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, cmd)
}

// recordUnit gives a deployment a unit in edge-1 and a revision.
func recordUnit(t *testing.T, s storage.Store, key, pkg string) {
	t.Helper()
	stamp, err := storage.ReadStamp(stored(t, s, storage.DeploymentKey(key)))
	if err != nil {
		t.Fatal(err)
	}
	d := model.Deployment{Key: key, PackageName: pkg, ClassKey: "Cart", TargetEnvs: []string{"edge-2"}}
	d.SetDefaults()
	apply(t, s, storage.RecordUnitStatus{
		Deployment: key, Generation: stamp.Generation,
		Put: []model.UnitStatus{{
			ID: "u1", DeploymentKey: key, Cluster: "edge-1", Generation: stamp.Generation, Phase: model.UnitRunning, LastTransitionTime: time.Now().UTC(),
			UnitCall: model.UnitCall{CRMID: "u1"},
		}},
		Revision: &model.Revision{Revision: 1, DeploymentKey: key, Generation: stamp.Generation, CreatedAt: time.Now().UTC(), Deployment: d},
	})
}

// offline is a state that its nodes left: packages shop (tagged) and plain, a
// deployment that runs, one that never did.
func offline(t *testing.T, client *clientv3.Client, cfg etcd.Config) {
	t.Helper()
	node := open(t, cfg, "before")
	leads(t, node)
	putCluster(t, node)
	putPackage(t, node, "shop", "ours")
	putPackage(t, node, "plain")
	putDeployment(t, node, "cart", "shop")
	putDeployment(t, node, "cart", "shop")
	recordUnit(t, node, "cart", "shop")
	putDeployment(t, node, "idle", "shop")
	stop(t, client, node)
}

// wantIndexes checks that the index keys are those that the documents ask for.
func wantIndexes(t *testing.T, s storage.Store, want ...string) {
	t.Helper()
	var got []string
	_, err := s.View(within(t, patience), storage.ReadOptions{}, func(r storage.Reader) error {
		for _, prefix := range []storage.Index{storage.ByTag, storage.ByPackage, storage.ByEnvironment, storage.ByDependency, storage.ByCluster} {
			err := storage.ScanPrefix(r, []byte(prefix), func(key, _ []byte) (bool, error) {
				got = append(got, strings.ReplaceAll(strings.TrimPrefix(string(key), "index/"), "\x00", "|"))
				return true, nil
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("index keys: %v, %v, want %v", got, err, want)
	}
}

// TestLegacyWritesWhileNoNodeRan lets an earlier package manager change, add and spoil
// documents while all nodes are down. They are taken over at the next start, whether etcd
// still has the versions of before or not, and while a large entry is not settled yet.
func TestLegacyWritesWhileNoNodeRan(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ compacted, newer bool }{
		"history": {}, "compacted": {compacted: true},
		// Entries were made after their writes, before the nodes could adopt them.
		"history_newer_entry": {newer: true}, "compacted_newer_entry": {compacted: true, newer: true},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := testetcd.Start(t, 1)
			client := servers.Client()
			cfg := config(servers, "/offline/"+name)
			offline(t, client, cfg)
			write(t, client, cfg.Prefix, map[string]string{
				"packages/shop":    legacyPackage("shop", "theirs", "2024-01-02T03:04:05Z"),
				"packages/plain":   legacyPackage("plain", "theirs", ""),
				"packages/new":     legacyPackage("new", "theirs", "", "shop"),
				"packages/invalid": `{"name":`,
				"deployments/cart": legacyDeployment("cart", "shop"),
				"deployments/idle": legacyDeployment("idle", "shop"),
			})
			if test.newer {
				write(t, client, cfg.Prefix, map[string]string{"system/head": held(t, client, cfg.Prefix)["system/head"]})
			}
			if test.compacted {
				compact(t, client, cfg)
			}
			nodes := openThree(t, cfg)
			for _, node := range nodes {
				eventually(t, "the node is ready", func() bool { return node.Status().Ready })
			}
			node := nodes[1]
			for _, name := range []string{"shop", "plain", "new"} {
				wantValue(t, node, name, "theirs")
			}
			wantIndexes(t, node, "tag/old|new", "tag/old|plain", "tag/old|shop",
				"package/shop|cart", "package/shop|idle", "environment/edge-1|cart", "environment/edge-1|idle", "dependant/shop|new", "unit/edge-1|cart/u1")
			stamp, err := storage.ReadStamp(stored(t, node, storage.DeploymentKey("cart")))
			if err != nil || stamp.Generation != 2 {
				t.Errorf("the deployment that runs: %+v, %v, want the generation after that of its unit", stamp, err)
			}
			if got := inEtcd(t, client, node, "packages/invalid"); got != `{"name":` {
				t.Errorf("what is not valid is %q, want that it was left", got)
			}
			sameState(t, nodes...)
			stop(t, client, nodes...)
			sameState(t, open(t, cfg, "fresh"))
		})
	}
}

// TestOlderReleaseWroteTheHead starts nodes on the data of an older release, whose head holds less
// information. Only etcd's history then shows what the legacy package manager overwrote.
func TestOlderReleaseWroteTheHead(t *testing.T) {
	t.Parallel()
	for name, compacted := range map[string]bool{"ok_history": false, "err_compacted": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := testetcd.Start(t, 1)
			client := servers.Client()
			cfg := config(servers, "/older")
			offline(t, client, cfg)
			var head map[string]any
			if err := json.Unmarshal([]byte(held(t, client, cfg.Prefix)["system/head"]), &head); err != nil {
				t.Fatal(err)
			}
			delete(head, "own")
			delete(head, "documents")
			older, err := json.Marshal(head)
			if err != nil {
				t.Fatal(err)
			}
			write(t, client, cfg.Prefix, map[string]string{"system/head": string(older)})
			write(t, client, cfg.Prefix, map[string]string{"packages/shop": legacyPackage("shop", "theirs", "")})
			if compacted {
				compact(t, client, cfg)
				wantRefused(t, cfg, 10*time.Second, "oprc-pm cluster accept-etcd")
				if done, err := accept(t, cfg, true); err != nil || !done.Done {
					t.Fatalf("accept: %+v, %v", done, err)
				}
			}
			node := open(t, cfg, "node")
			eventually(t, "the node is ready", func() bool { return node.Status().Ready })
			wantValue(t, node, "shop", "theirs")
			sameState(t, node, open(t, cfg, "fresh"))
		})
	}
}
