package plan

import "github.com/oprc/oprc-pm/model"

// Reasons that apply when a cluster reports itself as unhealthy.
const (
	reasonReportedUnhealthy = "ReportedUnhealthy"
	reasonNoReadyNodes      = "NoReadyNodes"
)

// Reachable reports whether a cluster's CRM answers, even if it reports that it is unhealthy. It
// ignores the circuit, which opens and closes too often to record.
func Reachable(h model.ClusterHealth) bool {
	switch h.Status {
	case model.ClusterUnknown:
		return false
	case model.ClusterUnhealthy:
		return h.Reason == reasonReportedUnhealthy || h.Reason == reasonNoReadyNodes
	}
	return true
}
