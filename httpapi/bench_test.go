package httpapi

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// hotServer is a server over a store with one package, without a socket.
func hotServer(tb testing.TB) *Server {
	tb.Helper()
	store := memory.New(fsm.NewMachine())
	tb.Cleanup(func() { _ = store.Close() })
	doc := `{"name":"shop","metadata":{"description":"` + strings.Repeat("d", 900) + `"}}`
	pkg, _, err := model.DecodePackage([]byte(doc), model.JSON)
	if err != nil {
		tb.Fatal(err)
	}
	cmd, err := storage.NewPutPackage(pkg, storage.Create, 0)
	if err != nil {
		tb.Fatal(err)
	}
	if _, err := store.Apply(context.Background(), storage.Request{Command: cmd}); err != nil {
		tb.Fatal(err)
	}
	return New(DefaultConfig(), Deps{Store: store, Logger: slog.New(slog.DiscardHandler)})
}

// fromLoopback makes a request one that the default auth.mode admits.
func fromLoopback(ctx *fasthttp.RequestCtx) {
	ctx.SetRemoteAddr(nearby)
	ctx.Request.Header.SetHost("127.0.0.1:8080")
}

func hotRequest(path string) *fasthttp.RequestCtx {
	var ctx fasthttp.RequestCtx
	fromLoopback(&ctx)
	ctx.Request.SetRequestURI(path)
	ctx.Request.Header.SetMethod("GET")
	return &ctx
}

// maxGetAllocs bounds what the read of one document may allocate: the path
// parameter (a string and its interface), the context of the request, the
// store's key.
const maxGetAllocs = 6

func TestGetAllocations(t *testing.T) {
	s := hotServer(t)
	ctx := hotRequest("/api/v1/packages/shop")
	serve := func() {
		ctx.Response.Reset()
		ctx.ResetUserValues()
		s.http.Handler(ctx)
	}
	serve()
	if code := ctx.Response.StatusCode(); code != 200 || !strings.Contains(string(ctx.Response.Body()), `"name":"shop"`) {
		t.Fatalf("status %d: %s", code, ctx.Response.Body())
	}
	if got := testing.AllocsPerRun(200, serve); got > maxGetAllocs {
		t.Errorf("%.1f allocations per read, want at most %d", got, maxGetAllocs)
	}
}

// viewCounter counts the views of a store.
type viewCounter struct {
	*memory.Store
	views int
}

func (c *viewCounter) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	c.views++
	return c.Store.View(ctx, opts, fn)
}

// putAllocs is the number of allocations for the put of a small package that nothing deploys, with those of the store
// in memory. It is exact with the race detector, which the gate uses and which adds one.
const putAllocs = 66

// Each feature likes to add a check to the put. A check must cost nothing for a package that does not use the feature.
func TestAPlainPutPaysForNoFeature(t *testing.T) {
	store, asked := &viewCounter{Store: memory.New(fsm.NewMachine())}, 0
	t.Cleanup(func() { _ = store.Close() })
	s := New(DefaultConfig(), Deps{Store: store, Logger: slog.New(slog.DiscardHandler), AllUpgraded: func() error {
		asked++
		return nil
	}})
	ctx := hotRequest("/api/v1/packages/shop")
	ctx.Request.Header.SetMethod("PUT")
	ctx.Request.Header.SetContentType("application/json")
	ctx.Request.SetBodyString(`{"name":"shop","classes":[{"key":"K","options":{"a":"b"},"function_bindings":[{"name":"f","function_key":"F"}]}],` +
		`"functions":[{"key":"F","function_type":"CUSTOM","secrets":["s"],"provision_config":{"container_image":"img:1"}}],"version":"a"}`)
	body := ctx.Request.Body()
	serve := func() {
		body[len(body)-3] ^= 'a' ^ 'b' // each put changes the version
		ctx.Response.Reset()
		ctx.ResetUserValues()
		s.http.Handler(ctx)
	}
	serve()
	store.views, asked = 0, 0
	serve()
	if code := ctx.Response.StatusCode(); code != 200 || !strings.Contains(string(ctx.Response.Body()), "updated") {
		t.Fatalf("status %d: %s", code, ctx.Response.Body())
	}
	if store.views != 1 || asked != 0 {
		t.Errorf("got %d views and %d questions about the nodes' releases, want one view and no question", store.views, asked)
	}
	// The least of several runs has no allocation of a pool that was emptied, or of the store's growing history.
	least := testing.AllocsPerRun(1, serve)
	for range 200 {
		least = min(least, testing.AllocsPerRun(1, serve))
	}
	if least > putAllocs {
		t.Errorf("%.0f allocations for a put, want at most %d", least, putAllocs)
	}
}

func BenchmarkGetPackage(b *testing.B) {
	for _, bm := range []struct{ name, path string }{
		{"default", "/api/v1/packages/shop"},
		{"stale", "/api/v1/packages/shop?consistency=stale"},
		{"missing", "/api/v1/packages/none"},
	} {
		b.Run(bm.name, func(b *testing.B) {
			s := hotServer(b)
			ctx := hotRequest(bm.path)
			b.ReportAllocs()
			for b.Loop() {
				ctx.Response.Reset()
				ctx.ResetUserValues()
				s.http.Handler(ctx)
			}
		})
	}
}

func BenchmarkNotModified(b *testing.B) {
	s := hotServer(b)
	ctx := hotRequest("/api/v1/packages/shop")
	ctx.Request.Header.Set("If-None-Match", `"1"`)
	b.ReportAllocs()
	for b.Loop() {
		ctx.Response.Reset()
		ctx.ResetUserValues()
		s.http.Handler(ctx)
	}
}
