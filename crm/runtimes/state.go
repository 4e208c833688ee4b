package runtimes

import (
	"math"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// state is a model.RuntimeState without the fields that only identify its unit, such as the keys of the class and the
// deployment.
type state struct {
	cluster, status, health string
	metrics                 model.RuntimeMetrics
	// at is when the state was written.
	at time.Time
}

// report is what a CRM reported about a unit.
type report struct {
	// degraded means that a function is not ready, or that the unit does not meet its requested service level.
	degraded bool
	// metrics is nil if the CRM reports none.
	metrics *model.RuntimeMetrics
}

func reportOf(record model.DeploymentRecord) report {
	var told report
	switch strings.ToLower(record.Status.Condition) {
	case "pending", "provisioning", "deploying":
		// The unit was still starting when the CRM made this report, so ignore functions that are not ready. Otherwise
		// a unit that is running by now would count as degraded until the CRM's next report, which may be half a minute
		// away.
	default:
		for _, function := range record.Status.Functions {
			told.degraded = told.degraded || function.Ready != nil && !*function.Ready
		}
	}
	if c := record.NFRCompliance; c != nil {
		told.degraded = told.degraded || strings.EqualFold(c.OverallStatus, "violation")
	}
	if record.Metrics != nil && record.Metrics.Valid() {
		told.metrics = record.Metrics
	}
	return told
}

// computeState computes the state of a unit. lost means that the unit's cluster has long been unreachable. before is
// the previous state, or nil. told is the CRM's report, or nil if the CRM has not reported yet. Without a report, the
// previous metrics are kept, and a running unit that was degraded stays degraded.
func computeState(unit inventory.UnitRef, lost bool, told *report, before *state) state {
	now := state{cluster: unit.Cluster, status: string(unit.Phase), health: model.RuntimeUnknown}
	if before != nil {
		now.metrics = before.metrics
	}
	if told != nil && told.metrics != nil {
		now.metrics = *told.metrics
	}
	switch {
	case lost:
	case unit.Phase == model.UnitDown:
		now.health = model.RuntimeUnhealthy
	case unit.Phase != model.UnitRunning:
	case told == nil && before != nil && before.status == now.status && before.health == model.RuntimeDegraded,
		told != nil && told.degraded:
		now.health = model.RuntimeDegraded
	default:
		now.health = model.RuntimeHealthy
	}
	return now
}

// isWorthWriting reports whether a state differs enough from the previous one to be written.
func (c Config) isWorthWriting(before *state, now state, at time.Time) bool {
	if before == nil || before.cluster != now.cluster || before.status != now.status || before.health != now.health {
		return true
	}
	if before.metrics == (model.RuntimeMetrics{}) && now.metrics != before.metrics {
		return true // the first metrics
	}
	// A clock that was set back must not block writes of metrics for long.
	age := at.Sub(before.at)
	return (age >= c.MetricsInterval || age < 0) && c.notable(before.metrics, now.metrics)
}

// notable reports whether some metric differs by more than the fraction MinMetricChange.
func (c Config) notable(a, b model.RuntimeMetrics) bool {
	differs := func(a, b float64) bool { return math.Abs(a-b) > c.MinMetricChange*max(a, b) }
	return differs(a.CPUUsage, b.CPUUsage) || differs(a.MemoryUsage, b.MemoryUsage) || differs(a.AverageLatency, b.AverageLatency) ||
		differs(float64(a.RequestCount), float64(b.RequestCount)) || differs(float64(a.ErrorCount), float64(b.ErrorCount))
}

// lost reports whether a cluster has been unreachable for so long that the state of its units is
// unknown. A flapping cluster is not lost.
func (c Config) lost(view inventory.ClusterView, at time.Time) bool {
	since := view.Health.Since
	return view.Health.Status == model.ClusterUnhealthy && since != nil && at.Sub(*since) > c.UnknownAfter
}
