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

// Heard receives the result of a call that carried a term, when the call began, and whether it was
// meant to change something. From this the monitor learns whether the CRM obeys this control plane.
// It does not block, and has no effect on a node that is not the leader.
func (m *Monitor) Heard(cluster string, began time.Time, shown uint64, changes bool, err error) {
	r := m.running.Load()
	if r == nil || m.deps.Standing == nil {
		return
	}
	a := answeredTerm{purpose: toLook, shown: shown, due: shown}
	if changes {
		a.purpose = toChange
	}
	if !a.judge(err) {
		return // the CRM may not even have checked the term
	}
	m.announce(r.heard(cluster, began, a))
}

// judge stores the result of a call, and reports whether it says anything about the call's term.
func (a *answeredTerm) judge(err error) (tells bool) {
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

// markOf hashes a control plane's name to a small number.
func markOf(self string) uint64 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(self)) // never fails
	return uint64(h.Sum32() & 0xffff)
}

// heard processes a CRM's response to the term of a call that started at began. If the cluster has
// switched to another CRM since, a late response from the previous one is ignored.
func (r *run) heard(cluster string, began time.Time, a answeredTerm) news {
	a.self, a.own = r.m.deps.Standing(r.term)
	a.mark = markOf(a.self)
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	if e == nil || began.Before(e.moved) {
		return news{}
	}
	a.address = e.spec.BaseURL
	if a.refused {
		a.alias = r.alias(e, a)
	}
	untouched := e.untouched
	n := r.take(e, observation{terms: &a})
	e.untouched = untouched // it says nothing about the cluster's health
	if e.state.doubted != nil {
		r.hurry(e)
	}
	return n
}

// alias returns the term base of another cluster that leads to the same CRM. Such a cluster has the
// same address, or the CRM has seen exactly the term that is sent only to that cluster. During a
// rename there are two clusters for one CRM, and they must not fence each other off. A match with
// our own unraised term is no proof: a control plane restored from the same backup starts at the
// same term, and the CRM may have obeyed that one.
func (r *run) alias(e *entry, a answeredTerm) *uint64 {
	for _, other := range r.entries {
		fence := other.state.fence()
		if other == e || fence.Holder != a.self || other.state.outranked != "" {
			continue
		}
		if other.spec.BaseURL == e.spec.BaseURL || fence.Base > 0 && a.seen == a.own+fence.Base && a.seen != a.due {
			return &fence.Base
		}
	}
	return nil
}

// meet holds back calls to a CRM that is not known to have obeyed this control plane, until it has
// been asked whether it obeyed another one.
func (r *run) meet(e *entry) {
	e.fence = e.state.fence()
	if r.m.deps.Standing == nil {
		return
	}
	self, _ := r.m.deps.Standing(r.term)
	e.state.asks = e.fence.Holder != self
	e.state.former = e.state.health.Fence == nil && e.state.known
	e.held = e.state.asks
}

// inquire tests whether a CRM accepts our terms, if that is in doubt. The first test uses a much
// lower term than later calls will. A CRM that has seen a higher one has obeyed another control
// plane, whose terms may be as high as ours now or soon. If we may have called the CRM before, the
// test uses our term minus one. Only recorded terms are sent, or a former leader could lock out its
// successor.
func (r *run) inquire(ctx context.Context, e *entry) {
	r.mu.Lock()
	name, fence, asks, former := e.state.name, e.fence, e.state.asks && !e.raising(), e.state.former
	r.mu.Unlock()
	if !asks {
		return
	}
	self, own := r.m.deps.Standing(r.term)
	a := answeredTerm{purpose: toAsk, due: own + fence.Base}
	switch {
	case fence.Holder == self:
		a.shown = a.due
	case former:
		a.shown = max(1, a.due-1)
	default:
		a.shown = storage.FenceBelow(a.due)
	}
	var began time.Time
	for try := range sendTermTries {
		if try > 0 && !wait.For(ctx, sendTermPause) {
			return
		}
		began = time.Now()
		err := r.sendTerm(ctx, name, a.shown)
		if ctx.Err() != nil {
			return
		}
		a.silent = !a.judge(err)
		if class := crm.ClassOf(err); !a.silent || class != crm.ClassRetryable && class != crm.ClassCanceled {
			break
		}
	}
	r.m.announce(r.heard(name, began, a))
}

// A lost test request is retried: without a response the CRM might keep obeying two control planes.
// Requests can get lost when a cluster's settings are reloaded, because this replaces the client
// and cancels its calls.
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

// showTerms accepts the recorded fence of a CRM. From then on its terms may be sent.
func (r *run) showTerms(e *entry, recorded model.ClusterHealth) {
	raising := e.raising()
	e.fence = model.ClusterFence{}
	if recorded.Fence != nil {
		e.fence = *recorded.Fence
	}
	if raising && !e.raising() && e.state.asks {
		r.hurry(e)
	}
}

// raising reports whether a new term base or fence holder still has to be recorded. Calls wait for
// that, or the next leader would mistake them for those of another control plane.
func (e *entry) raising() bool {
	fence := e.state.fence()
	return fence.Holder != e.fence.Holder || fence.Base != e.fence.Base
}

// callable reports whether calls may be made.
func (e *entry) callable() bool { return e.state.allowed() && !e.held && !e.raising() }
