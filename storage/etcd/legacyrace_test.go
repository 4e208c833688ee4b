package etcd_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// TestLegacyWriteWhileItIsTakenOver rewrites a document just before the leader takes over its
// previous content. The newer content wins.
func TestLegacyWriteWhileItIsTakenOver(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/again")
	node := open(t, cfg, "node")
	leads(t, node)
	put(t, node, "a", "ours")
	put(t, node, "b", "ours")
	var once sync.Once
	node.OnAnswer(func(err error) error {
		// This is the answer for a. What b held was read with it.
		once.Do(func() {
			resp, err := client.Put(t.Context(), node.Key("packages/b"), legacyPackage("b", "second", ""))
			if err != nil {
				t.Error(err)
				return
			}
			eventually(t, "the write is noted", func() bool { return node.Followed() >= resp.Header.Revision })
		})
		return err
	})
	_, err := client.Txn(t.Context()).Then(
		clientv3.OpPut(node.Key("packages/a"), legacyPackage("a", "first", "")),
		clientv3.OpPut(node.Key("packages/b"), legacyPackage("b", "first", "")),
	).Commit()
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the newer document is taken over", func() bool {
		return strings.HasPrefix(inEtcd(t, client, node, "packages/b"), `{"resource_version"`) &&
			strings.Contains(string(stored(t, node, storage.PackageKey("b"))), "second")
	})
	wantValue(t, node, "a", "first")
	eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	sameState(t, node, open(t, cfg, "fresh"))
}

// TestWrittenAgainWithoutAChange: if the legacy package manager rewrites a document unchanged, the
// document blocks nothing while it is converted to our form.
func TestWrittenAgainWithoutAChange(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/same")
	node := open(t, cfg, "node")
	leads(t, node)
	theirs := map[string]string{"packages/p": legacyPackage("p", "theirs", "")}
	for round := range 100 {
		write(t, client, cfg.Prefix, theirs)
		eventually(t, "it is taken over", func() bool {
			return strings.HasPrefix(inEtcd(t, client, node, "packages/p"), `{"resource_version"`)
		})
		write(t, client, cfg.Prefix, theirs)
		var all sync.WaitGroup
		for writer := range 4 {
			all.Go(func() {
				for n := range 5 {
					_, err := node.Apply(within(t, patience/6), storage.Request{Command: storagetest.PutRegister("p", fmt.Sprint(round, writer, n))})
					if err != nil {
						t.Errorf("write %d of round %d: %v", n, round, err)
						return
					}
				}
			})
		}
		if all.Wait(); t.Failed() {
			return
		}
	}
	sameState(t, node, open(t, cfg, "fresh"))
}

// TestEmptyValues: an emptied value does not count as removed. It is restored, and blocks nothing.
func TestEmptyValues(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/empty")
	write(t, client, cfg.Prefix, map[string]string{"packages/before": ""})
	node := open(t, cfg, "node")
	leads(t, node)
	put(t, node, "p", "ours")
	ours := inEtcd(t, client, node, "packages/p")
	write(t, client, cfg.Prefix, map[string]string{"packages/p": "", "packages/new": "", "index/tag/x": ""})
	eventually(t, "the document is put back", func() bool { return inEtcd(t, client, node, "packages/p") == ours })
	eventually(t, "what is nobody's is removed", func() bool {
		_, there := held(t, client, cfg.Prefix)["index/tag/x"]
		return !there
	})
	for _, name := range []string{"before", "new", "p"} {
		put(t, node, name, "later")
	}
	sameState(t, node, open(t, cfg, "fresh"))
}

// TestWrittenBeforeAPutBackIsNeedless: a removed document is due to be restored, but is deleted
// first. A document that the legacy package manager creates in its place must not be lost.
func TestWrittenBeforeAPutBackIsNeedless(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := config(servers, "/needless")
	node := onTrial(t, client, cfg)
	leads(t, node)
	err := node.RepairAfter(t.Context(), "deployments/idle", func() {
		apply(t, node, storage.DeleteDeployment{Key: "idle"})
		resp, err := client.Put(t.Context(), node.Key("deployments/idle"), legacyFullDeployment("idle", time.Now(), "a"))
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, "the write is noted", func() bool { return node.Followed() >= resp.Header.Revision })
	})
	if err != nil {
		t.Fatal(err)
	}
	write(t, client, cfg.Prefix, map[string]string{"deployments/idle/clusters/a": "idle-1a2b3c4d"})
	wantUnits(t, node, "idle", "a idle-1a2b3c4d open")
	sameState(t, node, open(t, cfg, "fresh"))
}
