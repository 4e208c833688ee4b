package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Probes serves only /livez, /readyz and /metrics, on a separate port. It starts before the store
// and the API, and has its own connections, so neither a slow start nor an overloaded API looks
// like a dead node.
type Probes struct {
	http         *fasthttp.Server
	node         string
	writeMetrics func(io.Writer)
	// api is the server whose readiness is reported. It is nil while the node starts.
	api atomic.Pointer[Server]
}

const (
	// probeConns limits the connections. It is enough for a few probes and scrapers.
	probeConns = 256
	// probeTimeout is the timeout for reading a request and writing a response.
	probeTimeout = 10 * time.Second
	// probeIdle is how long an idle connection stays open. It is longer than the usual scrape interval.
	probeIdle = 3 * time.Minute
	// probeRequestBytes limits the size of a request. It is more than a request without a body needs.
	probeRequestBytes = 8 << 10
)

// NewProbes returns the Probes for the named node. writeMetrics writes all metrics of the process,
// and must work from the start.
func NewProbes(node string, writeMetrics func(io.Writer), logger *slog.Logger) *Probes {
	p := &Probes{node: node, writeMetrics: writeMetrics}
	p.http = &fasthttp.Server{
		Handler: p.handle, Logger: &libraryLogger{logger.With("component", "probes")},
		Concurrency: probeConns, ReadBufferSize: probeRequestBytes, MaxRequestBodySize: probeRequestBytes,
		ReadTimeout: probeTimeout, WriteTimeout: probeTimeout, IdleTimeout: probeIdle,
		NoDefaultServerHeader: true, CloseOnShutdown: true, SecureErrorLogMessage: true,
	}
	return p
}

// Attach makes /readyz report the readiness of s.
func (p *Probes) Attach(s *Server) { p.api.Store(s) }

// Serve answers requests from l until Shutdown, and then returns nil. It closes l.
func (p *Probes) Serve(l net.Listener) error {
	if err := p.http.Serve(l); err != nil {
		return fmt.Errorf("serve probes: %w", err)
	}
	return nil
}

// Shutdown stops Serve. Connections that are still in use when ctx is done are left to time out.
func (p *Probes) Shutdown(ctx context.Context) error {
	if err := p.http.ShutdownWithContext(ctx); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("stop probes: %w", err)
	}
	return nil
}

func (p *Probes) handle(ctx *fasthttp.RequestCtx) {
	if !ctx.IsGet() && !ctx.IsHead() {
		ctx.Response.Header.Set(fasthttp.HeaderAllow, "GET, HEAD")
		ctx.Error("only GET and HEAD are answered here\n", fasthttp.StatusMethodNotAllowed)
		return
	}
	switch string(ctx.Path()) {
	case "/livez":
		p.answer(ctx, fasthttp.StatusOK, nodes.Alive(p.node))
	case "/readyz":
		answer := nodes.ReadyAnswer{Node: p.node, Reason: "the node is starting"}
		if s := p.api.Load(); s != nil {
			answer = nodes.Readiness(ctx, s.node)
		}
		p.answer(ctx, answer.Status(), answer)
	case "/metrics":
		nodes.AnswerMetrics(ctx, p.writeMetrics)
	default:
		ctx.Error("/livez, /readyz and /metrics are here; the API has another port (server.http_addr)\n", fasthttp.StatusNotFound)
	}
}

func (p *Probes) answer(ctx *fasthttp.RequestCtx, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil { // encoding strings and numbers cannot fail
		ctx.Error(err.Error(), fasthttp.StatusInternalServerError)
		return
	}
	ctx.SetStatusCode(status)
	ctx.SetContentType(web.ContentTypeJSON)
	ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	ctx.Response.SetBodyRaw(body)
}
