package schedule

import "time"

// A call for a unit passes three stages before it starts. This file implements the second.
//
// First, the unit must get a record. It has none while a new deployment searches for its earlier units, while planning
// fails, while a rule in crm/rollout/gates.go makes its cluster wait, or while an old unit there must be deleted first.
//
// Second, a reconcile stores the record, and then asks WaitsFor whether the call is due. A deployment that runs at all
// sites is reconciled about once a second, and less often while the leader is busy.
//
// Third, the call waits in queue.CallLimiter for a free slot, and for room under its cluster's concurrency limit. Both
// become free as other calls end.

// NeededCall describes the next call that a unit needs, and what may block that call, as a reconcile sees it.
type NeededCall struct {
	// Call is the name of the call, as decision.NextCall returns it, or "" if no call is needed.
	Call string
	// ClusterExists means that the unit's cluster is registered, and MayCall that its circuit breaker admits calls.
	ClusterExists, MayCall bool
	// AwaitsVerification means that the call would change something, and that the deployment's unit records must first
	// be verified against their clusters, as after a restore.
	AwaitsVerification bool
	// HasUnrecordedResult means that the result of the previous call is not recorded yet.
	HasUnrecordedResult bool
	// LacksSuccessors means that the call would delete a unit whose objects are moving to other clusters, and that none
	// of the receiving units (its successors) is available now.
	LacksSuccessors bool
	// ComparesObjects means that the call compares the unit's objects with those of its successors.
	ComparesObjects bool
	// DesiredStateChanged means that the unit's desired state has changed since its last poll. It is set only if a
	// Kubernetes watch has replaced regular polls, because no watch reports such a change.
	DesiredStateChanged bool
}

// WaitReason is the reason why a unit is not called now. Each constant says what ends the wait.
type WaitReason uint8

// The reasons, in the order in which WaitsFor tries them.
const (
	// NoWait means that the call is due, and can be put into the call queue now.
	NoWait WaitReason = iota
	// NoCallNeeded means that the record needs no call. A change of the deployment, or a report from package drift,
	// ends this wait.
	NoCallNeeded
	// WaitForRegistration means that the cluster is not registered. Registering it queues the deployment.
	WaitForRegistration
	// WaitForVerification means that a record may not match its cluster, because it was restored from a backup or
	// created for a unit that was found running. The wait ends when a verify call confirms the record, when a plan
	// matches what the cluster runs, or when a user resumes the rollout.
	WaitForVerification
	// WaitForPreviousCall means that another call for the unit is queued or in flight. The end of that call queues the
	// deployment.
	WaitForPreviousCall
	// WaitForRecord means that the result of the previous call is not stored yet. The reconcile that stores the result
	// checks the unit again.
	WaitForRecord
	// WaitForCluster means that the cluster's circuit breaker is open. The deployment is queued when the cluster may be
	// called again.
	WaitForCluster
	// WaitForSuccessors means that the units that take over this unit's objects are down. The next result of a call for
	// them queues the deployment.
	WaitForSuccessors
	// WaitForDueTime means that the next retry or poll is not due yet. The deployment is queued at State.Due.
	WaitForDueTime
)

// WaitsFor returns why a unit is not called now. The reconcile must already have passed n to Timing.Next.
func (s *State) WaitsFor(n NeededCall, now time.Time) WaitReason {
	switch {
	case n.Call == "":
		return NoCallNeeded
	case !n.ClusterExists:
		return WaitForRegistration
	case n.AwaitsVerification:
		return WaitForVerification
	case s.busy:
		return WaitForPreviousCall
	case n.HasUnrecordedResult:
		return WaitForRecord
	case !n.MayCall:
		return WaitForCluster
	case n.LacksSuccessors:
		return WaitForSuccessors
	case now.Before(s.due):
		return WaitForDueTime
	}
	return NoWait
}

// next makes the call due at once if the desired state has changed, or if the unit's objects must now be compared with
// those of its successors. While the cluster cannot be called, it discards the time that was chosen for the unit's
// deletion.
func (n NeededCall) next(_ *Timing, s State, m TimeAndJitter) State {
	switch s.WaitsFor(n, m.Now) {
	case WaitForCluster:
		s.handover.isTimed = false // the chosen time passes, and the successors may lose objects meanwhile
	case WaitForDueTime:
		beginsToLeave := n.ComparesObjects && !s.handover.compares
		if n.DesiredStateChanged || beginsToLeave {
			s.due = m.Now
		}
	}
	return s
}
