package plan

import "github.com/oprc/oprc-pm/model"

// A cluster's health has one of these reasons if its CRM has itself reported that the cluster is unhealthy. The CRM is
// then reachable.
const (
	reasonReportedUnhealthy = "ReportedUnhealthy"
	reasonNoReadyNodes      = "NoReadyNodes"
)

// Reachable reports whether a cluster's CRM answers, even if it reports that it is unhealthy. It ignores the state of
// the circuit breaker, which changes too often to let stored statuses depend on it.
func Reachable(h model.ClusterHealth) bool {
	switch h.Status {
	case model.ClusterUnknown:
		return false
	case model.ClusterUnhealthy:
		return h.Reason == reasonReportedUnhealthy || h.Reason == reasonNoReadyNodes
	}
	return true
}
