package crm

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

// clientMetrics are the metrics of one cluster's client. Series are created on first use, because
// most pairs of call and class never occur and there may be a thousand clusters. Label values are
// limited to calls, classes and clusters.
type clientMetrics struct {
	set      *metrics.Set
	cluster  string
	duration *metrics.PrometheusHistogram
	// total is the call counter that all clients of a Fleet share. It is nil if the client belongs to no Fleet.
	total *atomic.Uint64

	mu    sync.Mutex
	calls map[[2]string]*metrics.Counter
}

func newClientMetrics(set *metrics.Set, cluster string) *clientMetrics {
	return &clientMetrics{
		set: set, cluster: cluster, duration: telemetry.CallBuckets.Histogram(set, durationName(cluster)),
		calls: map[[2]string]*metrics.Counter{},
	}
}

func durationName(cluster string) string {
	return fmt.Sprintf(`oprc_crm_call_duration_seconds{cluster=%q}`, cluster)
}

func callsName(cluster, call, class string) string {
	return fmt.Sprintf(`oprc_crm_calls_total{cluster=%q,call=%q,class=%q}`, cluster, call, class)
}

func (m *clientMetrics) observe(call string, class Class, took time.Duration) {
	m.counter(call, string(class)).Inc()
	m.duration.Update(took.Seconds())
	if m.total != nil {
		m.total.Add(1)
	}
}

func (m *clientMetrics) counter(call, class string) *metrics.Counter {
	m.mu.Lock()
	defer m.mu.Unlock()
	counter := m.calls[[2]string{call, class}]
	if counter == nil {
		counter = m.set.GetOrCreateCounter(callsName(m.cluster, call, class))
		m.calls[[2]string{call, class}] = counter
	}
	return counter
}

// forgetMetrics removes the series of a cluster that is gone.
func forgetMetrics(set *metrics.Set, cluster string) {
	set.UnregisterMetric(durationName(cluster))
	for _, call := range []string{CallHealth, CallDeploy, CallChange, CallStatus, CallRecord, CallRecords, CallDelete, CallTopology, CallObjects, CallUnitMetrics} {
		for _, class := range []Class{ClassOK, ClassRetryable, ClassTerminal, ClassNotSupported, ClassFenced, ClassNotFound, ClassPending, ClassCanceled} {
			set.UnregisterMetric(callsName(cluster, call, string(class)))
		}
	}
}
