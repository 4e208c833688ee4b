package plan

import "github.com/oprc/oprc-pm/model"

// These are the reasons of an Unhealthy status that the cluster's CRM has reported itself, so the CRM is reachable.
const (
	reasonReportedUnhealthy = "ReportedUnhealthy"
	reasonNoReadyNodes      = "NoReadyNodes"
)

// Reachable reports whether a cluster's CRM answers, even if it reports that it is unhealthy. It ignores the state of
// the circuit breaker, which changes too often to base records on.
func Reachable(h model.ClusterHealth) bool {
	switch h.Status {
	case model.ClusterUnknown:
		return false
	case model.ClusterUnhealthy:
		return h.Reason == reasonReportedUnhealthy || h.Reason == reasonNoReadyNodes
	}
	return true
}
