package httpapi_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestRequestIsNoted: a deployment tells which request changed it last, and the event of a
// cordon who asked for it.
func TestRequestIsNoted(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.putPackage("shop"), 201)
	const sampled, other = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"
	for _, tt := range []struct{ id, parent, env, want string }{
		{`a"}\b`, "", "a", `"last_request":{"generation":1,"id":"a\"}\\b"}`},
		{"second", sampled, "b", `"last_request":{"generation":2,"id":"second","trace_parent":"` + sampled + `"}`},
		{"the same again", "", "b", `"last_request":{"generation":2,"id":"second",`},
		{"third", other, "c", `"last_request":{"generation":3,"id":"third","trace_parent":"` + other + `"}`},
		{"fourth", "x" + sampled[1:], "d", `"last_request":{"generation":4,"id":"fourth"}`},
	} {
		headers := []string{"X-Request-Id: " + tt.id}
		if tt.parent != "" {
			headers = append(headers, "Traceparent: "+tt.parent)
		}
		a.must(a.do(call{"POST", "/api/v1/deployments", deploymentJSON("d", "shop", tt.env), headers}), 200)
		if got := string(a.get("/api/v1/deployments/d").body); !strings.Contains(got, tt.want) {
			t.Errorf("after %s: got %s, want %s", tt.id, got, tt.want)
		}
	}
	a.must(a.do(call{"POST", "/api/v1/clusters", `{"name":"east","base_url":"http://127.0.0.1:1"}`, nil}), 201)
	a.must(a.do(call{"POST", "/api/v1/clusters/east/cordon", "", []string{"X-Request-Id: cordon-1"}}), 200)
	if got := string(a.get("/api/v1/events?kind=cluster").body); !strings.Contains(got, `"request_id":"cordon-1"`) {
		t.Errorf("events: %s", got)
	}
}

// overtaken changes rights just before the first write after change is set, which is after the
// rights were checked.
type overtaken struct {
	storage.Store
	mu     sync.Mutex
	change func()
}

func (s *overtaken) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	s.mu.Lock()
	change := s.change
	s.change = nil
	s.mu.Unlock()
	if change != nil {
		change()
	}
	return s.Store.Apply(ctx, req)
}

// TestWriteIsJudgedByRightsAtItsCommit: a caller who just lost a right on another node cannot
// change anything, and other callers are not delayed.
func TestWriteIsJudgedByRightsAtItsCommit(t *testing.T) {
	t.Parallel()
	store := &overtaken{}
	a := start(t, options{
		config: func(c *httpapi.Config) { c.Auth = config.AuthEnforce },
		deps:   func(d *httpapi.Deps) { store.Store, d.Store = d.Store, store },
	})
	one, other := a.holder(model.RoleDeveloper), a.holder(model.RoleDeveloper)
	write := func(h holder, name string, change func()) answer {
		store.mu.Lock()
		store.change = change
		store.mu.Unlock()
		return a.do(call{"PUT", pkgs + "/" + name, `{"name":"` + name + `"}`, []string{h.header, "Idempotency-Key: " + name}})
	}
	a.must(write(other, "first", func() { a.deleteAccess(storage.GrantRecord(one.grant.ID())) }), 201)
	a.must(write(one, "second", nil), 403)
	a.putAccess(grantRecord(t, one.grant))
	a.must(write(one, "third", func() { a.deleteAccess(storage.GrantRecord(one.grant.ID())) }), 403)
	a.putAccess(grantRecord(t, one.grant))
	a.must(write(one, "fourth", func() { a.deleteAccess(storage.TokenRecord(one.stored.ID)) }), 401)
	for name, want := range map[string]int{"first": 200, "second": 404, "third": 404, "fourth": 404} {
		a.must(a.do(call{"GET", pkgs + "/" + name, "", []string{other.header}}), want)
	}
}

func grantRecord(t *testing.T, g model.Grant) storage.AccessRecord {
	t.Helper()
	record, err := storage.NewGrantRecord(g)
	if err != nil {
		t.Fatal(err)
	}
	return record
}

// TestSenderIsNoted: documents and events name the user who made a change, but only as long as they
// show that change.
func TestSenderIsNoted(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthObserve }})
	ana := a.holder(model.RoleOperator)
	want := `"by":"` + ana.stored.Principal() + `","by_name":"` + ana.stored.Name + `"`
	if ana.stored.Name == "" {
		t.Fatal("the token has no name")
	}
	send := func(method, path, body string, headers ...string) {
		t.Helper()
		if got := a.do(call{method, path, body, headers}); got.status >= 300 {
			t.Fatalf("%s %s: %d %s", method, path, got.status, got.body)
		}
	}
	send("PUT", pkgs+"/shop", `{"name":"shop","classes":[{"key":"K"}]}`, ana.header)
	send("POST", deps, `{"key":"d","package_name":"shop","class_key":"K"}`, ana.header)
	send("PUT", "/api/v1/runtime-states/s", `{"key":"s","class_key":"shop.K","deployment_id":"d"}`, ana.header)
	send("POST", "/api/v1/clusters", `{"name":"east","base_url":"http://127.0.0.1:1"}`, ana.header)
	const state = "/api/v1/runtime-states/s"
	for _, tt := range []struct{ path, method, to, changed string }{
		{pkgs + "/shop", "PUT", pkgs + "/shop", `{"name":"shop","version":"2","classes":[{"key":"K"}]}`},
		{deps + "/d", "POST", deps, `{"key":"d","package_name":"shop","class_key":"K","target_envs":["east"]}`},
		{state, "PUT", state, `{"key":"s","class_key":"shop.K","deployment_id":"d","status":"up"}`},
	} {
		got := string(a.get(tt.path).body)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", tt.path, got, want)
		}
		send(tt.method, tt.to, got) // as it was read
		if again := string(a.get(tt.path).body); again != got {
			t.Errorf("%s: sent back it became %s, want %s", tt.path, again, got)
		}
		send(tt.method, tt.to, tt.changed)
		if got := string(a.get(tt.path).body); strings.Contains(got, `"by"`) {
			t.Errorf("%s is still said to be by who changed it before: %s", tt.path, got)
		}
	}
	send("POST", "/api/v1/clusters/east/cordon", "", ana.header)
	if got := string(a.get("/api/v1/events?kind=cluster").body); !strings.Contains(got, want) {
		t.Errorf("events: %s, want %s", got, want)
	}
}
