package httpapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Each caller may burst one second's worth of requests, separately for reads and changes, and is
// told how many remain.
func TestRates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t, config.AuthOff)
		cfg := g.node.Config
		cfg.Rates = config.Rates{Reads: 3, Writes: 1}
		g.Reconfigure(cfg)
		read := func(want int, left string) {
			t.Helper()
			ctx := g.call("GET", "/api/v1/packages", "", faraway, "")
			h := &ctx.Response.Header
			if ctx.Response.StatusCode() != want || string(h.Peek(auth.HeaderRateLimit)) != "3" || string(h.Peek(auth.HeaderRateRemaining)) != left {
				t.Errorf("status %d, %s of %s left; want %d, %s", ctx.Response.StatusCode(), h.Peek(auth.HeaderRateRemaining), h.Peek(auth.HeaderRateLimit), want, left)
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
		g.Reconfigure(g.node.Config)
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
	cfg := g.node.Config
	cfg.MaxInFlight, cfg.MaxWaiters, cfg.MaxWatchers = 12, 8, 4
	g.Reconfigure(cfg)
	mine := g.auth.CallerUsage.Find(greedy.Principal())
	status := func(token string) int {
		return g.call("GET", "/api/v1/packages", "Bearer "+token, nearby, "").Response.StatusCode()
	}
	mine.InFlight.Add(2)
	if got := status(token); got != 200 {
		t.Errorf("with 2 of 12 requests: status %d", got)
	}
	mine.InFlight.Add(1)
	if got := status(token); got != 429 {
		t.Errorf("with 3 of 12 requests: status %d, want 429", got)
	}
	if got := status(other); got != 200 {
		t.Errorf("another caller: status %d", got)
	}
	if got := mine.InFlight.Load(); got != 3 {
		t.Errorf("%d places are taken, want 3", got)
	}

	rq := web.Request{Node: g.node, Usage: mine}
	for i, want := range []bool{false, false, true} {
		crowded, leave := rq.AcquireWaitSlot()
		defer leave()
		if crowded != want {
			t.Errorf("waiting request %d of one caller: crowded is %v", i+1, crowded)
		}
	}
	crowded, leave := web.Request{Node: g.node, Usage: web.NewCallerUsage()}.AcquireWaitSlot()
	defer leave()
	if crowded {
		t.Error("nobody else may wait")
	}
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
		for range web.BadCredentialBurst {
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
		<-time.After(time.Second / web.BadCredentialRate)
		if got := status("wrong"); got != 401 {
			t.Errorf("later: status %d, want 401", got)
		}
	})
}
