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
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/model"
)

const (
	headerIdempotency = "Idempotency-Key"
	headerWarning     = "Warning"
	headerLink        = "Link"

	contentJSON       = "application/json"
	maxRequestIDBytes = 128
	generatedIDBytes  = 16
	requestIDAlphabet = "abcdefghijklmnopqrstuvwxyz-_ABCD"
)

// Headers that nearly every response carries, in canonical form. Otherwise fasthttp would normalize
// their names for each response.
var (
	headerRequestID   = []byte("X-Request-Id")
	headerIndex       = []byte("X-Oprc-Index")
	headerLastContact = []byte("X-Oprc-Last-Contact-Ms")
	headerETag        = []byte("Etag")
	headerNoSniff     = []byte("X-Content-Type-Options")
	headerAllowOrigin = []byte("Access-Control-Allow-Origin")
	headerExpose      = []byte("Access-Control-Expose-Headers")

	valueNoSniff = []byte("nosniff")
	valueAny     = []byte("*")
)

// handle is the middleware chain for every request, whether or not it matches a route: request id,
// CORS, load shedding, recovery, errors, metrics, log.
func (s *Server) handle(rq request, r *servedRoute) {
	ctx := rq.ctx
	s.setCommonHeaders(ctx)
	if s.deps.Tracer != nil {
		rq.span = s.trace(ctx, r)
	}
	err := s.admit(rq, r, s.inFlight.Add(1))
	if err == nil {
		err = s.permit(rq, r)
	}
	if err == nil {
		rq.share, err = s.takeShare(rq, r)
	}
	if err != nil {
		s.writeError(ctx, rq.id(), err)
	} else if err := s.intend(rq, r); err != nil {
		s.writeError(ctx, rq.id(), err)
	} else {
		rq.route = r
		s.run(rq, r.name, r.handle)
		shrink(ctx)
	}
	if s.deps.Audit != nil {
		s.audit(rq, r)
	}
	if rq.span != nil {
		rq.endTrace(r)
	}
	s.inFlight.Add(-1)
	rq.share.leave()
	if s.lastAnswers.Load() {
		ctx.SetConnectionClose()
	}
	rq.flushOld()
	took := time.Since(ctx.Time())
	r.metrics.observe(ctx.Response.StatusCode(), took)
	rq.countAnswer(r, took)
	if s.deps.Logger.Enabled(context.Background(), slog.LevelDebug) {
		s.logger(ctx).Debug("request", "route", r.name, "method", string(ctx.Method()), "path", string(ctx.Path()),
			"status", ctx.Response.StatusCode(), "request_id", rq.id(), "dur", took)
	}
}

// run calls the handler and turns its error or panic into the response. (fasthttp does not recover,
// so a panic would crash the process.)
func (s *Server) run(rq request, name string, handle handler) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		s.metrics.panics.Inc()
		s.logger(rq.ctx).Error("handler panicked", "route", name, "request_id", rq.id(),
			"panic", fmt.Sprint(p), "stack", string(debug.Stack()))
		rq.ctx.Response.ResetBody()
		s.writeError(rq.ctx, rq.id(), fmt.Errorf("handler of %s panicked: %v", name, p))
	}()
	if err := handle(s, rq); err != nil {
		s.writeError(rq.ctx, rq.id(), err)
	}
}

// setCommonHeaders sets the headers that every response carries.
func (s *Server) setCommonHeaders(ctx *fasthttp.RequestCtx) {
	h := &ctx.Response.Header
	if id := ctx.Request.Header.PeekBytes(headerRequestID); validToken(id, maxRequestIDBytes) {
		h.SetCanonical(headerRequestID, id)
	} else {
		var id [generatedIDBytes]byte
		fillRequestID(&id)
		h.SetCanonical(headerRequestID, id[:])
	}
	h.SetCanonical(headerNoSniff, valueNoSniff)
	s.setAllowedOrigin(ctx)
}

// fillRequestID generates a random id from letters only. An error body quotes the id, and must not
// contain digits that clients mistake for a status (see appendError).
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

// validToken reports whether b is 1 to limit bytes of visible ASCII.
func validToken(b []byte, limit int) bool {
	if len(b) == 0 || len(b) > limit {
		return false
	}
	for _, c := range b {
		if c <= ' ' || c > '~' {
			return false
		}
	}
	return true
}

func (s *Server) handleMethodNotAllowed(rq request) error {
	return model.Errorf(codeMethodNotAllowed, "method %s is not allowed here; allowed: %s",
		printable(rq.ctx.Method()), rq.ctx.Response.Header.Peek(fasthttp.HeaderAllow))
}

func (s *Server) handleNoRoute(rq request) error {
	if s.pages != "" && (rq.ctx.IsGet() || rq.ctx.IsHead()) && !bytes.HasPrefix(rq.ctx.URI().PathOriginal(), []byte("/api/")) {
		return rq.answerPage()
	}
	return frozenError(model.CodeNotFound, model.ReasonNoSuchPath, printable(rq.ctx.URI().PathOriginal()))
}

// handleMalformed responds to input that could not be parsed as a request.
func (s *Server) handleMalformed(ctx *fasthttp.RequestCtx, err error) {
	s.metrics.malformed.Inc()
	s.setCommonHeaders(ctx)
	var small *fasthttp.ErrSmallBuffer
	var network *net.OpError
	answer := &model.Error{Code: model.CodeInvalid, Message: "the request is not well-formed HTTP", Err: err}
	switch {
	case errors.As(err, &small):
		conns.Drain(ctx.Conn())
		answer = model.Errorf(codeHeaderTooLarge, "request line and headers exceed %d bytes", s.cfg.MaxHeaderBytes)
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		limit := s.exceededLimit(&ctx.Request.Header)
		conns.Drain(ctx.Conn())
		answer = model.Errorf(model.CodeTooLarge, "the body exceeds %d bytes", limit)
	case errors.As(err, &network) && network.Timeout():
		answer = model.Errorf(codeRequestTimeout, "the request did not arrive within %s", s.cfg.ReadTimeout)
	}
	s.writeError(ctx, string(ctx.Response.Header.PeekBytes(headerRequestID)), answer)
	s.unrouted.observe(ctx.Response.StatusCode(), 0)
}

// printable shortens client input for an error text.
func printable(b []byte) string {
	const limit = 120
	b = bytes.ToValidUTF8(b, []byte("\uFFFD"))
	if len(b) > limit {
		return strings.ToValidUTF8(string(b[:limit]), "") + "…"
	}
	return string(b)
}
