package httpapi

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Each caller may burst one second's worth of requests, separately for reads and changes, and is
// told how many remain.
func TestRates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t, config.AuthOff)
		cfg := g.cfg
		cfg.Rates = config.Rates{Reads: 3, Writes: 1}
		g.Reconfigure(cfg)
		read := func(want int, left string) {
			t.Helper()
			ctx := g.call("GET", "/api/v1/packages", "", faraway, "")
			h := &ctx.Response.Header
			if ctx.Response.StatusCode() != want || string(h.Peek(headerRateLimit)) != "3" || string(h.Peek(headerRateRemaining)) != left {
				t.Errorf("status %d, %s of %s left; want %d, %s", ctx.Response.StatusCode(), h.Peek(headerRateRemaining), h.Peek(headerRateLimit), want, left)
			}
			if want == 429 && string(h.Peek("Retry-After")) != "1" {
				t.Errorf("Retry-After %q", h.Peek("Retry-After"))
			}
		}
		read(200, "2")
		read(200, "1")
		read(200, "0")
		read(429, "0")
		if ctx := g.call("DELETE", "/api/v1/packages/none", "", faraway, ""); ctx.Response.StatusCode() != 404 {
			t.Errorf("a change after many reads: status %d", ctx.Response.StatusCode())
		}
		if ctx := g.call("GET", "/api/v1/packages", "", nearby, ""); ctx.Response.StatusCode() != 200 {
			t.Errorf("somebody else: status %d", ctx.Response.StatusCode())
		}
		for range 9 {
			if ctx := g.call("GET", "/livez", "", faraway, ""); ctx.Response.StatusCode() != 200 {
				t.Errorf("a probe: status %d", ctx.Response.StatusCode())
			}
		}
		<-time.After(time.Second)
		read(200, "2")
		g.Reconfigure(g.cfg)
		for range 9 {
			if ctx := g.call("GET", "/api/v1/packages", "", faraway, ""); ctx.Response.StatusCode() != 200 {
				t.Errorf("without a bound: status %d", ctx.Response.StatusCode())
			}
		}
	})
}

// One caller gets at most a quarter of the slots, so other callers still get theirs.
func TestOneCallerHasOnePart(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	greedy, token := g.issue(model.RoleViewer, time.Hour)
	_, other := g.issue(model.RoleViewer, time.Hour)
	cfg := g.cfg
	cfg.MaxInFlight, cfg.MaxWaiters, cfg.MaxWatchers = 12, 8, 4
	g.Reconfigure(cfg)
	mine := g.shares.find(greedy.Principal())
	status := func(token string) int {
		return g.call("GET", "/api/v1/packages", "Bearer "+token, nearby, "").Response.StatusCode()
	}
	mine.handled.Add(2)
	if got := status(token); got != 200 {
		t.Errorf("with 2 of 12 requests: status %d", got)
	}
	mine.handled.Add(1)
	if got := status(token); got != 429 {
		t.Errorf("with 3 of 12 requests: status %d, want 429", got)
	}
	if got := status(other); got != 200 {
		t.Errorf("another caller: status %d", got)
	}
	if got := mine.handled.Load(); got != 3 {
		t.Errorf("%d places are taken, want 3", got)
	}

	rq := request{s: g.Server, share: mine}
	for i, want := range []bool{false, false, true} {
		crowded, leave := rq.waits()
		defer leave()
		if crowded != want {
			t.Errorf("waiting request %d of one caller: crowded is %v", i+1, crowded)
		}
	}
	crowded, leave := request{s: g.Server, share: newShare()}.waits()
	defer leave()
	if crowded {
		t.Error("nobody else may wait")
	}

	first, second := &watchStream{share: mine}, &watchStream{share: mine}
	if err := g.watches.reserve(first); err != nil {
		t.Fatal(err)
	}
	if err := g.watches.reserve(second); model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("second of 4 streams: %v, want it refused", err)
	}
	g.watches.release(first)
	if err := g.watches.reserve(second); err != nil {
		t.Errorf("after the first has ended: %v", err)
	}
	g.watches.release(second)
}

// A caller that guesses credentials is slowed down, without affecting callers whose credentials are
// known.
func TestWrongCredentialsAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t, config.AuthEnforce)
		_, good := g.issue(model.RoleViewer, time.Hour)
		status := func(token string) int {
			return g.call("GET", "/api/v1/packages", "Bearer "+token, nearby, "").Response.StatusCode()
		}
		if got := status(good); got != 200 {
			t.Fatalf("status %d", got)
		}
		for range wrongAtOnce {
			if got := status("wrong"); got != 401 {
				t.Fatalf("status %d, want 401", got)
			}
		}
		if got := status("wrong"); got != 429 {
			t.Errorf("one more: status %d, want 429", got)
		}
		if got := status(good); got != 200 {
			t.Errorf("who is known: status %d", got)
		}
		<-time.After(time.Second / wrongPerSecond)
		if got := status("wrong"); got != 401 {
			t.Errorf("later: status %d, want 401", got)
		}
	})
}

// Memory stays bounded however many callers there are, and idle callers are forgotten.
func TestSharesAreBounded(t *testing.T) {
	t.Parallel()
	s := newShares()
	s.find("busy").handled.Add(1)
	for i := range maxShares - 1 {
		s.find(fmt.Sprint(i)).handled.Add(1)
	}
	if s.find("one more") != s.rest {
		t.Error("there is no end")
	}
	for i := range maxShares - 1 {
		s.find(fmt.Sprint(i)).leave()
	}
	if s.find("one more") == s.rest || len(s.of) != 2 {
		t.Errorf("%d callers are known, want the busy one and the new one", len(s.of))
	}
}
