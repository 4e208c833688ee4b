package httpapi

import (
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
)

// trace starts a request's span. It returns nil if the request is not traced; probes and scrapes
// never are.
func (s *Server) trace(ctx *fasthttp.RequestCtx, r *web.ServedRoute) *tracing.Span {
	if r.Has(web.HealthCheck) || r.Path == "" {
		return nil
	}
	span := s.node.Tracer.StartRequest(r.Operation, ctx.Request.Header.Peek(web.HeaderTraceParent))
	if span != nil {
		ctx.Response.Header.SetCanonical(web.HeaderTraceResponse, []byte(span.TraceParent()))
	}
	return span
}

// endTrace ends the span of a finished request.
func endTrace(rq web.Request, r *web.ServedRoute) {
	status := rq.Ctx.Response.StatusCode()
	rq.Span.SetString(tracing.Method, r.Method)
	rq.Span.SetString(tracing.Route, r.Path)
	rq.Span.SetString(tracing.RequestID, rq.ID())
	rq.Span.SetInt(tracing.Status, int64(status))
	if status >= fasthttp.StatusInternalServerError {
		rq.Span.Fail(fasthttp.StatusMessage(status))
	}
	rq.Span.End(nil)
}
