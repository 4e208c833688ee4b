package telemetry

import "github.com/VictoriaMetrics/metrics"

// Buckets are the upper bounds of a histogram's buckets. Values above the last bound are counted,
// but quantiles cannot distinguish them from that bound.
type Buckets []float64

// The available buckets. All except SizeBuckets and CountBuckets are in seconds.
var (
	// CallBuckets is for operations that people and programs wait for.
	CallBuckets = Buckets{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 2.5, 10}
	// JobBuckets is for background work.
	JobBuckets = Buckets{0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 14400}
	// SizeBuckets is for sizes in bytes.
	SizeBuckets = Buckets{256, 1 << 10, 4 << 10, 16 << 10, 64 << 10, 256 << 10, 1 << 20, 4 << 20, 16 << 20}
	// CountBuckets is for numbers of items.
	CountBuckets = Buckets{1, 2, 4, 8, 16, 32, 64, 128, 256, 1024, 4096}
)

// Histogram returns the histogram with the given name, which may include labels.
func (b Buckets) Histogram(set *metrics.Set, name string) *metrics.PrometheusHistogram {
	return set.GetOrCreatePrometheusHistogramExt(name, b)
}
