package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/httpapi/internal/compress"
	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

const (
	maxRequestIDBytes = 128
	generatedIDBytes  = 16
	requestIDAlphabet = "abcdefghijklmnopqrstuvwxyz-_ABCD"
)

var (
	headerAllowOrigin = []byte("Access-Control-Allow-Origin")
	headerExpose      = []byte("Access-Control-Expose-Headers")
	valueAny          = []byte("*")
)

// handle is the middleware chain for every request, whether or not it matches a route: request id,
// CORS, load shedding, recovery, errors, metrics, log.
func (s *Server) handle(rq web.Request, r *web.ServedRoute) {
	ctx := rq.Ctx
	s.setCommonHeaders(ctx)
	if s.node.Tracer != nil {
		rq.Span = s.trace(ctx, r)
	}
	err := s.admit(rq, r, s.inFlight.Add(1))
	if err == nil {
		err = s.auth.Permit(rq, r)
	}
	if err == nil {
		err = auth.AuthorizeProtected(rq, r)
	}
	if err == nil {
		rq.Usage, err = s.auth.Throttle(rq, r)
	}
	if err != nil {
		s.node.WriteError(ctx, rq.ID(), err)
	} else if err := auth.AuditIntent(rq, r); err != nil {
		s.node.WriteError(ctx, rq.ID(), err)
	} else {
		rq.Route = r
		s.run(rq, r.Name, r.Handle)
		compress.Response(ctx)
	}
	if s.node.Audit != nil {
		auth.Audit(rq, r)
	}
	if rq.Span != nil {
		endTrace(rq, r)
	}
	s.inFlight.Add(-1)
	rq.Usage.FinishRequest()
	if s.closeAfterResponse.Load() {
		ctx.SetConnectionClose()
	}
	rq.FlushIfHTTP10()
	took := time.Since(ctx.Time())
	r.Metrics.Observe(ctx.Response.StatusCode(), took)
	nodes.RecordLatency(rq, r, took)
	if s.node.Logger.Enabled(context.Background(), slog.LevelDebug) {
		s.node.LoggerFor(ctx).Debug("request", "route", r.Name, "method", string(ctx.Method()), "path", string(ctx.Path()),
			"status", ctx.Response.StatusCode(), "request_id", rq.ID(), "dur", took)
	}
}

// run calls the handler and turns its error or panic into the response. (fasthttp does not recover,
// so a panic would crash the process.)
func (s *Server) run(rq web.Request, name string, handle web.Handler) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		s.node.Counters.Panics.Inc()
		s.node.LoggerFor(rq.Ctx).Error("handler panicked", "route", name, "request_id", rq.ID(),
			"panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		rq.Ctx.Response.ResetBody()
		s.node.WriteError(rq.Ctx, rq.ID(), fmt.Errorf("handler of %s panicked: %v", name, p))
	}()
	if err := handle(rq); err != nil {
		s.node.WriteError(rq.Ctx, rq.ID(), err)
	}
}

// setCommonHeaders sets the headers that every response carries.
func (s *Server) setCommonHeaders(ctx *fasthttp.RequestCtx) {
	h := &ctx.Response.Header
	if id := ctx.Request.Header.PeekBytes(web.HeaderRequestID); web.IsVisibleASCII(id, maxRequestIDBytes) {
		h.SetCanonical(web.HeaderRequestID, id)
	} else {
		var id [generatedIDBytes]byte
		fillRequestID(&id)
		h.SetCanonical(web.HeaderRequestID, id[:])
	}
	h.SetCanonical(web.HeaderNoSniff, web.ValueNoSniff)
	s.setAllowedOrigin(ctx)
}

// fillRequestID generates a random id without digits. An error body quotes the id, and must not contain digits that
// clients mistake for an HTTP status (see web.AppendError).
func fillRequestID(id *[generatedIDBytes]byte) {
	var bits uint64
	for i := range id {
		if i%12 == 0 {
			bits = rand.Uint64()
		}
		id[i] = requestIDAlphabet[bits&31]
		bits >>= 5
	}
}

func (s *Server) handleMethodNotAllowed(rq web.Request) error {
	return model.Errorf(web.CodeMethodNotAllowed, "method %s is not allowed here; allowed: %s",
		web.Printable(rq.Ctx.Method()), rq.Ctx.Response.Header.Peek(fasthttp.HeaderAllow))
}

func (s *Server) handleNoRoute(rq web.Request) error {
	if s.node.StaticDir != "" && (rq.Ctx.IsGet() || rq.Ctx.IsHead()) && !bytes.HasPrefix(rq.Ctx.URI().PathOriginal(), []byte("/api/")) {
		return answerPage(rq)
	}
	return web.NoSuchPath(rq.Ctx.URI().PathOriginal())
}

// handleMalformed responds to input that could not be parsed as a request.
func (s *Server) handleMalformed(ctx *fasthttp.RequestCtx, err error) {
	s.node.Counters.Malformed.Inc()
	s.setCommonHeaders(ctx)
	var small *fasthttp.ErrSmallBuffer
	var network *net.OpError
	answer := &model.Error{Code: model.CodeInvalid, Message: "the request is not well-formed HTTP", Err: err}
	switch {
	case errors.As(err, &small):
		conns.Drain(ctx.Conn())
		answer = model.Errorf(web.CodeHeaderTooLarge, "request line and headers exceed %d bytes", s.node.Config.MaxHeaderBytes)
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		limit := s.exceededLimit(&ctx.Request.Header)
		conns.Drain(ctx.Conn())
		answer = model.Errorf(model.CodeTooLarge, "the body exceeds %d bytes", limit)
	case errors.As(err, &network) && network.Timeout():
		answer = model.Errorf(web.CodeRequestTimeout, "the request did not arrive within %s", s.node.Config.ReadTimeout)
	}
	s.node.WriteError(ctx, string(ctx.Response.Header.PeekBytes(web.HeaderRequestID)), answer)
	s.unrouted.Observe(ctx.Response.StatusCode(), 0)
}
