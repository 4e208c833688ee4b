package httpapi

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage/memory"
)

// withTracer has a server trace a share of its requests; less than 0: it has no tracer.
func withTracer(tb testing.TB, s *Server, ratio float64) {
	tb.Helper()
	if ratio < 0 {
		return
	}
	tracer, err := tracing.New(tracing.Config{Collector: testotlp.New(tb).URL + "/v1/traces", Ratio: ratio}, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := tracer.Close(ctx); err != nil {
			tb.Error(err)
		}
	})
	s.node.Tracer = tracer
}

// hotPut is a put to a store that takes everything at once.
func hotPut(tb testing.TB) (*Server, *fasthttp.RequestCtx) {
	tb.Helper()
	s := hotServer(tb)
	s.node.Store = atOnce{s.node.Store.(*memory.Store)}
	var ctx fasthttp.RequestCtx
	fromLoopback(&ctx)
	ctx.Request.SetRequestURI("/api/v1/packages/shop")
	ctx.Request.Header.SetMethod("PUT")
	ctx.Request.Header.SetContentType("application/json")
	ctx.Request.SetBodyString(loadBody())
	return s, &ctx
}

// TestTracingAllocations: what is not traced allocates nothing more, neither without a tracer nor
// with one. The race detector empties pools at random, so a count may be one too high: what a
// tracer costs shows each time.
func TestTracingAllocations(t *testing.T) {
	for name, request := range map[string]func() (*Server, *fasthttp.RequestCtx){
		"get": func() (*Server, *fasthttp.RequestCtx) { return hotServer(t), hotRequest("/api/v1/packages/shop") },
		"put": func() (*Server, *fasthttp.RequestCtx) { return hotPut(t) },
	} {
		measure := func(ratio float64) float64 {
			s, ctx := request()
			withTracer(t, s, ratio)
			return testing.AllocsPerRun(500, func() {
				ctx.Response.Reset()
				ctx.ResetUserValues()
				s.http.Handler(ctx)
			})
		}
		var off, none float64
		for range 5 {
			if off, none = measure(-1), measure(0); none <= off {
				break
			}
		}
		if none > off {
			t.Errorf("%s: %v allocations with a tracer, %v without", name, none, off)
		}
	}
}

// BenchmarkTracing is the way of a request through the server without a tracer, with one that
// traces nothing, the default share, and all.
func BenchmarkTracing(b *testing.B) {
	for _, tt := range []struct {
		name  string
		ratio float64
	}{{"off", -1}, {"none", 0}, {"default", 0.01}, {"all", 1}} {
		run := func(s *Server, ctx *fasthttp.RequestCtx) func(b *testing.B) {
			return func(b *testing.B) {
				withTracer(b, s, tt.ratio)
				b.ReportAllocs()
				for b.Loop() {
					ctx.Response.Reset()
					ctx.ResetUserValues()
					s.http.Handler(ctx)
				}
			}
		}
		b.Run("get/"+tt.name, run(hotServer(b), hotRequest("/api/v1/packages/shop")))
		s, ctx := hotPut(b)
		b.Run("put/"+tt.name, run(s, ctx))
	}
}
