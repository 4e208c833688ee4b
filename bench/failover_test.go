package bench

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
)

// failoverNodes returns servers that share their storage, like the nodes of a cluster. For each
// request, unable decides whether a node responds as unavailable, either before or after it stores
// the package.
func failoverNodes(t *testing.T, count int, unable func(node, request int) (before, after bool)) (api *apiServer, addrs []string, keys map[string][]string) {
	t.Helper()
	api = &apiServer{docs: map[string][]byte{}}
	keys = map[string][]string{}
	var mu sync.Mutex
	requests := 0
	for node := range count {
		addrs = append(addrs, serve(t, func(ctx *fasthttp.RequestCtx) {
			mu.Lock()
			defer mu.Unlock()
			before, after := false, false
			if key := string(ctx.Request.Header.Peek("Idempotency-Key")); key != "" {
				before, after = unable(node, requests)
				requests++
				body := string(ctx.PostBody())
				keys[key] = append(keys[key], body[strings.Index(body, sequenceMark):][:20])
			}
			if !before {
				api.handle(ctx)
			}
			if before || after {
				ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
			}
		}))
	}
	return api, addrs, keys
}

// TestFailoverClients: a write goes to the next node with the same key until one
// acknowledges it, and the load ends with every write acknowledged.
func TestFailoverClients(t *testing.T) {
	t.Parallel()
	api, addrs, keys := failoverNodes(t, 3, func(node, request int) (before, after bool) {
		return node == 0, node == 1 && request%3 == 0
	})
	docs, err := newBulk("bench-test", 8, 2048)
	if err != nil {
		t.Fatal(err)
	}
	l := startFailoverLoad(t.Context(), docs, append(addrs, "127.0.0.1:1"), 4, time.Minute)
	for enough := false; !enough; {
		if err := Pause(t.Context(), time.Millisecond); err != nil {
			t.Fatal(err)
		}
		api.mu.Lock()
		enough = api.index > 300
		api.mu.Unlock()
	}
	if err := l.stop(); err != nil {
		t.Fatal(err)
	}
	var counts [3]int
	writes, failed := 0, 0
	for _, c := range l.clients {
		writes += len(c.writes)
		for _, w := range c.writes {
			failed += w.failed
		}
		for _, trouble := range c.troubles {
			counts[trouble.kind]++
		}
	}
	if writes != len(keys) || len(l.acks()) != writes {
		t.Errorf("%d writes with %d keys and %d acknowledgements", writes, len(keys), len(l.acks()))
	}
	for key, versions := range keys {
		for _, version := range versions {
			if version != versions[0] {
				t.Errorf("key %s was sent with %v", key, versions)
			}
		}
	}
	if counts[troubleRefused] == 0 || counts[troubleUnable] == 0 || failed != counts[troubleUnable]+counts[troubleLost] {
		t.Errorf("refused, lost, unable: %v, of which %d were counted as failed attempts", counts, failed)
	}
	for i := range docs.docs {
		if d := &docs.docs[i]; d.acked.Load() != d.proposed.Load() {
			t.Errorf("package %d: %d proposed, %d acknowledged", i, d.proposed.Load(), d.acked.Load())
		}
	}
}

// TestFailoverClientsGiveUp: a write that nobody acknowledges ends the load, and so
// does an answer that is wrong.
func TestFailoverClientsGiveUp(t *testing.T) {
	t.Parallel()
	docs, err := newBulk("bench-test", 2, 2048)
	if err != nil {
		t.Fatal(err)
	}
	_, addrs, _ := failoverNodes(t, 2, func(int, int) (bool, bool) { return true, false })
	l := startFailoverLoad(t.Context(), docs, addrs, 1, 20*time.Millisecond)
	l.group.Wait()
	if err := l.stop(); err == nil || !strings.Contains(err.Error(), "was not acknowledged within 20ms: status 503") {
		t.Errorf("nobody acknowledges: got error %v", err)
	}
	wrong := serve(t, func(ctx *fasthttp.RequestCtx) { ctx.SetStatusCode(fasthttp.StatusNotFound) })
	l = startFailoverLoad(t.Context(), docs, []string{wrong}, 1, time.Minute)
	l.group.Wait()
	if err := l.stop(); err == nil || !strings.Contains(err.Error(), "wrong answer") {
		t.Errorf("a wrong answer: got error %v", err)
	}
}

func TestMemberNumber(t *testing.T) {
	t.Parallel()
	for document, want := range map[string]uint64{
		`{"resource_version":7,"generation":12,"name":"p"}`: 12,
		`{"generation":3}`: 3,
	} {
		if got, ok := memberNumber([]byte(document), "generation"); !ok || got != want {
			t.Errorf("%s: got %d, %t, want %d", document, got, ok, want)
		}
	}
	for _, document := range []string{`{}`, `{"generation":`, `{"generation":"x"}`} {
		if got, ok := memberNumber([]byte(document), "generation"); ok {
			t.Errorf("%s: got %d, want none", document, got)
		}
	}
}
