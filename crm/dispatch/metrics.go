package dispatch

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// dispatcherMetrics holds the dispatcher's metrics. The gauges read the leader's in-memory state, and are 0 on a node
// that is not the leader.
type dispatcherMetrics struct {
	reconciles, errors, writes, rollbacks *metrics.Counter
}

// These constants are not real phases. They are extra keys in the map that counts units by phase (run.phases).
// gatewayFailing counts the units that their cluster's gateway cannot reach, and volumeFullPhase the units whose volume
// is or was full.
const gatewayFailing, volumeFullPhase model.UnitPhase = "cut off", "out of room"

func newDispatcherMetrics(set *metrics.Set, d *Dispatcher) *dispatcherMetrics {
	set.GetOrCreateGauge("oprc_crm_queue_depth", d.depth)
	for _, phase := range []model.UnitPhase{
		model.UnitPending, model.UnitDeploying, model.UnitRunning, model.UnitDown, model.UnitDeleting,
	} {
		set.GetOrCreateGauge(fmt.Sprintf(`oprc_crm_units{phase=%q}`, string(phase)), func() float64 { return d.phases(phase) })
	}
	for p := range queue.NumPriorities {
		set.GetOrCreateGauge(fmt.Sprintf(`oprc_crm_calls_queued{priority=%q}`, p), func() float64 { return d.queued(p) })
	}
	set.GetOrCreateGauge("oprc_crm_gateway_failing_units", func() float64 { return d.phases(gatewayFailing) })
	set.GetOrCreateGauge("oprc_crm_full_volumes", func() float64 { return d.phases(volumeFullPhase) })
	return &dispatcherMetrics{
		reconciles: set.GetOrCreateCounter("oprc_crm_reconciles_total"),
		errors:     set.GetOrCreateCounter("oprc_crm_reconcile_errors_total"),
		writes:     set.GetOrCreateCounter("oprc_crm_records_total"),
		rollbacks:  set.GetOrCreateCounter("oprc_crm_rollbacks_total"),
	}
}
