package web

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
)

// Node is what all requests to one server share. State that only one room needs is in that room.
type Node struct {
	Deps
	// Config is the initial configuration, and Live is the current one.
	Config   Config
	Live     atomic.Pointer[Config]
	Counters *Counters
	Guard    *identity.Guard
	Public   PublicAddress
	// Proxies are the networks of server.trusted_proxies.
	Proxies atomic.Pointer[[]netip.Prefix]
	// Pages is the directory of other web pages, or "" if there are none.
	Pages     string
	Summaries SummaryCache
	// Waiting counts the requests that wait for a change.
	Waiting atomic.Int64
	// Draining makes /readyz return 503.
	Draining atomic.Bool

	// Closing is canceled when the shutdown begins. Streams and waits end with it, because they
	// never finish by themselves. Base is the parent of all other requests, which get time to finish.
	Closing, Base      context.Context
	BeginClosing, Stop context.CancelCauseFunc

	// starting is the store if it takes time to start, and otherwise nil.
	starting starter
	decoding *decodeQueues
}

// NewNode returns the shared state of a server. cfg must be valid.
func NewNode(cfg Config, deps Deps) *Node {
	deps.fillIn(cfg)
	n := &Node{Deps: deps, Config: cfg, Counters: newCounters(deps.Metrics), Public: newPublicAddress(cfg.PublicURL), decoding: newDecodeQueues()}
	n.Live.Store(&cfg)
	n.Base, n.Stop = context.WithCancelCause(context.Background())
	n.Closing, n.BeginClosing = context.WithCancelCause(context.Background())
	n.Guard = identity.NewGuard(deps.Store, deps.Issuers, time.Now)
	n.starting, _ = deps.Store.(starter)
	return n
}

// traceID returns the id of the response's trace, or "" if it has none.
func (n *Node) traceID(ctx *fasthttp.RequestCtx) string {
	if n.Tracer == nil {
		return ""
	}
	return tracing.IDOf(string(ctx.Response.Header.PeekBytes(HeaderTraceResponse)))
}

// LoggerFor returns a logger that adds the response's trace id, if any, to each line.
func (n *Node) LoggerFor(ctx *fasthttp.RequestCtx) *slog.Logger {
	if id := n.traceID(ctx); id != "" {
		return n.Logger.With("trace_id", id)
	}
	return n.Logger
}
