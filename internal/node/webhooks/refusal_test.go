package webhooks

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
)

// refusedForADay sends two events to a receiver that has answered with a status, for a day, to the
// messages whose ids begin as given.
func refusedForADay(t *testing.T, code int, ids ...string) (*world, *receiver, *Manager) {
	t.Helper()
	w, r := newWorld(t), newReceiver(t)
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	r.answers(func(w http.ResponseWriter, request *http.Request) bool {
		for _, id := range ids {
			if strings.HasPrefix(request.Header.Get("Webhook-Id"), id) {
				return status(code)(w, request)
			}
		}
		return true
	})
	w.happens("bad", "good")
	for i, passes := range []time.Duration{23 * time.Hour, time.Hour} {
		w.await("a failure", func() bool { return m.List()[0].Failed == uint64(i+1) })
		w.clock.add(passes)
		w.clock.retry()
	}
	w.await("a failure after a day", func() bool { return m.List()[0].Failed == 3 })
	return w, r, m
}

func TestRefusedEventIsGivenUp(t *testing.T) {
	t.Parallel()
	w, r, m := refusedForADay(t, http.StatusBadRequest, "1-")
	w.clock.retry()
	var lost lostEvents
	if e := r.next(); json.Unmarshal(e.Data, &lost) != nil || e.Type != "io.oaas.pm.EventsLost" || lost.First != 1 || lost.Last != 1 {
		t.Fatalf("got %+v with %s, want that event 1 is lost", e, e.Data)
	}
	r.gets("good")
	if got := m.List()[0].Lost; got != 1 {
		t.Errorf("got %d lost events, want 1", got)
	}
}

func TestRefusedNewsOfALossHoldsUpNothing(t *testing.T) {
	t.Parallel()
	w, r, _ := refusedForADay(t, http.StatusUnprocessableEntity, "1-", "lost-")
	w.clock.retry()
	r.gets("good")
}

func TestBusyReceiverLosesNothing(t *testing.T) {
	t.Parallel()
	for _, code := range []int{http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		w, r, _ := refusedForADay(t, code, "1-")
		r.answers(nil)
		w.clock.retry()
		r.gets("bad", "good")
	}
}

func TestGoneReceiverIsLeftAlone(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	r.answers(status(http.StatusGone))
	w.happens("1")
	if got := w.clock.retry(); got != 24*time.Hour {
		t.Errorf("got a pause of %v, want a day", got)
	}
}

func TestOutageIsNoRefusal(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	r.answers(status(http.StatusNotFound))
	w.happens("1")
	for i, next := range []func(http.ResponseWriter, *http.Request) bool{status(http.StatusBadGateway), status(http.StatusNotFound), nil} {
		w.await("a failure", func() bool { return m.List()[0].Failed == uint64(i+1) })
		r.answers(next)
		w.clock.add(20 * time.Hour)
		w.clock.retry()
	}
	r.gets("1")
}
