package web

import (
	"context"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/summaries"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
)

// Node holds the state that all requests to one server share. State that only one package of handlers needs is kept in
// that package.
type Node struct {
	Deps
	// Config is the configuration at startup. LiveConfig is the current configuration, which a reload may have changed.
	Config        Config
	LiveConfig    atomic.Pointer[Config]
	Counters      *Counters
	Authenticator *identity.Authenticator
	PublicAddress PublicAddress
	// TrustedProxies are the networks of server.trusted_proxies.
	TrustedProxies atomic.Pointer[[]netip.Prefix]
	// StaticDir is the directory of the web pages that are served at / in place of the console, or "" if there are
	// none.
	StaticDir string
	Summaries summaries.Cache
	// Waiting counts the requests that wait for a change.
	Waiting atomic.Int64
	// Draining makes /readyz return 503.
	Draining atomic.Bool

	// Closing is canceled (by BeginClosing) when the shutdown begins. It ends streams and waiting requests, which never
	// finish by themselves. Base is the parent context of all other requests. It is canceled later (by Stop), so that
	// they get time to finish.
	Closing, Base      context.Context
	BeginClosing, Stop context.CancelCauseFunc

	// starting is Store as a starter, if Store implements that interface because it is not usable right after it is
	// opened. Otherwise starting is nil.
	starting starter
	decoding *decodeQueues
	// hasSeenProtection is set once the state machine has refused a command for lack of storage.From.Releases.
	hasSeenProtection atomic.Bool
}

// NewNode returns the shared state of a server. cfg must be valid.
func NewNode(cfg Config, deps Deps) *Node {
	deps.setDefaults(cfg)
	n := &Node{Deps: deps, Config: cfg, Counters: newCounters(deps.Metrics), PublicAddress: newPublicAddress(cfg.PublicURL), decoding: newDecodeQueues()}
	n.LiveConfig.Store(&cfg)
	n.Base, n.Stop = context.WithCancelCause(context.Background())
	n.Closing, n.BeginClosing = context.WithCancelCause(context.Background())
	n.Authenticator = identity.NewAuthenticator(deps.Store, deps.Issuers, time.Now)
	n.starting, _ = deps.Store.(starter)
	return n
}

// traceID returns the id of the response's trace, or "" if it has none.
func (n *Node) traceID(ctx *fasthttp.RequestCtx) string {
	if n.Tracer == nil {
		return ""
	}
	return tracing.TraceIDOf(string(ctx.Response.Header.PeekBytes(HeaderTraceResponse)))
}

// LoggerFor returns a logger that adds the response's trace id, if any, to each line.
func (n *Node) LoggerFor(ctx *fasthttp.RequestCtx) *slog.Logger {
	if id := n.traceID(ctx); id != "" {
		return n.Logger.With("trace_id", id)
	}
	return n.Logger
}
