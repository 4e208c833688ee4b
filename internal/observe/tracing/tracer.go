package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Config of a Tracer.
type Config struct {
	// Collector is the URL that spans are sent to.
	Collector string
	// Ratio is the fraction of requests without a trace context that are traced.
	Ratio float64
	// Node and Version are sent with each span.
	Node, Version string
	// ExporterVariable returns one of OpenTelemetry's settings of an exporter, such as TIMEOUT. It may be nil.
	ExporterVariable func(name string) string
}

// Tracer starts spans. It is safe for concurrent use.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	ratio    atomic.Uint64 // bits of a float64
	queue    *queue
}

// New creates a tracer, which the caller must close. It returns nil if no collector is configured,
// and does not wait for the collector. It honors OpenTelemetry's variables (headers, certificates,
// the service name).
func New(cfg Config, logger *slog.Logger, set *metrics.Set) (*Tracer, error) {
	if cfg.Collector == "" {
		return nil, nil
	}
	ctx := context.Background()
	about, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "oprc-pm"),
		attribute.String("service.instance.id", cfg.Node),
		attribute.String("service.version", cfg.Version),
	), resource.WithFromEnv())
	if err != nil {
		logger.Warn("cannot use the resource attributes in the environment", "variable", "OTEL_RESOURCE_ATTRIBUTES", "err", err)
	}
	exporter, err := otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(cfg.Collector), otlptracehttp.WithHTTPClient(newHTTPClient(cfg.ExporterVariable, logger)))
	if err != nil {
		return nil, fmt.Errorf("create the trace exporter for %s: %w", cfg.Collector, err)
	}
	t := &Tracer{queue: newQueue(exporter, cfg.Collector, logger, set)}
	t.provider = sdk.NewTracerProvider(sdk.WithResource(about), sdk.WithSampler(sdk.AlwaysSample()), sdk.WithSpanProcessor(t.queue))
	t.tracer = t.provider.Tracer("github.com/oprc/oprc-pm")
	t.SetRatio(cfg.Ratio)
	return t, nil
}

// SetRatio changes Config.Ratio.
func (t *Tracer) SetRatio(ratio float64) {
	if t != nil {
		t.ratio.Store(math.Float64bits(ratio))
	}
}

// Close sends as many of the queued spans as it can before ctx ends.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	defer context.AfterFunc(ctx, t.queue.giveUp)()
	// Don't pass on the cancellation of ctx, because the OpenTelemetry SDK would then leak its goroutine. The call
	// above stops the sending instead when ctx ends.
	if err := t.provider.Shutdown(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("stop sending traces: %w", err)
	}
	return nil
}

// StartRequest starts the span of an incoming request. traceParent is the request's W3C trace context,
// if any. It returns nil if the request is not traced.
func (t *Tracer) StartRequest(name string, traceParent []byte) *Span {
	if t == nil {
		return nil
	}
	ctx := context.Background()
	if len(traceParent) > 0 {
		ctx = within(string(traceParent))
	}
	caller := trace.SpanContextFromContext(ctx)
	if caller.IsValid() && !caller.IsSampled() || !caller.IsValid() && rand.Float64() >= math.Float64frombits(t.ratio.Load()) {
		return nil
	}
	return t.begin(ctx, name, trace.WithSpanKind(trace.SpanKindServer))
}

// ChildSpan describes the span of work that is done on behalf of a traced request.
type ChildSpan struct {
	Name string
	// StartTime is when the work began. Zero means now.
	StartTime time.Time
	// IsClient is true if the work is a call to another program. The span then has the kind client.
	IsClient bool
	// NewTrace puts the span in its own trace, linked to the request's trace. It is for work that runs long after the
	// request.
	NewTrace bool
}

// StartChild starts a span for a part of the work that traceParent identifies. It returns nil if
// traceParent is invalid or not sampled.
func (t *Tracer) StartChild(traceParent string, part ChildSpan) *Span {
	if t == nil || traceParent == "" {
		return nil
	}
	ctx := within(traceParent)
	origin := trace.SpanContextFromContext(ctx)
	if !origin.IsSampled() {
		return nil
	}
	var options []trace.SpanStartOption
	if !part.StartTime.IsZero() {
		options = append(options, trace.WithTimestamp(part.StartTime))
	}
	if part.IsClient {
		options = append(options, trace.WithSpanKind(trace.SpanKindClient))
	}
	if part.NewTrace {
		options = append(options, trace.WithNewRoot(), trace.WithLinks(trace.Link{SpanContext: origin}))
	}
	return t.begin(ctx, part.Name, options...)
}

func (t *Tracer) begin(ctx context.Context, name string, options ...trace.SpanStartOption) *Span {
	_, span := t.tracer.Start(ctx, name, options...)
	return &Span{span}
}

// within returns a context that carries the given trace context.
func within(traceParent string) context.Context {
	return propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": traceParent})
}
