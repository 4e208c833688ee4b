package tracing

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/oprc/oprc-pm/internal/config"
)

// Names of attributes. Those without oprc are OpenTelemetry's.
const (
	Method     = "http.request.method"
	Route      = "http.route"
	Status     = "http.response.status_code"
	Deployment = "oprc.deployment"
	Cluster    = "oprc.cluster"
	Package    = "oprc.package"
	Unit       = "oprc.unit"
	RequestID  = "oprc.request_id"
	Leader     = "oprc.leader"
	Index      = "oprc.index"
	// Commands is how many share a log entry.
	Commands = "oprc.commands"
)

// Span is one that has begun. It is for one goroutine.
type Span struct{ span trace.Span }

// TraceParent is the W3C trace context for what happens on behalf of the span; "" without one.
func (s *Span) TraceParent() string {
	if s == nil {
		return ""
	}
	c := s.span.SpanContext()
	return "00-" + c.TraceID().String() + "-" + c.SpanID().String() + "-" + c.TraceFlags().String()
}

// TraceID is the id of the whole trace; "" without one.
func (s *Span) TraceID() string {
	if s == nil {
		return ""
	}
	return s.span.SpanContext().TraceID().String()
}

// Text says something about the span; an empty value says nothing.
func (s *Span) Text(name, value string) {
	if s != nil && value != "" {
		s.span.SetAttributes(attribute.String(name, value))
	}
}

// Number says something about the span.
func (s *Span) Number(name string, value int64) {
	if s != nil {
		s.span.SetAttributes(attribute.Int64(name, value))
	}
}

// Fail marks the span as one that failed. Passwords in URLs are not sent.
func (s *Span) Fail(why string) {
	if s != nil {
		s.span.SetStatus(codes.Error, config.MaskURLs(why))
	}
}

// End ends the span, as failed if there is an error.
func (s *Span) End(err error) {
	if s == nil {
		return
	}
	if err != nil {
		s.Fail(err.Error())
	}
	s.span.End()
}

// IDOf is the id of the whole trace that a W3C trace context belongs to; "" where it is none, or
// none that is recorded.
func IDOf(traceParent string) string {
	if caller := trace.SpanContextFromContext(within(traceParent)); caller.IsSampled() {
		return caller.TraceID().String()
	}
	return ""
}

// PassOn is a caller's W3C trace context as it is sent on; "" where it is malformed.
func PassOn(traceParent string) string {
	if traceParent == "" {
		return ""
	}
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(within(traceParent), headers)
	return headers["traceparent"]
}
