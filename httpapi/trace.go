package httpapi

import (
	"log/slog"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// headerTraceResponse returns the trace context of a request to its caller, in the format of
// headerTraceParent.
var headerTraceResponse = []byte("Traceresponse")

// trace starts a request's span. It returns nil if the request is not traced; probes and scrapes
// never are.
func (s *Server) trace(ctx *fasthttp.RequestCtx, r *servedRoute) *tracing.Span {
	if r.has(healthCheck) || r.path == "" {
		return nil
	}
	span := s.deps.Tracer.Request(r.operation, ctx.Request.Header.Peek(headerTraceParent))
	if span != nil {
		ctx.Response.Header.SetCanonical(headerTraceResponse, []byte(span.TraceParent()))
	}
	return span
}

// endTrace ends the span of a finished request.
func (rq request) endTrace(r *servedRoute) {
	status := rq.ctx.Response.StatusCode()
	rq.span.Text(tracing.Method, r.method)
	rq.span.Text(tracing.Route, r.path)
	rq.span.Text(tracing.RequestID, rq.id())
	rq.span.Number(tracing.Status, int64(status))
	if status >= fasthttp.StatusInternalServerError {
		rq.span.Fail(fasthttp.StatusMessage(status))
	}
	rq.span.End(nil)
}

// traceCommand records in a request's span what the request changes.
func (rq request) traceCommand(command storage.Command) {
	name := tracing.Package
	switch command.(type) {
	case storage.PutDeployment, storage.DeleteDeployment, storage.TakeOver:
		name = tracing.Deployment
	case storage.PutCluster, storage.DeleteCluster:
		name = tracing.Cluster
	case storage.UpdateRuntimeState, storage.Barrier:
		return
	}
	rq.span.Text(name, nameOf(command))
}

// traceID returns the id of the response's trace, or "" if it has none.
func (s *Server) traceID(ctx *fasthttp.RequestCtx) string {
	if s.deps.Tracer == nil {
		return ""
	}
	return tracing.IDOf(string(ctx.Response.Header.PeekBytes(headerTraceResponse)))
}

// logger returns a logger that adds the response's trace id, if any, to each line.
func (s *Server) logger(ctx *fasthttp.RequestCtx) *slog.Logger {
	if id := s.traceID(ctx); id != "" {
		return s.deps.Logger.With("trace_id", id)
	}
	return s.deps.Logger
}
