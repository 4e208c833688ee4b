//go:build linux

package campaign

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// healthLimit is how long all writes may fail until cluster health must say so.
	healthLimit = 10 * time.Second
	// healthTimeout is how long its answer may take. A node waits 3 s for a silent leader, and 1 s for silent members.
	healthTimeout = 6 * time.Second
	// healthGrace is how soon after a green answer a write must succeed, if that answer has seen the end of the outage.
	healthGrace = 2 * time.Second
)

// writeOutage tracks since when no server has acknowledged a write of any client.
type writeOutage struct {
	mu sync.Mutex
	// since is when the first write failed after the last acknowledged one, or zero.
	since time.Time
}

func (o *writeOutage) note(isAcknowledged bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if isAcknowledged {
		o.since = time.Time{}
	} else if o.since.IsZero() {
		o.since = time.Now()
	}
}

func (o *writeOutage) began() time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.since
}

// healthChecker is an operator who asks a server for the health whenever writes have failed for healthLimit.
type healthChecker struct {
	cluster *cluster
	// mu guards the fields below. checks counts the answers that were judged.
	mu     sync.Mutex
	checks int
	fault  error
}

func (h *healthChecker) run(ctx context.Context, s *server) {
	for wait.For(ctx, 500*time.Millisecond) {
		began := h.cluster.outage.began()
		if began.IsZero() || time.Since(began) < healthLimit {
			continue
		}
		failedFor, wasLive := time.Since(began).Round(time.Second), h.isLive(ctx, s)
		got := h.cluster.command(ctx, []*server{s}, "cluster", "health", "--timeout", healthTimeout.String())
		// The command prints each cause on such a line. It exits with 1 if the server has answered, as a live one must.
		namesCause := got.code > 0 && strings.Contains(got.stderr, "error: ")
		isTrue := namesCause && (got.code == 1 || !wasLive || !h.isLive(ctx, s))
		if !isTrue && h.hasEnded(ctx, s, began) {
			continue
		}
		h.mu.Lock()
		h.checks++
		if !isTrue && h.fault == nil {
			h.fault = fmt.Errorf("writes had failed for %v, but cluster health at %s names no cause: %v", failedFor, s.name, got)
		}
		h.mu.Unlock()
	}
}

// hasEnded reports whether the outage that began at the given time is over. The clients may all be waiting for a dead
// server, so it sends a write of its own, which passes through the log and changes nothing.
func (h *healthChecker) hasEnded(ctx context.Context, s *server, began time.Time) bool {
	a, err := h.cluster.send(ctx, s, http.MethodDelete, "/api/v1/packages/never-created", "", "")
	if err == nil && a.status == http.StatusNotFound {
		h.cluster.outage.note(true)
	}
	return !h.cluster.outage.began().Equal(began) || !wait.For(ctx, healthGrace) || !h.cluster.outage.began().Equal(began)
}

func (h *healthChecker) isLive(ctx context.Context, s *server) bool {
	a, err := h.cluster.sendWithin(ctx, time.Second, s, http.MethodGet, "/livez", "", "")
	return err == nil && a.ok()
}

// result returns how many answers were judged, and the first wrong one.
func (h *healthChecker) result() (checks int, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.checks, h.fault
}
