package etcd_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestLegacyWriteAroundLargeEntry has an earlier package manager write a package at
// the worst moments of a large entry that removes it: nobody has seen that write when
// the entry is committed and settled, and still it is taken over.
func TestLegacyWriteAroundLargeEntry(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	for _, moment := range []string{"between_parts_and_commit", "before_settling", "while_settling", "node_is_lost"} {
		t.Run(moment, func(t *testing.T) {
			t.Parallel()
			cfg := smallTransactions(config(servers, "/around/"+moment))
			node := open(t, cfg, "node")
			leads(t, node)
			deployMany(t, node, 300)
			var once sync.Once
			theirs := func() {
				once.Do(func() {
					if _, err := client.Put(t.Context(), node.Key("packages/app"), legacyPackage("app", "theirs", "")); err != nil {
						t.Error(err)
					}
				})
			}
			switch moment {
			case "between_parts_and_commit":
				node.OnStaged(theirs)
			case "while_settling":
				// The first one to call it has written one batch of several.
				node.OnSettling(theirs)
			}
			apply(t, node, storage.DeletePackage{Name: "app", Cascade: true})
			if !node.Staged() {
				t.Fatal("the entry was not staged")
			}
			writer := node
			switch moment {
			case "before_settling":
				theirs()
			case "node_is_lost":
				if err := node.Close(); err != nil {
					t.Fatal(err)
				}
				theirs()
				writer = open(t, cfg, "helper")
			}
			put(t, writer, "p", "1")
			eventually(t, "the package is taken over", func() bool {
				return strings.Contains(string(stored(t, writer, storage.PackageKey("app"))), "theirs") &&
					strings.HasPrefix(inEtcd(t, client, writer, "packages/app"), `{"resource_version"`)
			})
			eventually(t, "the node is ready", func() bool { return writer.Status().Ready })
			put(t, writer, "p", "2")
			sameState(t, writer, open(t, cfg, "fresh"))
		})
	}
}

// TestLargeEntryOverRejectedDocument settles a large entry that writes where an earlier
// package manager left what cannot be taken over.
func TestLargeEntryOverRejectedDocument(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	client := servers.Client()
	cfg := smallTransactions(config(servers, "/over"))
	write(t, client, cfg.Prefix, map[string]string{"packages/big": `{"name":`})
	node := open(t, cfg, "node")
	leads(t, node)
	eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	// More index keys than a transaction has operations.
	p := model.Package{Name: "big"}
	for i := range 200 {
		p.Metadata.Tags = append(p.Metadata.Tags, fmt.Sprintf("tag-%03d", i))
	}
	p.SetDefaults()
	cmd, err := storage.NewPutPackage(p, storage.Upsert, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, node, cmd)
	if !node.Staged() {
		t.Fatal("the entry was not staged")
	}
	put(t, node, "p", "1")
	if got, want := inEtcd(t, client, node, "packages/big"), string(stored(t, node, storage.PackageKey("big"))); got != want {
		t.Errorf("etcd holds %.60q, the copy %.60q", got, want)
	}
	eventually(t, "the node is ready", func() bool { return node.Status().Ready })
	sameState(t, node, open(t, cfg, "fresh"))
}
