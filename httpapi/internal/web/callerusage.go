package web

import (
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// callerLimitDivisor sets the fraction of a node's concurrency limits that one caller may use: a quarter.
	callerLimitDivisor = 4
	// BadCredentialRate (per second) and BadCredentialBurst limit the requests with invalid credentials from one
	// address.
	BadCredentialRate, BadCredentialBurst = 10, 100
)

// CallerUsage holds the rate limiters and the concurrency counters of one caller.
type CallerUsage struct {
	// Reads and Writes limit the rate of the caller's reads and writes. They are nil until a limit is configured.
	Reads, Writes atomic.Pointer[rate.Limiter]
	// BadCredentials limits the rate of requests with invalid credentials.
	BadCredentials *rate.Limiter
	// InFlight, waiting and Watching count the caller's requests in progress, its requests that wait for a change, and
	// its watch streams.
	InFlight, waiting, Watching atomic.Int64
}

// NewCallerUsage returns the usage record of a caller who has made no request yet.
func NewCallerUsage() *CallerUsage {
	return &CallerUsage{BadCredentials: rate.NewLimiter(BadCredentialRate, BadCredentialBurst)}
}

// IsIdle reports whether the caller has nothing in progress and all its token buckets are full, so that the record can
// be dropped without losing state.
func (s *CallerUsage) IsIdle(now time.Time) bool {
	full := func(l *rate.Limiter) bool { return l == nil || l.TokensAt(now) >= float64(l.Burst()) }
	return s.InFlight.Load() == 0 && s.waiting.Load() == 0 && s.Watching.Load() == 0 && full(s.Reads.Load()) && full(s.Writes.Load()) && full(s.BadCredentials)
}

// PerCallerLimit returns how much of a node-wide concurrency limit one caller may use.
func PerCallerLimit(places int) int64 { return max(1, int64(places/callerLimitDivisor)) }

// FinishRequest removes a request from the InFlight count. It does nothing if s is nil.
func (s *CallerUsage) FinishRequest() {
	if s != nil {
		s.InFlight.Add(-1)
	}
}

// AcquireWaitSlot counts the request as waiting for a change. crowded is true if too many requests are waiting, on this
// node or from this caller. The function leave undoes the counting, and must be called even if crowded is true.
func (rq Request) AcquireWaitSlot() (crowded bool, leave func()) {
	places := rq.Node.LiveConfig.Load().MaxWaiters
	crowded = rq.Node.Waiting.Add(1) > int64(places)
	mine := rq.Usage
	if mine == nil {
		return crowded, func() { rq.Node.Waiting.Add(-1) }
	}
	crowded = mine.waiting.Add(1) > PerCallerLimit(places) && AuthMode(rq) == config.AuthEnforce || crowded
	return crowded, func() {
		mine.waiting.Add(-1)
		rq.Node.Waiting.Add(-1)
	}
}
