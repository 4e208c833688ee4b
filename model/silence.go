package model

// ReasonProbeFailed is that of a cluster whose CRM did not answer, or gave no health report.
const ReasonProbeFailed = "ProbeFailed"

// IsSilent reports whether a site has stopped answering, and is not Unhealthy yet. That takes up to 45 seconds.
func (h ClusterHealth) IsSilent() bool {
	return h.Agent != nil && h.Status == ClusterDegraded && (h.Reason == ReasonProbeFailed || h.Circuit == CircuitOpen)
}
