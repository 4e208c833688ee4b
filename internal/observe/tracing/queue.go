package tracing

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	sdk "go.opentelemetry.io/otel/sdk/trace"
)

const (
	// maxWaiting is how many ended spans may wait for the collector. They take a few megabytes.
	maxWaiting = 4096
	// warnEvery is the minimum interval between logged warnings while sending spans to the collector fails.
	warnEvery = 10 * time.Minute
)

// queue wraps the OpenTelemetry SDK's batch processor, which drops spans without counting them when it is full. queue
// admits only as many spans as the processor can hold, and counts the others. It also acts as the processor's exporter
// (see sender), and so knows when spans have left.
type queue struct {
	sdk.SpanProcessor
	waiting atomic.Int64

	exporter sdk.SpanExporter
	// ended is canceled when sending stops.
	ended   context.Context
	giveUp  context.CancelFunc
	address string
	logger  *slog.Logger
	// warned is when a failure was last logged, or zero if the last spans were accepted. lost
	// counts the spans lost since then. Only the sending goroutine uses them.
	warned time.Time
	lost   int

	sent, failed, dropped *metrics.Counter
}

func newQueue(exporter sdk.SpanExporter, address string, logger *slog.Logger, set *metrics.Set) *queue {
	q := &queue{
		exporter: exporter, address: address, logger: logger,
		sent:    set.GetOrCreateCounter(`oprc_trace_spans_total{result="sent"}`),
		failed:  set.GetOrCreateCounter(`oprc_trace_spans_total{result="failed"}`),
		dropped: set.GetOrCreateCounter(`oprc_trace_spans_total{result="dropped"}`),
	}
	q.ended, q.giveUp = context.WithCancel(context.Background())
	q.SpanProcessor = sdk.NewBatchSpanProcessor(sender{q}, sdk.WithMaxQueueSize(maxWaiting))
	return q
}

// OnEnd implements sdk.SpanProcessor. It never blocks.
func (q *queue) OnEnd(s sdk.ReadOnlySpan) {
	if q.waiting.Add(1) > maxWaiting {
		q.waiting.Add(-1)
		q.dropped.Inc()
		return
	}
	q.SpanProcessor.OnEnd(s)
}

// sender is the queue in its role as the exporter.
type sender struct{ *queue }

// ExportSpans implements sdk.SpanExporter. It returns no errors: the library would write them
// to standard error, one for each batch.
func (s sender) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ended, cancel)()
	err := s.exporter.ExportSpans(ctx, spans)
	s.waiting.Add(-int64(len(spans)))
	if err == nil {
		s.sent.Add(len(spans))
		s.recovered()
		return nil
	}
	s.failed.Add(len(spans))
	s.lost += len(spans)
	if time.Since(s.warned) >= warnEvery {
		s.warned = time.Now()
		s.logger.Warn("the collector does not accept traces; this does not delay requests", "collector", s.address, "lost_spans", s.lost, "err", err)
	}
	return nil
}

func (s sender) recovered() {
	if !s.warned.IsZero() {
		s.logger.Info("the collector accepts traces again", "collector", s.address, "lost_spans", s.lost)
		s.warned, s.lost = time.Time{}, 0
	}
}

// Shutdown implements sdk.SpanExporter.
func (s sender) Shutdown(ctx context.Context) error { return s.exporter.Shutdown(ctx) }
