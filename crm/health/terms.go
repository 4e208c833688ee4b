package health

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// EventClaimed is the reason of the event that we have taken a CRM over from another control plane. Calls to a CRM
// carry a term as a fencing token, and a CRM refuses terms below the highest that it has seen. So we take it over by
// sending higher terms.
const EventClaimed = "ClusterClaimed"

// termAcceptance is the in-memory state of whether a CRM accepts our terms.
type termAcceptance struct {
	// refusalReason explains why the CRM refuses our terms. It is "" if the CRM accepts them, as far as we know.
	refusalReason string
	// checksReads means that the CRM also checks the terms of read-only calls.
	checksReads bool
	// testPending means that a request to test our term follows the next answered probe. doubted is the earlier refusal
	// of our term that this test is to confirm, or nil if it is the first test of the CRM.
	testPending bool
	doubted     *termResponse
	// calledBeforeFence means that we may have called the CRM before any fence was recorded for it. The fence
	// (model.ClusterFence) records which control plane the CRM obeys, and which offset we add to our term for it.
	calledBeforeFence bool
}

// purpose is the reason for a call that carried a term.
type purpose uint8

const (
	// purposeTest is a request that only tests whether the CRM accepts the term.
	purposeTest purpose = iota
	// purposeRead is a call that only reads from the CRM.
	purposeRead
	// purposeChange is a call that changes something at the CRM.
	purposeChange
)

// termResponse is a CRM's response to the term that a call carried.
type termResponse struct {
	purpose purpose
	// self is the name of this control plane. own is its term without the base, which is the offset that is recorded
	// for each cluster.
	self string
	own  uint64
	// salt is a hash of self that is added when we raise our term, so that two control planes don't arrive at the same
	// term. This matters because we take an equal term as a sign that two of our clusters lead to the same CRM, see
	// run.alias.
	salt uint64
	// address is where the call was sent.
	address string
	// sent is the term that the call carried. due is the term that regular calls to the CRM carried at that time; a
	// test may send a lower one.
	sent, due uint64
	// refused means that the CRM has seen a newer term. seen is that term, or 0 if the CRM does not
	// name it.
	refused bool
	seen    uint64
	// silent means that a test got no usable response.
	silent bool
	// alias is the term base of another cluster that leads to the same CRM, or nil if there is
	// none.
	alias *uint64
}

// knows reports whether the fence shows that the CRM at this address has accepted this control plane before.
func (a *termResponse) knows(fence model.ClusterFence) bool {
	return fence.Holder == a.self && fence.Address == a.address
}

// held returns the fence to record if the CRM accepts this control plane.
func (a *termResponse) held(base uint64, proven bool) model.ClusterFence {
	return model.ClusterFence{Holder: a.self, Address: a.address, Base: base, Proven: proven}
}

// fence returns the CRM's fence, as it is or will be recorded.
func (s *state) fence() model.ClusterFence {
	if s.health.Fence == nil {
		return model.ClusterFence{}
	}
	return *s.health.Fence
}

// takeTerm updates the fence after a CRM has accepted or refused a term. If a CRM that never accepted this control
// plane refuses the term, this control plane was newly installed or restored, and we raise our terms above the highest
// that the CRM has seen. This happens only once: a later refusal means that we have been replaced ourselves, and two
// control planes would otherwise outbid each other forever. news is false if nothing was learned.
func (s *state) takeTerm(a termResponse, wall time.Time) (events []model.Event, news bool) {
	before, outranked, doubted := s.fence(), s.refusalReason, s.doubted
	fence := before
	if a.purpose == purposeTest {
		s.testPending, s.doubted = false, nil
	}
	if a.refused && a.purpose != purposeChange {
		s.checksReads = true
	}
	switch {
	case a.due < a.own+fence.Base:
		return nil, false // the call was sent before we raised our terms
	case a.silent && doubted != nil:
		s.refusalReason = takenOver(doubted.seen)
	case a.silent:
	case !a.refused && a.purpose == purposeTest && doubted != nil:
		// The CRM refused this term for a change, but accepts it in a test. So it does not check the terms of test
		// requests, and the earlier tests proved nothing.
		fence, events = s.claim(a, doubted.seen, wall)
	case !a.refused && a.purpose == purposeRead && s.testPending && !a.knows(fence):
		return nil, false // Only the test detects a control plane whose terms are as high as ours.
	case !a.refused:
		fence = s.obeyed(fence, a)
	case a.seen > storage.MaxSeenTerm:
		s.refusalReason = fmt.Sprintf("it says that it has seen term %d, which no control plane reaches", a.seen)
	case a.seen != 0 && a.seen <= a.sent:
		s.refusalReason = "it refuses our term as an old one, and names none that is newer"
	case a.alias != nil && (!a.knows(fence) || *a.alias > fence.Base):
		fence = a.held(*a.alias, false)
	case !a.knows(fence):
		fence, events = s.claim(a, a.seen, wall)
	case a.purpose == purposeChange && !fence.Proven && !s.checksReads:
		s.testPending, s.doubted = true, &a
	default:
		fence.Proven = true
		if s.refusalReason == "" {
			s.refusalReason = takenOver(a.seen)
		}
	}
	if fence == before && s.refusalReason == outranked {
		return nil, false
	}
	if fence != before {
		s.health.Fence = &fence
	}
	return events, true
}

// obeyed handles a call whose term the CRM accepted, and returns the updated fence.
func (s *state) obeyed(fence model.ClusterFence, a termResponse) model.ClusterFence {
	moved := fence.Holder == a.self && fence.Address != a.address
	if a.purpose == purposeChange || s.checksReads || moved {
		s.refusalReason = ""
	}
	return a.held(fence.Base, a.purpose == purposeChange || fence.Proven && a.knows(fence))
}

// claim takes a CRM over by raising our terms above the highest term that it has seen. If the CRM does not name that
// term, our term is doubled until the CRM accepts it.
func (s *state) claim(a termResponse, seen uint64, wall time.Time) (fence model.ClusterFence, events []model.Event) {
	before := s.fence()
	message := fmt.Sprintf("its CRM obeyed another control plane, up to term %d: that one is refused there from now on", seen)
	above := storage.FenceAbove(max(seen, a.due)) + a.salt
	if seen == 0 {
		message = "its CRM obeyed another control plane, up to a term that it does not name: it is shown higher ones until it obeys"
		above = max(above, 2*a.due)
	}
	s.refusalReason = ""
	switch {
	case seen != 0:
		fence = a.held(above-a.own, true)
	case above > storage.MaxSeenTerm:
		s.refusalReason = "it refuses every term, and names none that is newer"
		return a.held(0, true), nil
	default:
		fence.Base = above - a.own
		s.testPending = a.refused && a.purpose != purposeChange
		if before.Base > 0 && (before.Holder == "" || before.Holder == a.self) {
			return fence, nil // the first step already recorded the event
		}
	}
	return fence, []model.Event{{
		At: wall, Type: model.EventNormal, Kind: model.EventAboutCluster, Name: s.name, Cluster: s.name, Reason: EventClaimed, Message: message,
	}}
}

// takenOver returns the message for a CRM that used to accept our terms and now refuses them. seen is 0 if the CRM
// names no newer term.
func takenOver(seen uint64) string {
	if seen == 0 {
		return "another control plane has taken it over"
	}
	return fmt.Sprintf("another control plane has taken it over: it has seen term %d", seen)
}

// withTermRefusal returns the health status that readers see if the CRM refuses our terms for the given reason. It
// returns v unchanged if reason is empty or v is worse than Degraded. The status is Degraded, not Unhealthy: the
// cluster's units keep running, and no deployment should be moved off it.
func withTermRefusal(v verdict, reason string) verdict {
	if reason == "" || severity[v.status] > severity[model.ClusterDegraded] {
		return v
	}
	return verdict{model.ClusterDegraded, ReasonTermRefused, reason}
}
