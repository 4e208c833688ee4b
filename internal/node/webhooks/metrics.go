package webhooks

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"
)

// Names of the metrics of this package; docs/metrics.md describes them.
const (
	metricDeliveries = "oprc_webhook_deliveries_total"
	metricLost       = "oprc_webhook_lost_events_total"
	metricWaiting    = "oprc_webhook_waiting_seconds"
)

// counters are the counters of one webhook.
type counters struct{ delivered, failed, lost *metrics.Counter }

func newCounters(set *metrics.Set, name string) counters {
	return counters{
		delivered: set.GetOrCreateCounter(fmt.Sprintf("%s{webhook=%q,result=%q}", metricDeliveries, name, "ok")),
		failed:    set.GetOrCreateCounter(fmt.Sprintf("%s{webhook=%q,result=%q}", metricDeliveries, name, "failed")),
		lost:      set.GetOrCreateCounter(fmt.Sprintf("%s{webhook=%q}", metricLost, name)),
	}
}

// registerWaitingGauge registers the metric for the age of a webhook's oldest waiting event.
func (m *Manager) registerWaitingGauge(name string) {
	m.deps.Metrics.GetOrCreateGauge(fmt.Sprintf("%s{webhook=%q}", metricWaiting, name), func() float64 {
		if s := m.streams()[name]; s != nil {
			return s.waiting().Seconds()
		}
		return 0
	})
}
