package testproc

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// eventReceiver takes events, and refuses every third request.
type eventReceiver struct {
	mu        sync.Mutex
	requests  int
	sequences []uint64
}

// ServeHTTP implements http.Handler.
func (r *eventReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var event struct{ Data model.Event }
	err := json.NewDecoder(request.Body).Decode(&event)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.requests++; err != nil || r.requests%3 == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	r.sequences = append(r.sequences, event.Data.Sequence)
}

// firsts returns the sequence numbers in order of first arrival.
func (r *eventReceiver) firsts() (firsts []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, sequence := range r.sequences {
		if !slices.Contains(firsts, sequence) {
			firsts = append(firsts, sequence)
		}
	}
	return firsts
}

// TestWebhookOutlivesNodes: while leaders are killed, and all nodes at once, a receiver gets each
// event about a cluster, in order.
func TestWebhookOutlivesNodes(t *testing.T) {
	t.Parallel()
	receiver := &eventReceiver{}
	server := httptest.NewServer(receiver)
	t.Cleanup(server.Close)
	dir := dataDir(t)
	secret, config := filepath.Join(dir, "secret"), filepath.Join(dir, "config.yaml")
	sim := NewSim(t, "edge", model.ProtocolHTTP)
	for path, text := range map[string]string{
		secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n",
		config: SimsConfig([]*Sim{sim}) + fmt.Sprintf("webhooks:\n  chat: {url: %q, allow_http: true, networks: 127.0.0.1, secret_file: %q, objects: cluster/edge}\n", server.URL, secret),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := NewCluster(t, 3, "--config", config)
	cordon := func(verb string) {
		t.Helper()
		waitFor(t, 20*time.Second, verb, func() error {
			response, body, err := c.Do(t.Context(), c.Leader(t, 10*time.Second), http.MethodPost, "/api/v1/clusters/edge/"+verb, nil, "")
			if err == nil && response.StatusCode != http.StatusOK {
				err = fmt.Errorf("status %d: %s", response.StatusCode, body)
			}
			return err
		})
	}
	change := func() { t.Helper(); cordon("cordon"); cordon("uncordon") }
	waitFor(t, 20*time.Second, "the first event", func() error {
		change()
		if len(receiver.firsts()) == 0 {
			return fmt.Errorf("none yet")
		}
		return nil
	})
	for range 2 {
		change()
		leader := c.Leader(t, 10*time.Second)
		leader.Kill()
		change()
		c.Start(t, leader.Index)
		c.WaitReady(t, leader.Index, 30*time.Second)
	}
	change()
	for _, n := range c.Nodes {
		n.Kill()
	}
	for i := range c.Nodes {
		c.Start(t, i)
	}
	for i := range c.Nodes {
		c.WaitReady(t, i, 30*time.Second)
	}
	change()
	waitFor(t, 30*time.Second, "all events", func() error {
		var events []model.Event
		if err := c.GetJSON(c.Nodes[0], "/api/v1/clusters/edge/events", &events); err != nil {
			return err
		}
		got, want := receiver.firsts(), []uint64{}
		for _, event := range events {
			if event.Sequence >= got[0] {
				want = append(want, event.Sequence)
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("got %d, want %d", got, want)
		}
		return nil
	})
	var webhooks []model.WebhookStatus
	if err := c.GetJSON(otherThan(c, c.Leader(t, 10*time.Second)), "/api/v1/webhooks", &webhooks); err != nil || len(webhooks) != 1 || webhooks[0].Delivered == 0 {
		t.Errorf("a follower says %+v, %v of the webhooks", webhooks, err)
	}
}
