package schedule

import "time"

// A unit's call passes three stages, and this file decides the second.
//
//  1. The unit gets a record. It has none while a new deployment searches for its earlier units, while the plan fails,
//     while a gate in crm/rollout/gates.go holds its cluster, or while an old unit there must end first.
//  2. A reconcile stores the record, and then asks WaitsFor. A deployment that runs everywhere is reconciled about once
//     a second, and less often while the leader is busy.
//  3. The call waits for a free turn, and for room among the calls to its cluster. Both become free as other calls end.

// Need is what a reconcile knows about the next call for a unit.
type Need struct {
	// Call is the result of decision.NextCall.
	Call string
	// IsKnown means that the unit's cluster is registered, and MayCall that its circuit breaker admits calls.
	IsKnown, MayCall bool
	// IsHeld means that the call would change something while the deployment's units are not verified.
	IsHeld bool
	// HasResult means that the result of the previous call is not recorded yet.
	HasResult bool
	// LacksSuccessors means that the call would delete a unit whose objects no other unit can take now.
	LacksSuccessors bool
	// Compares means that the call compares the unit's objects with those of its successors.
	Compares bool
	// HasChanged means that a resting unit is to be something else than its last look expected.
	HasChanged bool
}

// Wait is the reason why a unit is not called now. Each constant says what ends the wait.
type Wait uint8

// The reasons, in the order in which WaitsFor tries them.
const (
	// Nothing means that the call is queued for its turn.
	Nothing Wait = iota
	// Work: the record needs no call. A change of the deployment or a report of package drift ends this.
	Work
	// Registration: the cluster is unknown. Its registration queues the deployment.
	Registration
	// Verification: a found or restored record is doubtful. A look, a matching plan or a resume ends this.
	Verification
	// PreviousCall: another call is queued or in flight. Its end queues the deployment.
	PreviousCall
	// Record: the previous result is not stored. The reconcile that stores it asks again.
	Record
	// Cluster: the circuit breaker is open. The cluster's return queues the deployment.
	Cluster
	// Successors: the units that take over the objects are down. Their next result queues the deployment.
	Successors
	// Delay: the unit backs off, is polled, or rests. The deployment is queued at State.Due.
	Delay
)

// WaitsFor returns why a unit is not called now. The reconcile must have passed the same need to Timing.Next.
func (s *State) WaitsFor(n Need, now time.Time) Wait {
	switch {
	case n.Call == "":
		return Work
	case !n.IsKnown:
		return Registration
	case n.IsHeld:
		return Verification
	case s.busy:
		return PreviousCall
	case n.HasResult:
		return Record
	case !n.MayCall:
		return Cluster
	case n.LacksSuccessors:
		return Successors
	case now.Before(s.due):
		return Delay
	}
	return Nothing
}

// next ends a delay that does not fit the needed call.
func (n Need) next(_ *Timing, s State, m Moment) State {
	switch s.WaitsFor(n, m.Now) {
	case Cluster:
		s.handover.isTimed = false // the chosen time passes, and the successors may lose objects meanwhile
	case Delay:
		beginsToLeave := n.Compares && !s.handover.compares
		if n.HasChanged || beginsToLeave {
			s.due = m.Now
		}
	}
	return s
}
