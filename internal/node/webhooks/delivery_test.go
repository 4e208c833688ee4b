package webhooks

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestReceiversInTrouble: whatever a receiver does for a while, it gets each event, in order, and
// those that came meanwhile; and the status says what was wrong.
func TestReceiversInTrouble(t *testing.T) {
	t.Parallel()
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect is followed") }))
	t.Cleanup(elsewhere.Close)
	for name, test := range map[string]struct {
		answer func(http.ResponseWriter, *http.Request) bool
		// hangs: the request ends when its time is over.
		hangs bool
		// want is in the error; empty: there may be several.
		want string
	}{
		"it fails":             {answer: status(http.StatusInternalServerError), want: "it answers 500 Internal Server Error"},
		"it knows no such URL": {answer: status(http.StatusNotFound), want: "it answers 404 Not Found"},
		"it breaks off":        {answer: func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }, want: "EOF"},
		"it redirects": {answer: func(w http.ResponseWriter, r *http.Request) bool {
			http.Redirect(w, r, elsewhere.URL, http.StatusTemporaryRedirect)
			return false
		}, want: "it answers 307: a redirect is not followed"},
		"it hangs": {answer: func(_ http.ResponseWriter, r *http.Request) bool { <-r.Context().Done(); return false }, hangs: true, want: "no answer in time"},
		"it hangs after the headers": {answer: func(w http.ResponseWriter, r *http.Request) bool {
			w.WriteHeader(http.StatusBadGateway)
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			return false
		}, hangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, r := newWorld(t), newReceiver(t)
			m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
			w.started("chat")
			w.happens("1")
			r.gets("1")
			w.delivered(m, 1)
			r.answers(test.answer)
			w.happens("2", "3")
			for range 3 {
				if test.hangs {
					w.clock.expire()
				}
				w.clock.retry()
			}
			w.happens("4")
			if test.hangs {
				w.clock.expire()
			}
			w.await("an error", func() bool { return m.List()[0].NextAttempt.After(w.clock.now()) })
			if got := m.List()[0]; !strings.Contains(got.Error, test.want) || strings.Contains(got.Error, "canary") || got.Failed != 4 || got.Delivered != 1 {
				t.Errorf("its status is %+v, want %q after 4 failures", got, test.want)
			}
			r.answers(nil)
			w.clock.retry()
			// What it answers too late it gets again.
			r.repeats = test.hangs
			r.gets("2", "3", "4")
			w.await("a status without an error", func() bool { s := m.List()[0]; return s.Delivered == 4 && s.Error == "" && s.WaitingSince == nil })
		})
	}
}

// knownConn tells when it is closed.
type knownConn struct {
	net.Conn
	closed chan<- struct{}
}

// Close implements net.Conn.
func (c knownConn) Close() error {
	defer func() { c.closed <- struct{}{} }()
	return c.Conn.Close()
}

// TestTakenBesideAnotherConnection: an accepted event counts as delivered even if a second
// connection exists, left by an earlier attempt that timed out while dialing.
func TestTakenBesideAnotherConnection(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	s, err := newSender("chat", w.to(r), timing{w.clock.now, w.clock.pause}, "oprc-pm/test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.close)
	m, err := newTest("c", "1", began)
	if err != nil {
		t.Fatal(err)
	}
	dials, closed := make(chan chan struct{}, 2), make(chan struct{}, 2)
	dial := s.transport.DialContext
	s.transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		proceed := make(chan struct{})
		dials <- proceed
		<-proceed
		conn, err := dial(ctx, network, address)
		return knownConn{conn, closed}, err
	}
	ends := make(chan *failure, 1)
	go func() { ends <- s.post(t.Context(), m) }()
	first := <-dials
	w.clock.expire()
	if failure := <-ends; failure == nil {
		t.Fatal("it is taken without a connection")
	}
	var second chan struct{}
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{PutIdleConn: func(error) {
		// The answer is there, and not handed over yet. One of two idle connections is closed.
		close(second)
		<-closed
	}})
	go func() { ends <- s.post(ctx, m) }()
	second = <-dials
	close(first)
	if failure := <-ends; failure != nil {
		t.Errorf("the receiver has taken it, and the sender says: %v", failure)
	}
}

// TestBackAfterAnHour: attempts become rare, and none is further away than a minute and a bit when
// the receiver comes back; until then the metric and a warning say how long an event waits.
func TestBackAfterAnHour(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	var attempts atomic.Int32
	r.answers(func(http.ResponseWriter, *http.Request) bool { attempts.Add(1); panic(http.ErrAbortHandler) })
	w.happens("0")
	var want []string
	for w.clock.now().Before(began.Add(time.Hour)) {
		if pause := w.clock.retry(); pause > maxRetryDelay*5/4 {
			t.Fatalf("a pause of %v", pause)
		}
		want = append(want, fmt.Sprint(len(want)))
		w.happens(fmt.Sprint(len(want)))
	}
	w.await("the next failure", func() bool { return m.List()[0].NextAttempt.After(w.clock.now()) })
	if got := attempts.Load(); got > 90 {
		t.Errorf("%d attempts in an hour", got)
	}
	if got := m.Warnings(); len(got) != 1 || !strings.Contains(got[0], "webhook chat: an event has been waiting for 1h") {
		t.Errorf("warnings: %q", got)
	}
	var text strings.Builder
	w.metrics.WritePrometheus(&text)
	if !strings.Contains(text.String(), `oprc_webhook_waiting_seconds{webhook="chat"} 36`) {
		t.Errorf("the metrics do not say that an event waits for an hour:\n%s", &text)
	}
	r.answers(nil)
	w.clock.retry()
	r.gets(append(want, fmt.Sprint(len(want)))...)
	w.await("no warning", func() bool { return len(m.Warnings()) == 0 })
}

// TestReceiverSaysWhen: a receiver that names a time is left alone until then.
func TestReceiverSaysWhen(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]time.Duration{
		"120": 2 * time.Minute, "36000": 10 * time.Hour, "1798000000": 24 * time.Hour, began.Add(5 * time.Minute).Format(http.TimeFormat): 5 * time.Minute,
	} {
		w, r := newWorld(t), newReceiver(t)
		w.lead(map[string]config.Webhook{"chat": w.to(r)})
		w.started("chat")
		r.answers(func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Retry-After", header)
			w.WriteHeader(http.StatusTooManyRequests)
			return false
		})
		w.happens("1")
		if got := w.clock.retry(); got != want {
			t.Errorf("Retry-After: %s: a pause of %v, want %v", header, got, want)
		}
	}
}

// TestNextLeaderGoesOn: events that come while one leader follows the other, or while there is
// none, are sent all the same, and what was sent since the last record is sent again.
func TestNextLeaderGoesOn(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	webhooks := map[string]config.Webhook{"chat": w.to(r)}
	w.happens("before there was a webhook")
	m, stop := w.lead(webhooks)
	w.started("chat")
	w.happens("1", "2")
	r.gets("1", "2")
	w.delivered(m, 2)
	w.clock.save()
	w.await("a record of both", func() bool { return w.sent()["chat"] == 3 })
	w.happens("3")
	r.gets("3")
	stop()
	w.happens("4", "5")
	_, stop = w.lead(webhooks)
	r.gets("3", "4", "5")
	// A leader whose settings lack the webhook takes nothing from the next one.
	stop()
	_, stop = w.lead(map[string]config.Webhook{"other": w.to(r)})
	w.started("other", "chat")
	stop()
	w.happens("6")
	// How far the second leader came when it first looked is recorded.
	recorded := w.sent()["chat"] - 3
	w.lead(webhooks)
	r.gets([]string{"3", "4", "5", "6"}[recorded:]...)
}

// TestTheSameEventHasOneID, so that a receiver can tell what it has.
func TestTheSameEventHasOneID(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	webhooks := map[string]config.Webhook{"chat": w.to(r)}
	_, stop := w.lead(webhooks)
	w.started("chat")
	w.happens("1", "2")
	first, second := r.next(), r.next()
	stop()
	w.lead(webhooks)
	if again := r.next(); again.ID != first.ID || again.ID == second.ID || string(again.Data) != string(first.Data) {
		t.Errorf("%s and %s are one event, and %s another", first.ID, again.ID, second.ID)
	}
	if first.Sequence >= second.Sequence || first.Subject != "deployment/shop" || first.Type != "io.oaas.pm.Tested" || first.SeverityText != "WARNING" || !first.Time.Equal(began) {
		t.Errorf("%+v comes before %+v", first, second)
	}
}

// TestLostEventsAreTold: if events were dropped for newer ones while the receiver was down, it gets
// one notice in their place. The notice includes the older events that the store still keeps.
func TestLostEventsAreTold(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	if _, err := w.store.Apply(t.Context(), storage.Request{Command: storage.KeepOlderEvents{}}); err != nil {
		t.Fatal(err)
	}
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.started("chat")
	r.answers(status(http.StatusServiceUnavailable))
	fill := func(from, to int) {
		messages := make([]string, 0, to-from)
		for i := from; i < to; i++ {
			messages = append(messages, fmt.Sprint(i))
		}
		w.happens(messages...)
	}
	w.happens("0")
	w.await("a failure", func() bool { return m.List()[0].Failed == 1 }) // it has the first one, and no other
	fill(1, storage.MaxEvents+50)
	r.answers(nil)
	w.clock.retry()
	r.gets("0")
	var lost lostEvents
	if e := r.next(); json.Unmarshal(e.Data, &lost) != nil || e.Type != "io.oaas.pm.EventsLost" || e.SeverityText != "ALARM" || lost.First != 2 || lost.Last != 50 {
		t.Fatalf("got %+v with %s, want that 2 to 50 are lost", e, e.Data)
	}
	r.gets("50", "51")
	w.await("a status", func() bool { return m.List()[0].Lost == 49 })
}

// TestOneReceiverHindersNoOther: nor does it hold up those who write events.
func TestOneReceiverHindersNoOther(t *testing.T) {
	t.Parallel()
	w, good, bad := newWorld(t), newReceiver(t), newReceiver(t)
	bad.answers(func(_ http.ResponseWriter, r *http.Request) bool { <-r.Context().Done(); return false })
	w.lead(map[string]config.Webhook{"good": w.to(good), "bad": w.to(bad)})
	w.started("good", "bad")
	for i := range 250 { // more than a page
		w.happens(fmt.Sprint(i))
	}
	for i := range 250 {
		good.gets(fmt.Sprint(i))
	}
}

// TestOtherSettings apply at once, and a webhook that stays goes on where it was.
func TestOtherSettings(t *testing.T) {
	t.Parallel()
	w, first, second := newWorld(t), newReceiver(t), newReceiver(t)
	m, _ := w.lead(nil)
	m.Reconfigure(map[string]config.Webhook{"chat": w.to(first)})
	w.started("chat")
	w.happens("1")
	first.gets("1")
	w.delivered(m, 1)
	first.answers(status(http.StatusNotFound))
	w.happens("2")
	w.await("an error", func() bool { return m.List()[0].Error != "" })
	m.Reconfigure(map[string]config.Webhook{"chat": w.to(second)})
	second.gets("2")
	m.Reconfigure(nil)
	w.await("no webhook", func() bool { return len(m.List()) == 0 && m.sending.Load() == nil })
}

// refusing is a store in which some node has an earlier release.
type refusing struct {
	Store
	refuses atomic.Bool
}

// Apply implements Store.
func (s *refusing) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if _, sent := req.Command.(storage.RecordSent); sent && s.refuses.Load() {
		return storage.Result{}, model.Errorf(model.CodeFailedPrecondition, "n3 must be upgraded")
	}
	return s.Store.Apply(ctx, req)
}

// TestNothingIsSentUnrecorded: a webhook starts only once its position is recorded for the next
// leader, and then sends all events since.
func TestNothingIsSentUnrecorded(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t)
	store := &refusing{Store: w.store}
	store.refuses.Store(true)
	w.store = store
	m, _ := w.lead(map[string]config.Webhook{"chat": w.to(r)})
	w.await("the reason", func() bool { return strings.Contains(m.List()[0].Error, "n3 must be upgraded") })
	w.happens("1")
	store.refuses.Store(false)
	w.clock.save()
	r.gets("1")
}
