package webhooks

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

const (
	// patience is how long a test waits for what has to happen.
	patience = time.Minute
	// requestTime is the request timeout of webhooks in tests. The clock recognizes those waits by
	// this value.
	requestTime = 11 * time.Second
)

var began = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// testClock moves when a test says so.
type testClock struct {
	testing.TB
	mu      sync.Mutex
	time    time.Time
	pauses  []*testPause
	changed chan struct{}
}

type testPause struct {
	length time.Duration
	over   chan struct{}
	// counted says whether somebody still waited when it was over.
	counted chan bool
}

func newTestClock(t testing.TB) *testClock {
	return &testClock{TB: t, time: began, changed: make(chan struct{})}
}

func (c *testClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.time
}

func (c *testClock) pause(ctx context.Context, d time.Duration) bool {
	if d == eventCheckInterval {
		return ctx.Err() == nil // it is there for the sake of others
	}
	p := &testPause{d, make(chan struct{}), make(chan bool, 1)}
	c.mu.Lock()
	c.pauses = append(c.pauses, p)
	close(c.changed)
	c.changed = make(chan struct{})
	c.mu.Unlock()
	select {
	case <-p.over:
	case <-ctx.Done():
		c.take(func(other *testPause) bool { return other == p })
	}
	p.counted <- ctx.Err() == nil
	return ctx.Err() == nil
}

// take removes the first pause that matches.
func (c *testClock) take(match func(*testPause) bool) (*testPause, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, p := range c.pauses {
		if match(p) {
			c.pauses = append(c.pauses[:i:i], c.pauses[i+1:]...)
			return p, nil
		}
	}
	return nil, c.changed
}

// end waits for a pause that matches, and moves the clock to its end.
func (c *testClock) end(what string, match func(d time.Duration) bool) time.Duration {
	c.Helper()
	deadline := time.After(patience)
	for {
		p, changed := c.take(func(p *testPause) bool { return match(p.length) })
		if p != nil {
			c.add(p.length)
			close(p.over)
			if <-p.counted {
				return p.length
			}
			c.add(-p.length)
			continue
		}
		select {
		case <-changed:
		case <-deadline:
			c.Fatalf("nobody waits for %s", what)
		}
	}
}

func (c *testClock) add(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.time = c.time.Add(d)
}

// retry ends the pause before the next attempt, expire the time that a request has, and save
// that before positions are replicated.
func (c *testClock) retry() time.Duration {
	c.Helper()
	return c.end("the next attempt", func(d time.Duration) bool { return d != requestTime && d != saveInterval })
}

func (c *testClock) expire() {
	c.Helper()
	c.end("an answer", func(d time.Duration) bool { return d == requestTime })
}

func (c *testClock) save() {
	c.Helper()
	c.end("the next record", func(d time.Duration) bool { return d == saveInterval })
}

// receiver is a server on loopback that keeps what it takes.
type receiver struct {
	testing.TB
	*httptest.Server
	secret string
	// taken are the events that were answered with 2xx.
	taken chan received
	mu    sync.Mutex
	// answer decides about a request; nil: it is taken.
	answer func(w http.ResponseWriter, r *http.Request) (took bool)
	// repeats: an event may arrive several times, even after later ones, because a request may be
	// read long after its sender gave up.
	repeats bool
}

// received is a CloudEvent as a receiver reads it.
type received struct {
	SpecVersion, ID, Source, Type, Subject, Sequence, DataContentType, SeverityText string
	SeverityNumber                                                                  int
	Time                                                                            time.Time
	Data                                                                            json.RawMessage
}

const testSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

func newReceiver(t testing.TB) *receiver {
	t.Helper()
	r := &receiver{TB: t, secret: testSecret, taken: make(chan received, 2*storage.MaxEvents)}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

// overTLS opens it on another port, too, and returns its URL and the file of its authority.
func (r *receiver) overTLS() (url, authority string) {
	r.Helper()
	server := httptest.NewUnstartedServer(r)
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // clients that do not trust it
	server.StartTLS()
	r.Cleanup(server.Close)
	authority = filepath.Join(r.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		r.Fatal(err)
	}
	return server.URL, authority
}

// answers changes what it does about requests.
func (r *receiver) answers(answer func(http.ResponseWriter, *http.Request) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answer = answer
}

func status(code int) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(code); return false }
}

// ServeHTTP implements http.Handler.
func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r.mu.Lock()
	answer, secret := r.answer, r.secret
	r.mu.Unlock()
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // who sent it has given up
	}
	if !verified(secret, request.Header, body) {
		r.Errorf("the signature of %s is wrong: %v", body, request.Header)
	}
	var e received
	if err := json.Unmarshal(body, &e); err != nil || e.SpecVersion != "1.0" || e.ID == "" || e.Source == "" || e.Type == "" ||
		e.ID != request.Header.Get("webhook-id") || request.Header.Get("Content-Type") != contentType {
		r.Errorf("%s is no CloudEvent: %v", body, err)
	}
	if answer == nil || answer(w, request) {
		r.taken <- e
	}
}

// verified checks a signature as Standard Webhooks specifies, without the code that makes it.
func verified(secret string, header http.Header, body []byte) bool {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil {
		return false
	}
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", header.Get("webhook-id"), header.Get("webhook-timestamp"), body)
	for signature := range strings.FieldsSeq(header.Get("webhook-signature")) {
		sum, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(signature, "v1,"))
		if err == nil && hmac.Equal(sum, mac.Sum(nil)) {
			return true
		}
	}
	return false
}

// next is the next event that it takes.
func (r *receiver) next() received {
	r.Helper()
	select {
	case e := <-r.taken:
		return e
	case <-time.After(patience):
		r.Fatal("no event comes")
		return received{}
	}
}

// gets expects events by their messages, in order.
func (r *receiver) gets(messages ...string) {
	r.Helper()
	taken := map[string]bool{}
	for _, want := range messages {
		e := r.next()
		for r.repeats && taken[e.ID] {
			e = r.next()
		}
		taken[e.ID] = true
		var event model.Event
		if json.Unmarshal(e.Data, &event) != nil || event.Message != want {
			r.Fatalf("got %s %s, want %q", e.Type, e.Data, want)
		}
	}
}

// world is a store with events, and managers that lead one after the other.
type world struct {
	testing.TB
	store   Store
	clock   *testClock
	metrics *metrics.Set
	secret  string
	term    uint64
}

func newWorld(t testing.TB) *world {
	t.Helper()
	store := memory.New(fsm.NewMachine())
	t.Cleanup(func() { _ = store.Close() })
	w := &world{TB: t, store: store, clock: newTestClock(t), metrics: metrics.NewSet(), secret: filepath.Join(t.TempDir(), "secret")}
	w.writeSecret(testSecret)
	return w
}

func (w *world) writeSecret(text string) {
	w.Helper()
	if err := os.WriteFile(w.secret, []byte(text+"\n"), 0o600); err != nil {
		w.Fatal(err)
	}
}

// to is the settings of a webhook that may send to a receiver of the test.
func (w *world) to(r *receiver) config.Webhook {
	settings := config.DefaultWebhook()
	settings.URL, settings.SecretFile, settings.Timeout = config.Secret(r.URL+"/in?token=canary"), w.secret, requestTime
	settings.AllowHTTP, settings.Networks = true, []string{"127.0.0.0/8"}
	return settings
}

func (w *world) deps() Deps {
	return Deps{Store: w.store, Logger: slog.New(slog.DiscardHandler), Metrics: w.metrics, UserAgent: "oprc-pm/test", Now: w.clock.now, Pause: w.clock.pause}
}

// lead makes a node that leads until stop is called.
func (w *world) lead(webhooks map[string]config.Webhook) (m *Manager, stop func()) {
	w.Helper()
	m = New(webhooks, w.deps())
	ctx, cancel := context.WithCancel(w.Context())
	ended := make(chan struct{})
	w.term++
	term := w.term
	go func() { defer close(ended); m.Lead(ctx, term) }()
	stop = func() { cancel(); <-ended }
	w.Cleanup(stop)
	w.Cleanup(func() {
		if w.Failed() {
			w.Logf("the webhooks: %+v", m.List())
		}
	})
	return m, stop
}

// started waits until a new webhook has its position, which later events follow.
func (w *world) started(names ...string) {
	w.Helper()
	w.await("a position of each webhook", func() bool {
		sent := w.sent()
		for _, name := range names {
			if _, there := sent[name]; !there {
				return false
			}
		}
		return true
	})
}

// await looks for something again and again, as it comes without notice.
func (w *world) await(what string, there func() bool) {
	w.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	deadline := time.After(patience)
	for !there() {
		select {
		case <-tick.C:
		case <-deadline:
			w.Fatalf("%s: does not come", what)
		}
	}
}

// delivered waits until the only webhook knows that so many events were taken.
func (w *world) delivered(m *Manager, events uint64) {
	w.Helper()
	w.await("a status with what was taken", func() bool { return m.List()[0].Delivered == events })
}

func (w *world) sent() (sent map[string]uint64) {
	w.Helper()
	if _, err := w.store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		sent, err = storage.EventsSent(r)
		return err
	}); err != nil {
		w.Fatal(err)
	}
	return sent
}

// happens records events about a deployment, whose messages are given.
func (w *world) happens(messages ...string) {
	w.Helper()
	events := make([]model.Event, len(messages))
	for i, message := range messages {
		events[i] = model.Event{At: w.clock.now(), Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: "shop", Reason: "Tested", Message: message}
	}
	w.record(events...)
}

func (w *world) record(events ...model.Event) {
	w.Helper()
	if _, err := w.store.Apply(w.Context(), storage.Request{Command: storage.RecordEvents{Events: events}}); err != nil {
		w.Fatal(err)
	}
}
