package drift

import (
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

// driftMetrics holds the metrics. The gauges are 0 on a node that is not the leader.
type driftMetrics struct {
	ok, failed, unlisted   *metrics.Counter
	lost, changed, removed *metrics.Counter
	duration               *metrics.PrometheusHistogram
	orphans, foreign       atomic.Int64
}

func newDriftMetrics(set *metrics.Set) *driftMetrics {
	f := &driftMetrics{
		ok:       set.GetOrCreateCounter(`oprc_drift_looks_total{outcome="ok"}`),
		failed:   set.GetOrCreateCounter(`oprc_drift_looks_total{outcome="failed"}`),
		unlisted: set.GetOrCreateCounter(`oprc_drift_looks_total{outcome="not_supported"}`),
		lost:     set.GetOrCreateCounter("oprc_drift_lost_units_total"),
		changed:  set.GetOrCreateCounter("oprc_drift_changed_units_total"),
		removed:  set.GetOrCreateCounter("oprc_drift_removed_orphans_total"),
		duration: telemetry.CallBuckets.Histogram(set, "oprc_drift_look_duration_seconds"),
	}
	set.GetOrCreateGauge("oprc_drift_orphan_units", func() float64 { return float64(f.orphans.Load()) })
	set.GetOrCreateGauge("oprc_drift_foreign_units", func() float64 { return float64(f.foreign.Load()) })
	return f
}
