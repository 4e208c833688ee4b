package health

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// EventClaimed: a CRM obeyed another control plane, and we now send it higher terms.
const EventClaimed = "ClusterClaimed"

// obedience is the in-memory state of whether a CRM accepts our terms.
type obedience struct {
	// outranked is why the CRM does not obey, or "" if it does as far as we know.
	outranked string
	// looks means that the CRM also checks the terms of read-only calls.
	looks bool
	// asks means that a test of terms follows the next answered probe. doubted is the refusal to be
	// tested, or nil for the first test.
	asks    bool
	doubted *answeredTerm
	// former means that we called the CRM before any fence was recorded for it.
	former bool
}

// purpose is the reason for a call that carried a term.
type purpose uint8

const (
	// toAsk only tests the term.
	toAsk purpose = iota
	// toLook reads what the CRM holds.
	toLook
	// toChange changes what the CRM holds.
	toChange
)

// answeredTerm is a CRM's response to the term that a call carried.
type answeredTerm struct {
	purpose purpose
	// self is the name of this control plane, and own is its term without the cluster's recorded
	// base.
	self string
	own  uint64
	// mark keeps another control plane from reaching the same term by the same steps. This matters
	// because the term identifies clusters that lead to the same CRM, see alias.
	mark uint64
	// address is where the call was sent.
	address string
	// shown is the term that the call carried, and due is the regular term for the CRM at that
	// time.
	shown, due uint64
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

// knows reports whether the fence shows that the CRM has obeyed this control plane.
func (a *answeredTerm) knows(fence model.ClusterFence) bool {
	return fence.Holder == a.self && fence.Address == a.address
}

// held returns the fence to record if the CRM obeys this control plane.
func (a *answeredTerm) held(base uint64, proven bool) model.ClusterFence {
	return model.ClusterFence{Holder: a.self, Address: a.address, Base: base, Proven: proven}
}

// fence returns the CRM's fence, as it is or will be recorded.
func (s *state) fence() model.ClusterFence {
	if s.health.Fence == nil {
		return model.ClusterFence{}
	}
	return *s.health.Fence
}

// takeTerm handles a CRM that obeyed, or that has seen a newer term. If the CRM never obeyed this
// control plane, we were newly installed or restored, and we raise our terms above what it has
// seen. This happens only once: a later refusal means that we have been replaced ourselves, and two
// control planes would otherwise outbid each other forever. news is false if nothing was learned.
func (s *state) takeTerm(a answeredTerm, wall time.Time) (events []model.Event, news bool) {
	before, outranked, doubted := s.fence(), s.outranked, s.doubted
	fence := before
	if a.purpose == toAsk {
		s.asks, s.doubted = false, nil
	}
	if a.refused && a.purpose != toChange {
		s.looks = true
	}
	switch {
	case a.due < a.own+fence.Base:
		return nil, false // the call was sent before we raised our terms
	case a.silent && doubted != nil:
		s.outranked = takenOver(doubted.seen)
	case a.silent:
	case !a.refused && a.purpose == toAsk && doubted != nil:
		// The CRM does not check the terms of test requests, so its earlier responses never meant
		// that it obeyed us.
		fence, events = s.claim(a, doubted.seen, wall)
	case !a.refused && a.purpose == toLook && s.asks && !a.knows(fence):
		return nil, false // Only the test detects a control plane whose terms are as high as ours.
	case !a.refused:
		fence = s.obeyed(fence, a)
	case a.seen > storage.MaxSeenTerm:
		s.outranked = fmt.Sprintf("it says that it has seen term %d, which no control plane reaches", a.seen)
	case a.seen != 0 && a.seen <= a.shown:
		s.outranked = "it refuses our term as an old one, and names none that is newer"
	case a.alias != nil && (!a.knows(fence) || *a.alias > fence.Base):
		fence = a.held(*a.alias, false)
	case !a.knows(fence):
		fence, events = s.claim(a, a.seen, wall)
	case a.purpose == toChange && !fence.Proven && !s.looks:
		s.asks, s.doubted = true, &a
	default:
		fence.Proven = true
		if s.outranked == "" {
			s.outranked = takenOver(a.seen)
		}
	}
	if fence == before && s.outranked == outranked {
		return nil, false
	}
	if fence != before {
		s.health.Fence = &fence
	}
	return events, true
}

// obeyed handles a call that the CRM accepted.
func (s *state) obeyed(fence model.ClusterFence, a answeredTerm) model.ClusterFence {
	moved := fence.Holder == a.self && fence.Address != a.address
	if a.purpose == toChange || s.looks || moved {
		s.outranked = ""
	}
	return a.held(fence.Base, a.purpose == toChange || fence.Proven && a.knows(fence))
}

// claim raises our terms above the term that the CRM has seen. If the CRM does not name that term,
// ours are doubled until it obeys.
func (s *state) claim(a answeredTerm, seen uint64, wall time.Time) (fence model.ClusterFence, events []model.Event) {
	before := s.fence()
	message := fmt.Sprintf("its CRM obeyed another control plane, up to term %d: that one is refused there from now on", seen)
	above := storage.FenceAbove(max(seen, a.due)) + a.mark
	if seen == 0 {
		message = "its CRM obeyed another control plane, up to a term that it does not name: it is shown higher ones until it obeys"
		above = max(above, 2*a.due)
	}
	s.outranked = ""
	switch {
	case seen != 0:
		fence = a.held(above-a.own, true)
	case above > storage.MaxSeenTerm:
		s.outranked = "it refuses every term, and names none that is newer"
		return a.held(0, true), nil
	default:
		fence.Base = above - a.own
		s.asks = a.refused && a.purpose != toChange
		if before.Base > 0 && (before.Holder == "" || before.Holder == a.self) {
			return fence, nil // the first step already recorded the event
		}
	}
	return fence, []model.Event{{
		At: wall, Type: model.EventNormal, Kind: model.EventAboutCluster, Name: s.name, Cluster: s.name, Reason: EventClaimed, Message: message,
	}}
}

// takenOver explains the refusal of a CRM that obeyed us; seen is 0 when it names no term.
func takenOver(seen uint64) string {
	if seen == 0 {
		return "another control plane has taken it over"
	}
	return fmt.Sprintf("another control plane has taken it over: it has seen term %d", seen)
}

// outrankedBy returns the verdict that readers see if there is a reason why the cluster does not
// obey. It is Degraded, not Unhealthy: its units keep running, and no deployment should be moved
// off it.
func outrankedBy(v verdict, reason string) verdict {
	if reason == "" || severity[v.status] > severity[model.ClusterDegraded] {
		return v
	}
	return verdict{model.ClusterDegraded, ReasonTermRefused, reason}
}
