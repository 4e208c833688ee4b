package httpapi

import (
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// One caller must not use up the capacity that all callers need. The limits depend on the caller's
// identity, so they are checked after permit. The identity is the principal if callers are
// authenticated, and otherwise the address.
//
//   - server.rates limits a caller's request rate; the default is no limit.
//   - With auth.mode: enforce, a caller holds at most a quarter of the slots for requests,
//     for waiting and for watch streams.
//   - Invalid credentials are rate-limited, because each attempt costs a read of the store
//     or a signature check.

const (
	// sharesOfAll is the number of parts that a node's slots are divided into. One caller gets at
	// most one part.
	sharesOfAll = 4
	// maxShares limits how many callers are tracked. All further callers use one common share.
	maxShares = 16 << 10
	// wrongPerSecond and wrongAtOnce are the rate and burst of invalid credentials allowed per
	// address.
	wrongPerSecond, wrongAtOnce = 10, 100
)

// share tracks the resources that one caller uses.
type share struct {
	// reads and writes are nil until a limit is set.
	reads, writes atomic.Pointer[rate.Limiter]
	wrong         *rate.Limiter
	// handled, waiting and watching count the slots that the caller holds.
	handled, waiting, watching atomic.Int64
}

func newShare() *share { return &share{wrong: rate.NewLimiter(wrongPerSecond, wrongAtOnce)} }

// isIdle reports whether the share can be dropped without losing state.
func (s *share) isIdle(now time.Time) bool {
	full := func(l *rate.Limiter) bool { return l == nil || l.TokensAt(now) >= float64(l.Burst()) }
	return s.handled.Load() == 0 && s.waiting.Load() == 0 && s.watching.Load() == 0 && full(s.reads.Load()) && full(s.writes.Load()) && full(s.wrong)
}

// shares holds the shares of all callers.
type shares struct {
	mu sync.RWMutex // guards the field "of"
	of map[string]*share
	// rest is the common share for callers beyond maxShares.
	rest *share
}

func newShares() *shares { return &shares{of: map[string]*share{}, rest: newShare()} }

// find returns a caller's share.
func (s *shares) find(who string) *share {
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
		for who, one := range s.of {
			if one.isIdle(now) {
				delete(s.of, who)
			}
		}
		if len(s.of) >= maxShares {
			return s.rest
		}
	}
	found = newShare()
	s.of[who] = found
	return found
}

// takeShare refuses a request if the caller's share is used up. If it returns a share, that share
// holds a slot for the request until leave is called.
func (s *Server) takeShare(rq request, r *servedRoute) (*share, error) {
	cfg := s.live.Load()
	perSecond := cfg.Rates.Reads
	if r.verb == access.Write {
		perSecond = cfg.Rates.Writes
	}
	fair := s.cfg.Auth == config.AuthEnforce
	if !fair && perSecond == 0 || r.has(healthCheck) || r.resource == access.Public {
		return nil, nil
	}
	who, credential := "", ""
	if caller := callerOf(rq.ctx); caller != nil {
		who, credential = caller.Principal, caller.Credential
	}
	if credential == credentialSocket {
		return nil, nil // the node's owner is here to fix problems
	}
	if who == "" {
		who = networkOf(s.clientAddr(rq.ctx)).String()
	}
	mine := s.shares.find(who)
	if mine.handled.Add(1) > part(cfg.MaxInFlight) && fair {
		mine.leave()
		s.metrics.throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s already uses a quarter of this node's concurrent requests (server.max_in_flight is %d); try again", who, cfg.MaxInFlight)
	}
	if perSecond == 0 {
		return mine, nil
	}
	limiter := &mine.reads
	if r.verb == access.Write {
		limiter = &mine.writes
	}
	if !rq.mayAsk(bounded(limiter, perSecond), perSecond) {
		mine.leave()
		s.metrics.throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s sends more than %d such requests a second (server.rates)", who, perSecond)
	}
	return mine, nil
}

// part returns the most slots that one caller may hold.
func part(places int) int64 { return max(1, int64(places/sharesOfAll)) }

// leave releases a request's slot.
func (s *share) leave() {
	if s != nil {
		s.handled.Add(-1)
	}
}

// Headers that report how much of the caller's rate limit is left.
const (
	headerRateLimit     = "Ratelimit-Limit"
	headerRateRemaining = "Ratelimit-Remaining"
	headerRateReset     = "Ratelimit-Reset"
)

// bounded returns a caller's limiter, and replaces it if the setting has changed. The burst is one
// second's worth of requests.
func bounded(at *atomic.Pointer[rate.Limiter], perSecond int) *rate.Limiter {
	for {
		l := at.Load()
		if l != nil && l.Burst() == perSecond {
			return l
		}
		at.CompareAndSwap(l, rate.NewLimiter(rate.Limit(perSecond), perSecond))
	}
}

// mayAsk counts one request against the caller's rate limit, and reports the remainder in headers.
func (rq request) mayAsk(l *rate.Limiter, perSecond int) bool {
	ok := l.Allow()
	left := max(0, l.Tokens())
	h := &rq.ctx.Response.Header
	h.Set(headerRateLimit, strconv.Itoa(perSecond))
	h.Set(headerRateRemaining, strconv.Itoa(int(left)))
	h.Set(headerRateReset, strconv.Itoa(int(math.Ceil((float64(perSecond)-left)/float64(perSecond)))))
	return ok
}

// wrongOf returns the limiter for invalid credentials from the request's address, or an error if
// its limit is exceeded.
func (s *Server) wrongOf(rq request) (*rate.Limiter, error) {
	from := networkOf(s.clientAddr(rq.ctx)).String()
	wrong := s.shares.find(from).wrong
	if s.cfg.Auth == config.AuthEnforce && wrong.Tokens() < 1 {
		s.metrics.throttled.Inc()
		return nil, model.Errorf(model.CodeThrottled, "%s has sent too many wrong credentials; try again", from)
	}
	return wrong, nil
}
