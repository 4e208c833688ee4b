package health

import (
	"context"
	"errors"
	"hash/fnv"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ObserveTermResult receives the result of a CRM call that carried a term. The term is a fencing token: a CRM refuses
// calls with a lower term than the highest it has seen. began is when the call started, shown is the term that it
// carried, and changes is whether it was meant to change something. From such results the monitor learns whether the
// CRM accepts this control plane's terms. It does not block, and has no effect on a node that is not the leader.
func (m *Monitor) ObserveTermResult(cluster string, began time.Time, shown uint64, changes bool, err error) {
	r := m.running.Load()
	if r == nil || m.deps.FenceIdentity == nil {
		return
	}
	a := termResponse{purpose: purposeRead, sent: shown, due: shown}
	if changes {
		a.purpose = purposeChange
	}
	if !a.setResult(err) {
		return // the CRM may not even have checked the term
	}
	m.announce(r.applyTermResponse(cluster, began, a))
}

// setResult stores the result of a call, and reports whether the result shows that the CRM accepted or refused the
// call's term.
func (a *termResponse) setResult(err error) (tells bool) {
	var call *crm.CallError
	switch crm.ClassOf(err) {
	case crm.ClassOK:
	case crm.ClassFenced:
		a.refused = true
		if errors.As(err, &call) {
			a.seen = call.Term
		}
	default:
		return false
	}
	return true
}

// termSaltOf hashes a control plane's name to a small number.
func termSaltOf(self string) uint64 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(self)) // never fails
	return uint64(h.Sum32() & 0xffff)
}

// applyTermResponse processes whether a CRM accepted or refused the term of a call that started at began. If the
// cluster has switched to another CRM since, a late response from the previous CRM is ignored.
func (r *run) applyTermResponse(cluster string, began time.Time, a termResponse) healthChange {
	a.self, a.own = r.m.deps.FenceIdentity(r.term)
	a.salt = termSaltOf(a.self)
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	if e == nil || began.Before(e.moved) {
		return healthChange{}
	}
	a.address = e.spec.BaseURL
	if a.refused {
		a.alias = r.alias(e, a)
	}
	untouched := e.untouched
	n := r.take(e, observation{terms: &a})
	e.untouched = untouched // it says nothing about the cluster's health
	if e.state.doubted != nil {
		r.probeNow(e)
	}
	return n
}

// alias looks for another cluster that points to the same CRM as e, and returns that cluster's term base (the offset
// that we add to our term in calls to it), or nil. Two clusters point to the same CRM if they have the same address, or
// if the CRM has seen exactly the term that we send only to the other cluster. This happens while a cluster is renamed,
// and calls for one name must not make the CRM refuse calls for the other. Equal terms are no proof if the base is 0:
// another control plane that was restored from the same backup starts at the same term, and may have sent it to the
// CRM.
func (r *run) alias(e *entry, a termResponse) *uint64 {
	for _, other := range r.entries {
		fence := other.state.fence()
		if other == e || fence.Holder != a.self || other.state.refusalReason != "" {
			continue
		}
		if other.spec.BaseURL == e.spec.BaseURL || fence.Base > 0 && a.seen == a.own+fence.Base && a.seen != a.due {
			return &fence.Base
		}
	}
	return nil
}

// requireTermTest blocks calls to a CRM that is not known to have accepted this control plane's terms. The block lasts
// until testTerm has checked whether the CRM has served another control plane.
func (r *run) requireTermTest(e *entry) {
	e.fence = e.state.fence()
	if r.m.deps.FenceIdentity == nil {
		return
	}
	self, _ := r.m.deps.FenceIdentity(r.term)
	e.state.testPending = e.fence.Holder != self
	e.state.calledBeforeFence = e.state.health.Fence == nil && e.state.known
	e.held = e.state.testPending
}

// testTerm sends a test request to find out whether a CRM accepts our terms, if that is in doubt. The first test
// carries a much lower term than later calls will. If the CRM refuses it, the CRM has served another control plane,
// whose terms may be as high as ours now or soon. If we may have called the CRM before, the test carries our term minus
// one instead. The term is always derived from the fence in the store (the record of which control plane the CRM obeys,
// and with which term base), not from the one in memory; otherwise a deposed leader could lock out its successor.
func (r *run) testTerm(ctx context.Context, e *entry) {
	r.mu.Lock()
	name, fence, asks, former := e.state.name, e.fence, e.state.testPending && !e.fencePending(), e.state.calledBeforeFence
	r.mu.Unlock()
	if !asks {
		return
	}
	self, own := r.m.deps.FenceIdentity(r.term)
	a := termResponse{purpose: purposeTest, due: own + fence.Base}
	switch {
	case fence.Holder == self:
		a.sent = a.due
	case former:
		a.sent = max(1, a.due-1)
	default:
		a.sent = storage.FenceBelow(a.due)
	}
	var began time.Time
	for try := range sendTermTries {
		if try > 0 && !wait.For(ctx, sendTermPause) {
			return
		}
		began = time.Now()
		err := r.sendTerm(ctx, name, a.sent)
		if ctx.Err() != nil {
			return
		}
		a.silent = !a.setResult(err)
		if class := crm.ClassOf(err); !a.silent || class != crm.ClassRetryable && class != crm.ClassCanceled {
			break
		}
	}
	r.m.announce(r.applyTermResponse(name, began, a))
}

// A test request that gets no response is retried, because otherwise the CRM might keep accepting calls from two
// control planes. Requests can get lost when a cluster's settings are reloaded, because this replaces the client and
// cancels its calls.
const (
	sendTermTries = 4
	sendTermPause = 100 * time.Millisecond
)

// sendTerm sends a minimal request to a CRM, so that it checks the term.
func (r *run) sendTerm(ctx context.Context, name string, shown uint64) error {
	client, known := r.m.deps.Fleet.Client(name)
	if !known {
		return &crm.CallError{Class: crm.ClassRetryable, Message: "there is no client"}
	}
	ctx, cancel := context.WithTimeout(ctx, r.m.cfg.Timeout)
	defer cancel()
	_, err := client.Records(ctx, crm.Origin{Term: shown}, crm.RecordFilter{Limit: 1})
	return err
}

// useRecordedFence copies the fence (which control plane the CRM obeys, and with which term base) from a cluster's
// recorded health into its entry. From then on, calls may carry terms that use this base.
func (r *run) useRecordedFence(e *entry, recorded model.ClusterHealth) {
	raising := e.fencePending()
	e.fence = model.ClusterFence{}
	if recorded.Fence != nil {
		e.fence = *recorded.Fence
	}
	if raising && !e.fencePending() && e.state.testPending {
		r.probeNow(e)
	}
}

// fencePending reports whether the fence in memory has a term base or a holder (the control plane that the CRM obeys)
// that is not in the store yet. Calls wait until it is stored, or the next leader would mistake their terms for those
// of another control plane.
func (e *entry) fencePending() bool {
	fence := e.state.fence()
	return fence.Holder != e.fence.Holder || fence.Base != e.fence.Base
}

// callable reports whether the cluster's CRM may be called: the circuit is closed, and neither a test of our term nor a
// write of the fence is pending.
func (e *entry) callable() bool {
	// An outdated agent still passes requests to Kubernetes, for its upgrade. So a deletion would stop half way.
	return e.state.allowed() && !e.held && !e.fencePending() && e.state.raw.reason != model.ReasonAgentOutdated
}
