package tracing

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/oprc/oprc-pm/internal/config"
)

// Attribute names. Those without oprc are defined by OpenTelemetry.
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
	// Commands is the attribute for the number of commands that share a Raft log entry.
	Commands = "oprc.commands"
)

// Span is a started span. It is not safe for concurrent use.
type Span struct{ span trace.Span }

// TraceParent returns the W3C trace context for work done on behalf of the span, or "" for a nil
// span.
func (s *Span) TraceParent() string {
	if s == nil {
		return ""
	}
	c := s.span.SpanContext()
	return "00-" + c.TraceID().String() + "-" + c.SpanID().String() + "-" + c.TraceFlags().String()
}

// TraceID returns the id of the whole trace, or "" for a nil span.
func (s *Span) TraceID() string {
	if s == nil {
		return ""
	}
	return s.span.SpanContext().TraceID().String()
}

// SetString sets a string attribute, unless the value is empty.
func (s *Span) SetString(name, value string) {
	if s != nil && value != "" {
		s.span.SetAttributes(attribute.String(name, value))
	}
}

// SetInt sets an integer attribute.
func (s *Span) SetInt(name string, value int64) {
	if s != nil {
		s.span.SetAttributes(attribute.Int64(name, value))
	}
}

// Fail marks the span as failed. Passwords in URLs are not sent.
func (s *Span) Fail(why string) {
	if s != nil {
		s.span.SetStatus(codes.Error, config.MaskURLs(why))
	}
}

// End ends the span, and marks it as failed if err is not nil.
func (s *Span) End(err error) {
	if s == nil {
		return
	}
	if err != nil {
		s.Fail(err.Error())
	}
	s.span.End()
}

// TraceIDOf returns the id of the trace that a W3C trace context belongs to, or "" if the context is
// invalid or not sampled.
func TraceIDOf(traceParent string) string {
	if caller := trace.SpanContextFromContext(within(traceParent)); caller.IsSampled() {
		return caller.TraceID().String()
	}
	return ""
}

// SanitizeTraceParent returns a caller's W3C trace context for forwarding, or "" if it is malformed.
func SanitizeTraceParent(traceParent string) string {
	if traceParent == "" {
		return ""
	}
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(within(traceParent), headers)
	return headers["traceparent"]
}
