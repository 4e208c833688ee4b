package health

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
	"github.com/oprc/oprc-pm/model"
)

// monitorMetrics holds a monitor's metrics. Per-cluster metrics exist only while this node is the
// leader and the cluster exists.
type monitorMetrics struct {
	set             *metrics.Set
	probes          map[outcome]*metrics.Counter
	duration, lag   *metrics.PrometheusHistogram
	opened, records *metrics.Counter
}

func newMetrics(set *metrics.Set) *monitorMetrics {
	m := &monitorMetrics{
		set:      set,
		probes:   map[outcome]*metrics.Counter{},
		duration: telemetry.CallBuckets.Histogram(set, "oprc_crm_probe_duration_seconds"),
		lag:      telemetry.CallBuckets.Histogram(set, "oprc_crm_probe_lag_seconds"),
		opened:   set.GetOrCreateCounter("oprc_crm_circuit_opens_total"),
		records:  set.GetOrCreateCounter("oprc_crm_health_records_total"),
	}
	for o, result := range map[outcome]string{answered: "answered", missed: "missed", refused: "refused", unusable: "unusable"} {
		m.probes[o] = set.GetOrCreateCounter(fmt.Sprintf(`oprc_crm_probes_total{result=%q}`, result))
	}
	return m
}

func (m *monitorMetrics) probed(o observation) {
	m.probes[o.outcome].Inc()
	m.duration.Update(o.took.Seconds())
}

// circuitLevel maps each state of a circuit breaker to the value of its gauge.
var circuitLevel = map[string]float64{"": 0, model.CircuitClosed: 0, model.CircuitHalfOpen: 1, model.CircuitOpen: 2}

func statusName(cluster string) string {
	return fmt.Sprintf(`oprc_crm_cluster_status{cluster=%q}`, cluster)
}

func circuitName(cluster string) string {
	return fmt.Sprintf(`oprc_crm_cluster_circuit{cluster=%q}`, cluster)
}

func agentName(cluster string) string {
	return fmt.Sprintf(`oprc_crm_agent_connected{cluster=%q}`, cluster)
}

// show sets the gauges of a cluster from its state.
func (m *monitorMetrics) show(cluster string, s *state) {
	m.set.GetOrCreateGauge(statusName(cluster), nil).Set(float64(severity[s.health.Status]))
	m.set.GetOrCreateGauge(circuitName(cluster), nil).Set(circuitLevel[s.circuit])
	m.showVitals(cluster, s.health.Vitals)
	switch agent := s.health.Agent; {
	case agent == nil:
		m.set.UnregisterMetric(agentName(cluster))
	case agent.Connected:
		m.set.GetOrCreateGauge(agentName(cluster), nil).Set(1)
	default:
		m.set.GetOrCreateGauge(agentName(cluster), nil).Set(0)
	}
}

// showVitals sets the gauges for a site's disk usage and clock offset, and removes a gauge whose value is unknown. v
// may be nil.
func (m *monitorMetrics) showVitals(cluster string, v *model.SiteVitals) {
	disk, clock := fmt.Sprintf(`oprc_crm_site_disk_used_ratio{cluster=%q}`, cluster), fmt.Sprintf(`oprc_crm_site_clock_ahead_seconds{cluster=%q}`, cluster)
	if v == nil {
		m.set.UnregisterMetric(clock)
	} else {
		m.set.GetOrCreateGauge(clock, nil).Set(float64(v.ClockAhead))
	}
	if v == nil || v.Disk == nil {
		m.set.UnregisterMetric(disk)
	} else {
		m.set.GetOrCreateGauge(disk, nil).Set(float64(v.Disk.Percent()) / 100)
	}
}

// hide removes a cluster's gauges, which the show method has created.
func (m *monitorMetrics) hide(cluster string) {
	m.showVitals(cluster, nil)
	m.set.UnregisterMetric(statusName(cluster))
	m.set.UnregisterMetric(circuitName(cluster))
	m.set.UnregisterMetric(agentName(cluster))
}
