package auth

import (
	"maps"
	"math"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// One caller must not use up the capacity that all callers need. The limits depend on the caller's
// identity, so they are checked after Permit. The identity is the principal if callers are
// authenticated, and otherwise the address.
//
//   - server.rates limits a caller's request rate; the default is no limit.
//   - With auth.mode: enforce, a caller holds at most a quarter of the slots for requests,
//     for waiting and for watch streams.
//   - Invalid credentials are rate-limited, because each attempt costs a read of the store
//     or a signature check.

// maxShares limits how many callers have their own web.CallerUsage, which tracks a caller's rate limits and concurrent
// requests. All further callers use one common web.CallerUsage.
const maxShares = 16 << 10

// shares maps each caller to the web.CallerUsage that tracks the caller's rate limits and concurrent requests.
type shares struct {
	mu sync.RWMutex // guards the field "of"
	of map[string]*web.CallerUsage
	// rest tracks the combined usage of all callers beyond maxShares.
	rest *web.CallerUsage
}

func newShares() *shares {
	return &shares{of: map[string]*web.CallerUsage{}, rest: web.NewCallerUsage()}
}

// Find returns the record of a caller's usage, and creates it if necessary.
func (s *shares) Find(who string) *web.CallerUsage {
	s.mu.RLock()
	found := s.of[who]
	s.mu.RUnlock()
	if found != nil {
		return found
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if found = s.of[who]; found != nil {
		return found
	}
	if len(s.of) >= maxShares {
		now := time.Now()
		maps.DeleteFunc(s.of, func(_ string, one *web.CallerUsage) bool { return one.IsIdle(now) })
		if len(s.of) >= maxShares {
			return s.rest
		}
	}
	found = web.NewCallerUsage()
	s.of[who] = found
	return found
}

// Throttle refuses a request if the caller exceeds its rate limit or its limit of concurrent requests. If it returns a
// web.CallerUsage, the request holds a slot in it, which must be released when the request ends.
func (h *Handlers) Throttle(rq web.Request, r *web.ServedRoute) (*web.CallerUsage, error) {
	cfg := rq.Node.LiveConfig.Load()
	perSecond := cfg.Rates.Reads
	if r.Verb == access.Write {
		perSecond = cfg.Rates.Writes
	}
	fair := web.AuthMode(rq) == config.AuthEnforce
	if !fair && perSecond == 0 || r.Has(web.HealthCheck) || r.Resource == access.Public {
		return nil, nil
	}
	who, credential := "", ""
	if caller := web.CallerOf(rq.Ctx); caller != nil {
		who, credential = caller.Principal, caller.Credential
	}
	if credential == credentialSocket {
		return nil, nil // the node's owner is here to fix problems
	}
	if who == "" {
		who = networkOf(rq.Node.ClientAddr(rq.Ctx)).String()
	}
	mine := h.CallerUsage.Find(who)
	if mine.InFlight.Add(1) > web.PerCallerLimit(cfg.MaxInFlight) && fair {
		mine.FinishRequest()
		rq.Node.Counters.Throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s already uses a quarter of this node's concurrent requests (server.max_in_flight is %d); try again", who, cfg.MaxInFlight)
	}
	if perSecond == 0 {
		return mine, nil
	}
	limiter := &mine.Reads
	if r.Verb == access.Write {
		limiter = &mine.Writes
	}
	if !allowRequest(rq, currentLimiter(limiter, perSecond), perSecond) {
		mine.FinishRequest()
		rq.Node.Counters.Throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s sends more than %d such requests a second (server.rates)", who, perSecond)
	}
	return mine, nil
}

// Headers that report how much of the caller's rate limit is left.
const (
	HeaderRateLimit     = "Ratelimit-Limit"
	HeaderRateRemaining = "Ratelimit-Remaining"
	headerRateReset     = "Ratelimit-Reset"
)

// currentLimiter returns a caller's limiter, and replaces it if the setting has changed. The burst is one
// second's worth of requests.
func currentLimiter(at *atomic.Pointer[rate.Limiter], perSecond int) *rate.Limiter {
	for {
		l := at.Load()
		if l != nil && l.Burst() == perSecond {
			return l
		}
		at.CompareAndSwap(l, rate.NewLimiter(rate.Limit(perSecond), perSecond))
	}
}

// allowRequest counts one request against the caller's rate limit, and reports the remainder in headers.
func allowRequest(rq web.Request, l *rate.Limiter, perSecond int) bool {
	ok := l.Allow()
	left := max(0, l.Tokens())
	h := &rq.Ctx.Response.Header
	h.Set(HeaderRateLimit, strconv.Itoa(perSecond))
	h.Set(HeaderRateRemaining, strconv.Itoa(int(left)))
	h.Set(headerRateReset, strconv.Itoa(int(math.Ceil((float64(perSecond)-left)/float64(perSecond)))))
	return ok
}

// badCredentialsLimiter returns the limiter for invalid credentials from the request's address, or an error if
// its limit is exceeded.
func (h *Handlers) badCredentialsLimiter(rq web.Request) (*rate.Limiter, error) {
	from := networkOf(rq.Node.ClientAddr(rq.Ctx)).String()
	wrong := h.CallerUsage.Find(from).BadCredentials
	if web.AuthMode(rq) == config.AuthEnforce && wrong.Tokens() < 1 {
		rq.Node.Counters.Throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s has sent too many wrong credentials; try again", from)
	}
	return wrong, nil
}

// networkOf returns the range of addresses that one client controls. For IPv6 that is a whole /64.
func networkOf(addr netip.Addr) netip.Addr {
	if !addr.Is6() {
		return addr
	}
	network, err := addr.Prefix(64)
	if err != nil {
		return addr
	}
	return network.Addr()
}
