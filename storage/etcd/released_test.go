package etcd_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/storagetest"
)

// testdata/released has the keys that releases left in etcd, NAME.json, under the prefix
// /released. They are never changed; `make datadir NAME=…` adds those of this program.
const (
	releasedPrefix = "/released/"
	releasedKeys   = "testdata/released"
	makeKeysOf     = "OPRC_MAKE_DATADIR"
)

// ownedByARun lists the keys that belong to a running node; the next node recreates them.
var ownedByARun = []string{"nodes/", "election/", "turns/"}

type recordedKey struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// TestReleasedKeys starts a node on the keys of each release. It shows every document as it was
// recorded, and takes a write.
func TestReleasedKeys(t *testing.T) {
	t.Parallel()
	if name := os.Getenv(makeKeysOf); name != "" {
		recordKeys(t, filepath.Join(releasedKeys, name+".json"))
	}
	files, err := filepath.Glob(filepath.Join(releasedKeys, "*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no keys in %s: %v", releasedKeys, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			opensAsRecorded(t, file)
		})
	}
}

func opensAsRecorded(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var recorded []recordedKey
	if err := json.Unmarshal(text, &recorded); err != nil {
		t.Fatal(err)
	}
	servers := testetcd.Start(t, 1)
	for _, k := range recorded {
		if _, err := servers.Client().Put(t.Context(), releasedPrefix+k.Key, string(k.Value)); err != nil {
			t.Fatal(err)
		}
	}
	node := open(t, config(servers, releasedPrefix), "node")
	documents := 0
	_, err = node.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		for _, k := range recorded {
			if k.Key == "system/head" {
				continue // the index of the state, which is not part of it
			}
			documents++
			if got, err := r.Get([]byte(k.Key)); err != nil || !bytes.Equal(got, k.Value) {
				t.Errorf("%s is %s, recorded was %s (%v)", k.Key, got, k.Value, err)
			}
		}
		return nil
	})
	if err != nil || documents < 20 {
		t.Errorf("compared %d documents: %v", documents, err)
	}
	apply(t, node, storagetest.PutRegister("written-after", "1"))
}

// recordKeys writes what this program leaves in etcd, with every kind of document.
func recordKeys(t *testing.T, file string) {
	t.Helper()
	if _, err := os.Stat(file); err == nil {
		t.Fatalf("%s is there already, and what was recorded is never changed", file)
	}
	servers := testetcd.Start(t, 1)
	node := open(t, config(servers, releasedPrefix), "node-1")
	for _, command := range storagetest.EveryKind(t) {
		apply(t, node, command)
	}
	resp, err := servers.Client().Get(t.Context(), releasedPrefix, clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	var keys []recordedKey
	for _, kv := range resp.Kvs {
		key := strings.TrimPrefix(string(kv.Key), releasedPrefix)
		if kv.Lease == 0 && !hasAnyPrefix(key, ownedByARun) {
			keys = append(keys, recordedKey{key, kv.Value})
		}
	}
	text, err := json.MarshalIndent(keys, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, append(text, '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

func hasAnyPrefix(key string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}
