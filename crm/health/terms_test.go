package health

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestTermsOfCRMs goes through what CRMs make of terms; own is 3 throughout.
func TestTermsOfCRMs(t *testing.T) {
	t.Parallel()
	const own, step = 3, 1 << 20
	above := storage.FenceAbove(500)
	alias := uint64(7000)
	type answer struct {
		purpose purpose
		shown   uint64
		refused bool
		seen    uint64
		// first: the question showed less than is due.
		first, silent bool
		alias         *uint64
		address       string

		want  string
		shows uint64
		event string
		asks  bool
	}
	const refused = "Degraded/TermRefused/closed"
	for name, answers := range map[string][]answer{
		"obeys, as one does that knows no terms": {
			{purpose: purposeTest, first: true, shown: own - 1, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, want: healthy, shows: own},
			{purpose: purposeRead, shown: own, want: healthy, shows: own},
		},
		"obeyed another one: we go above it and are obeyed": {
			{purpose: purposeTest, first: true, shown: own - 1, refused: true, seen: 500, want: healthy, shows: above, event: EventClaimed},
			{purpose: purposeRead, shown: own, refused: true, seen: 500, want: healthy, shows: above}, // was under way
			{purpose: purposeChange, shown: above, want: healthy, shows: above},
		},
		"obeyed one that counts as far as we do": {
			{purpose: purposeTest, first: true, shown: own - 1, refused: true, seen: own, want: healthy, shows: storage.FenceAbove(own), event: EventClaimed},
		},
		"obeyed us, and then another one: it is left to that": {
			{purpose: purposeTest, first: true, shown: own - 1, want: healthy, shows: own},
			{purpose: purposeRead, shown: own, refused: true, seen: 500, want: refused, shows: own, event: EventDegraded},
			{purpose: purposeChange, shown: own, refused: true, seen: 501, want: refused, shows: own},
			{purpose: purposeRead, shown: own, want: healthy, shows: own, event: EventRecovered},
		},
		"a change is refused first, and questions are as well": {
			{purpose: purposeRead, shown: own, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, refused: true, seen: 500, want: healthy, shows: own, asks: true},
			{purpose: purposeTest, shown: own, refused: true, seen: 500, want: refused, shows: own, event: EventDegraded},
		},
		"looks at the terms of changes only, and obeyed another one": {
			{purpose: purposeTest, first: true, shown: own - 1, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, refused: true, seen: 500, want: healthy, shows: own, asks: true},
			{purpose: purposeTest, shown: own, want: healthy, shows: above, event: EventClaimed},
			{purpose: purposeChange, shown: above, want: healthy, shows: above},
		},
		"looks at the terms of changes only, and obeyed us before": {
			{purpose: purposeChange, shown: own, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, refused: true, seen: 500, want: refused, shows: own, event: EventDegraded},
			{purpose: purposeRead, shown: own, want: refused, shows: own},
			{purpose: purposeChange, shown: own, want: healthy, shows: own, event: EventRecovered},
		},
		"does not say what happened": {
			{purpose: purposeRead, shown: own, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, refused: true, seen: 500, want: healthy, shows: own, asks: true},
			{purpose: purposeTest, shown: own, silent: true, want: refused, shows: own, event: EventDegraded},
		},
		"does not name the term": {
			{purpose: purposeTest, first: true, shown: own - 1, refused: true, want: healthy, shows: own + step, event: EventClaimed, asks: true},
			{purpose: purposeTest, first: true, shown: own + step - 1, refused: true, want: healthy, shows: 2 * (own + step), asks: true},
			{purpose: purposeTest, first: true, shown: 2*(own+step) - 1, want: healthy, shows: 2 * (own + step)},
		},
		"does not name the term, and looks at those of changes only": {
			{purpose: purposeTest, first: true, shown: own - 1, want: healthy, shows: own},
			{purpose: purposeChange, shown: own, refused: true, want: healthy, shows: own, asks: true},
			{purpose: purposeTest, shown: own, want: healthy, shows: own + step, event: EventClaimed},
			{purpose: purposeChange, shown: own + step, refused: true, want: healthy, shows: 2 * (own + step)},
			{purpose: purposeChange, shown: 2 * (own + step), want: healthy, shows: 2 * (own + step)},
		},
		"always names a newer one": {
			{purpose: purposeRead, shown: own, refused: true, seen: 500, want: healthy, shows: above, event: EventClaimed},
			{purpose: purposeRead, shown: above, refused: true, seen: above + 1, want: refused, shows: above, event: EventDegraded},
			{purpose: purposeChange, shown: above, refused: true, seen: above + 2, want: refused, shows: above},
		},
		"names an absurd one": {{purpose: purposeRead, shown: own, refused: true, seen: 1 << 62, want: refused, shows: own, event: EventDegraded}},
		"names an older one":  {{purpose: purposeRead, shown: own, refused: true, seen: 2, want: refused, shows: own, event: EventDegraded}},
		"is another one, at another address": {
			{purpose: purposeChange, shown: own, want: healthy, shows: own},
			{purpose: purposeChange, address: "b", shown: own, refused: true, seen: 500, want: healthy, shows: above, event: EventClaimed},
		},
		"is known by another name": {
			{purpose: purposeChange, shown: own, want: healthy, shows: own},
			{purpose: purposeRead, shown: own, refused: true, seen: own + alias, alias: &alias, want: healthy, shows: own + alias},
			{purpose: purposeRead, shown: own + alias, refused: true, seen: 9000, alias: &alias, want: refused, shows: own + alias, event: EventDegraded},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := tuned()
			s := play(t, cfg, seed(cfg, "a", unprobed(), noon), begin)
			for n, a := range answers {
				told := termResponse{
					purpose: a.purpose, self: "us", own: own, address: a.address, sent: a.shown, due: a.shown,
					refused: a.refused, seen: a.seen, silent: a.silent, alias: a.alias,
				}
				if a.first {
					told.due = own + s.fence().Base
				}
				next, changed, events := advance(cfg, s, observation{terms: &told}, noon, noon)
				var event string
				for _, e := range events {
					event += e.Reason
				}
				if got, shows := shown(next), own+next.fence().Base; got != a.want || shows != a.shows || event != a.event || next.testPending != a.asks {
					t.Errorf("answer %d: got %s, shows %d, event %q, asks %t, want %s, %d, %q, %t", n+1, got, shows, event, next.testPending, a.want, a.shows, a.event, a.asks)
				}
				if again, _, events := advance(cfg, next, observation{terms: &told}, noon, noon); !a.refused && (again.fence() != next.fence() || len(events) > 0) {
					t.Errorf("answer %d, the same again: got fence %+v and events %v, want no news", n+1, again.fence(), events)
				}
				if changed {
					next.recorded = next.health
				}
				s = next
			}
		})
	}
}

// TestSearchForATermEnds: a CRM that refuses every term and names none is not written about for
// ever.
func TestSearchForATermEnds(t *testing.T) {
	t.Parallel()
	cfg := tuned()
	s := play(t, cfg, seed(cfg, "a", unprobed(), noon), begin)
	claims, changes := 0, 0
	for range 100 {
		due := 3 + s.fence().Base
		next, changed, events := advance(cfg, s, observation{terms: &termResponse{purpose: purposeTest, self: "us", own: 3, sent: due - 1, due: due, refused: true}}, noon, noon)
		for _, e := range events {
			if e.Reason == EventClaimed {
				claims++
			}
		}
		if changed {
			changes++
			next.recorded = next.health
		}
		s = next
	}
	if got := shown(s); got != "Degraded/TermRefused/closed" || s.testPending || s.fence().Base != 0 {
		t.Errorf("got %s, asks %t, fence %+v, want it given up", got, s.testPending, s.fence())
	}
	if claims != 1 || changes > 40 {
		t.Errorf("got %d events and %d records, want one and at most 40", claims, changes)
	}
}

// fenced is a CRM with a memory for terms.
type fenced struct {
	*scripted

	mu   sync.Mutex
	seen uint64
	asks int
}

func (c *fenced) Records(_ context.Context, from crm.Origin, _ crm.RecordFilter) ([]model.DeploymentRecord, error) {
	c.mu.Lock()
	c.asks++
	c.mu.Unlock()
	return nil, c.take(from.Term)
}

func (c *fenced) take(term uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term < c.seen {
		return &crm.CallError{Class: crm.ClassFenced, Status: 409, Term: c.seen}
	}
	c.seen = term
	return nil
}

func (c *fenced) questions() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asks
}

// withTerms makes clusters into ones that know terms, and the monitor into one that heeds them.
func withTerms(w *world, names ...string) map[string]*fenced {
	crms := map[string]*fenced{}
	for _, name := range names {
		crms[name] = &fenced{scripted: w.crm(name)}
	}
	w.monitor.deps.Fleet = clients(func(name string) (crm.Client, bool) { c, known := crms[name]; return c, known })
	w.monitor.deps.FenceIdentity = func(term uint64) (string, uint64) { return "us", term }
	return crms
}

type clients func(name string) (crm.Client, bool)

func (c clients) Client(name string) (crm.Client, bool) { return c(name) }

// TestCallsWaitForTheFirstQuestion: no call carries a term before the right term is known, and a
// raised term is sent only once it is recorded. The CRM is asked once.
func TestCallsWaitForTheFirstQuestion(t *testing.T) {
	t.Parallel()
	inWorld(t, nil, 3, func(w *world) {
		crms := withTerms(w, nth(0), nth(1), nth(2))
		crms[nth(1)].seen = 900
		w.crm(nth(2)).become(refuses)
		w.term = 5
		stop := w.lead()
		for w.monitor.running.Load() == nil {
			pass(time.Microsecond)
		}
		for n := range 3 {
			if w.monitor.Allow(nth(n)) {
				t.Errorf("%s, not asked yet: got calls allowed", nth(n))
			}
		}
		w.store.setRefusal(func() error { return errors.New("no majority") }, false)
		pass(time.Second / 2)
		if !w.monitor.Allow(nth(2)) {
			t.Error("nobody answered the first probe: got no calls allowed")
		}
		for n := range 2 {
			if w.monitor.Allow(nth(n)) {
				t.Errorf("%s, its term is not recorded yet: got calls allowed", nth(n))
			}
		}
		w.store.setRefusal(nil, false)
		pass(10 * time.Second)
		w.sync()
		w.mu.Lock()
		admitted := w.admitted
		w.mu.Unlock()
		if view, _ := w.inventory.Cluster(nth(1)); !w.monitor.Allow(nth(0)) || !w.monitor.Allow(nth(1)) || view.Health.Fence == nil || view.Health.Fence.Base != storage.FenceAbove(900)+termSaltOf("us")-6 {
			t.Errorf("recorded: got calls allowed %t, fence %+v", w.monitor.Allow(nth(1)), view.Health.Fence)
		}
		if len(admitted) < 3 {
			t.Errorf("told that calls may be made: got %v, want all", admitted)
		}
		pass(time.Hour)
		stop()
		defer w.lead()()
		pass(time.Hour)
		if got := crms[nth(0)].questions() + crms[nth(1)].questions(); got != 2 {
			t.Errorf("questions to two CRMs over two leaders: got %d, want one each", got)
		}
	})
}

// TestRefusedTermIsRememberedByTheNextLeader: good probes do not make a cluster Healthy that
// refuses us, and neither does a change of leader.
func TestRefusedTermIsRememberedByTheNextLeader(t *testing.T) {
	t.Parallel()
	inWorld(t, nil, 2, func(w *world) {
		withTerms(w, nth(0), nth(1))
		stop := w.lead()
		pass(time.Minute)
		outranked := &crm.CallError{Class: crm.ClassFenced, Status: 409, Term: 900}
		w.monitor.ObserveTermResult(nth(0), time.Now(), 1, true, nil)
		w.monitor.ObserveTermResult(nth(0), time.Now(), 1, false, outranked)
		w.monitor.ObserveTermResult(nth(1), time.Now(), 1, true, errors.New("no answer")) // says nothing about terms
		pass(time.Minute)
		w.want(nth(0), "Degraded/TermRefused/closed")
		w.want(nth(1), healthy)
		if got, err := w.monitor.Refresh(w.Context(), nth(0)); err != nil || got.Reason != ReasonTermRefused || got.Status != model.ClusterDegraded {
			t.Errorf("asked now: got %+v, %v, want Degraded, TermRefused", got, err)
		}
		stop()
		defer w.lead()()
		pass(time.Minute)
		w.want(nth(0), "Degraded/TermRefused/closed")
		w.monitor.ObserveTermResult(nth(0), time.Now(), 2, true, outranked)
		pass(time.Minute)
		w.want(nth(0), "Degraded/TermRefused/closed")
		if view, _ := w.inventory.Cluster(nth(0)); view.Health.Fence == nil || view.Health.Fence.Base != 0 {
			t.Errorf("fence: got %+v, want no claim of a cluster that was taken over", view.Health.Fence)
		}
		w.monitor.ObserveTermResult(nth(0), time.Now(), 2, true, nil)
		pass(time.Second)
		w.want(nth(0), healthy)
		if got, want := w.events(nth(0)), "ClusterConnected ClusterDegraded ClusterRecovered"; got != want {
			t.Errorf("events: got %q, want %q", got, want)
		}
		if view, _ := w.inventory.Cluster(nth(1)); view.Health.Status != model.ClusterHealthy {
			t.Errorf("the other: got %+v, want it left alone", view.Health)
		}
	})
}

// Two control planes that outbid the same term, as when both were restored from one backup, choose
// different terms. Otherwise a CRM could not tell them apart.
func TestClaimsNeverMeet(t *testing.T) {
	t.Parallel()
	shown := map[uint64]string{}
	for _, self := range []string{"a", "b", "c"} {
		var s state
		s.takeTerm(termResponse{purpose: purposeTest, self: self, salt: termSaltOf(self), own: 4, due: 4, sent: 1, refused: true, seen: 500}, time.Time{})
		term := 4 + s.fence().Base
		if before, taken := shown[term]; taken || term <= 500 {
			t.Errorf("%s shows term %d, as %q does", self, term, before)
		}
		shown[term] = self
	}
}

// A CRM that accepts our reads before it was asked has not accepted our term: another control plane
// may have the same one.
func TestLooksDoNotAnswerTheQuestion(t *testing.T) {
	t.Parallel()
	s := state{termAcceptance: termAcceptance{testPending: true}}
	s.takeTerm(termResponse{purpose: purposeRead, self: "a", own: 4, due: 4, sent: 4}, time.Time{})
	if fence := s.fence(); fence.Holder != "" || !s.testPending {
		t.Errorf("got %+v, and asks %v", fence, s.testPending)
	}
	s.takeTerm(termResponse{purpose: purposeTest, self: "a", own: 4, due: 4, sent: 1, refused: true, seen: 4}, time.Time{})
	if fence := s.fence(); fence.Holder != "a" || fence.Base == 0 {
		t.Errorf("after the answer: got %+v, want that it goes above", fence)
	}
}

// TestLateAnswerOfTheFormerCRM: a cluster gets another address while its CRM owes an answer. That
// it obeyed us then says nothing about the one at the new address, which obeyed somebody else.
//
// Fault: A cluster gets another address while its CRM owes answers.
// Expected: What comes late says nothing about the CRM that it has now.
func TestLateAnswerOfTheFormerCRM(t *testing.T) {
	t.Parallel()
	inWorld(t, nil, 1, func(w *world) {
		withTerms(w, nth(0))
		defer w.lead()()
		pass(time.Minute)
		began := time.Now()
		pass(time.Second)
		w.put(nth(0), func(c *model.Cluster) { c.BaseURL = "http://elsewhere.example" })
		w.sync()
		pass(time.Second)
		w.monitor.ObserveTermResult(nth(0), began, 1, true, nil)
		pass(time.Second)
		w.monitor.ObserveTermResult(nth(0), time.Now(), 1, true, &crm.CallError{Class: crm.ClassFenced, Status: 409, Term: 900})
		pass(time.Minute)
		w.want(nth(0), healthy)
		if got, want := w.events(nth(0)), "ClusterConnected "+EventClaimed; got != want {
			t.Errorf("events: got %q, want %q", got, want)
		}
	})
}
