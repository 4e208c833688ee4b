package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// fakeGateway has the routes of the platform's gateway. As there, a write keeps the entries that it
// does not name. Pages have two objects, and the data grid misses every 25th request, and the first list.
type fakeGateway struct {
	mu       sync.Mutex
	objects  map[string]map[string]any // entries by COLLECTION/PARTITION/objects/ID
	requests int
}

func (g *fakeGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	path := strings.TrimPrefix(r.URL.Path, "/api/class/")
	switch g.requests++; {
	case g.requests == 1:
		_, _ = w.Write([]byte(`{"objects":[]}`))
	case g.requests%25 == 0:
		w.WriteHeader(http.StatusBadGateway)
	case strings.HasSuffix(path, "/objects"):
		page, next := []any{}, ""
		for _, key := range slices.Sorted(maps.Keys(g.objects)) {
			if id, here := strings.CutPrefix(key, path+"/"); here && id > r.URL.Query().Get("cursor") && len(page) < 2 {
				page, next = append(page, map[string]string{"object_id": id}), id
			}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"objects": page, "next_cursor": next})
	case r.Method == http.MethodPut:
		object := struct{ Entries map[string]any }{g.objects[path]}
		_ = json.NewDecoder(r.Body).Decode(&object)
		g.objects[path] = object.Entries
	case g.objects[path] == nil:
		w.WriteHeader(http.StatusNotFound)
	default:
		_ = json.NewEncoder(w).Encode(map[string]any{"metadata": path, "entries": g.objects[path]})
	}
}

// swap sets the entries of an object and returns the former ones.
func (g *fakeGateway) swap(path string, entries map[string]any) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	former := fmt.Sprint(g.objects[path])
	g.objects[path] = entries
	return former
}

func TestObjectsCopy(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	oprc(t, server, `{name: p, classes: [{key: C}], deployments: [
  {key: from, class_key: C, odgm: {partition_count: 2}},
  {key: to, class_key: C, odgm: {partition_count: 2, collections: [disk]}},
  {key: small, class_key: C, odgm: {collections: [small]}}]}`, "apply", "-f", "-").want(t, cli.ExitOK)
	g := &fakeGateway{objects: map[string]map[string]any{}}
	for i := range 10 {
		g.swap(fmt.Sprintf("p.C/%d/objects/o%d", i%2, i), map[string]any{"v": i})
	}
	gateway := httptest.NewServer(g)
	defer gateway.Close()
	copyTo := func(code int, args ...string) string {
		t.Helper()
		r := oprc(t, server, "", append([]string{"objects", "copy", "--gateway", gateway.URL, "from"}, args...)...).want(t, code)
		return r.out + r.err
	}
	contains(t, copyTo(cli.ExitOK, "to"), "10 objects copied, 0 there already", "keeps its objects in memory")
	contains(t, copyTo(cli.ExitOK, "to"), "0 objects copied, 10 there already")

	const path = "disk/1/objects/o7"
	equal(t, g.swap(path, map[string]any{"newer": 1}), "map[v:7]")
	contains(t, copyTo(cli.ExitFailure, "to"), `1 object not copied, such as "o7"`, "--overwrite")
	equal(t, g.swap(path, map[string]any{"more": 2}), "map[newer:1]")
	contains(t, copyTo(cli.ExitFailure, "to", "--overwrite"), "entries that the source lacks")
	g.swap(path, map[string]any{"v": "old"})
	contains(t, copyTo(cli.ExitOK, "to", "--overwrite"), "1 object copied, 9 there already")
	equal(t, g.swap(path, nil), "map[v:7]")

	// Fault: behind the gateway, a data grid reads object 7 for the id 007.
	// Expected: the object is named, and does not count as copied.
	g.swap("p.C/0/objects/007", map[string]any{"v": 7})
	contains(t, copyTo(cli.ExitFailure, "to"), `"007": the gateway lists it`, "without --gateway")
	g.mu.Lock()
	delete(g.objects, "p.C/0/objects/007")
	g.mu.Unlock()

	g.swap("p.C/0/objects/listed-only", nil)
	contains(t, copyTo(cli.ExitFailure, "to"), `"listed-only": the gateway lists it`)
	contains(t, copyTo(cli.ExitFailure, "from"), "both deployments have the collection p.C")
	contains(t, copyTo(cli.ExitFailure, "small"), "needs at least 1 collection of 2 partitions")
	contains(t, oprc(t, server, "", "objects", "copy", "from", "to", "--gateway", "").want(t, cli.ExitUsage).err, "--gateway")
}

// Fault: the gateway refuses single objects, or drops the connection while it gets one.
// Expected: the copy goes on with later pages and partitions, names them, and exits with 1. It stops
// if the gateway refuses everything, and warns if it lists nothing.
func TestObjectsCopyGoesOnAfterARefusal(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	oprc(t, server, `{name: p, classes: [{key: C}], deployments: [
  {key: from, class_key: C, odgm: {partition_count: 2}},
  {key: to, class_key: C, odgm: {partition_count: 2, collections: [disk]}}]}`, "apply", "-f", "-").want(t, cli.ExitOK)
	g := &fakeGateway{objects: map[string]map[string]any{}}
	var closed atomic.Bool
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch request := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api/class/"); {
		case closed.Load() && strings.Contains(request, " disk/"):
			w.WriteHeader(http.StatusForbidden)
		case request == "PUT disk/0/objects/o0":
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		case request == "GET p.C/0/objects/o4":
			w.WriteHeader(http.StatusUnprocessableEntity)
		case request == "PUT disk/1/objects/o1":
			_, _ = w.Write([]byte("{"))
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		default:
			g.ServeHTTP(w, r)
		}
	}))
	defer gateway.Close()
	copyAll := func(code int) string {
		t.Helper()
		r := oprc(t, server, "", "objects", "copy", "--gateway", gateway.URL, "from", "to").want(t, code)
		return r.out + r.err
	}
	contains(t, copyAll(cli.ExitFailure), "nothing was copied", "the gateway lists no objects")
	for i := range 10 {
		g.swap(fmt.Sprintf("p.C/%d/objects/o%d", i%2, i), map[string]any{"v": i})
	}
	contains(t, copyAll(cli.ExitFailure), "7 objects copied", "3 objects not copied", "without --gateway",
		`"o0" not copied: PUT /api/class/disk/0/objects/o0: the gateway answers 413`, `"o4" not copied: GET`, `"o1" not copied: PUT`)
	closed.Store(true)
	contains(t, copyAll(cli.ExitFailure), "partition 0 of disk does not answer", "403", "repeat the command to continue")
}
