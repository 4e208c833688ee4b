package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
)

// traceFlushTimeout is how long a stopping node waits for its trace collector.
const traceFlushTimeout = time.Second

func newTracer(cfg config.Config, version string, logger *slog.Logger, set *metrics.Set) (*tracing.Tracer, error) {
	return tracing.New(tracing.Config{
		Collector: cfg.TraceCollectorURL(), Ratio: cfg.Observability.TraceRatio, Node: cfg.Cluster.NodeName, Version: version,
		ExporterVariable: config.TraceExporterVariable,
	}, logger, set)
}

func closeTracer(t *tracing.Tracer) error {
	ctx, cancel := context.WithTimeout(context.Background(), traceFlushTimeout)
	defer cancel()
	return t.Close(ctx)
}
