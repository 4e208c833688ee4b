package model

import "fmt"

// Verification tells how a unit's record compares with its cluster after a restore, or after the unit was found
// without a record. The zero value means that the record is trusted.
type Verification struct {
	State VerificationState `json:"state,omitempty"`
	// Functions is a digest of functions: the recorded ones until the look, and then the cluster's. It is empty
	// if they are unknown.
	Functions string `json:"functions,omitempty"`
}

// VerificationState is a step of a Verification.
type VerificationState string

const (
	// Unverified: the cluster has yet to be looked at.
	Unverified VerificationState = "Unverified"
	// Unseen: the CRM has the unit. The look follows if we get access to the cluster's Kubernetes.
	Unseen VerificationState = "Unseen"
	// Differs: the unit runs something that the documents do not ask for.
	Differs VerificationState = "Differs"
	// Found: the unit ran before this control plane recorded it, and no revision has passed since.
	Found VerificationState = "Found"
)

// ClustersDiffer reports whether the deployment is paused because its clusters run something else than it says.
func (d *Deployment) ClustersDiffer() bool {
	return d.RolloutStatus != nil && d.RolloutStatus.Reason == RolloutClustersDiffer
}

// Override returns the value of Rollout.Approved with which a user lets the documents replace what the clusters
// run. It holds for the present revision only. It includes the time of creation, because an exported document
// may reach another control plane.
func (d *Deployment) Override() string {
	var created int64
	if d.CreatedAt != nil {
		created = d.CreatedAt.UnixNano()
	}
	return fmt.Sprintf("%d@override-%x", d.Revision, created)
}

// IsOverridden reports whether a user has given the Override, and its new revision is still to begin.
func (d *Deployment) IsOverridden() bool {
	return d.Rollout != nil && d.Rollout.Approved == d.Override()
}
