package web

import (
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// sharesOfAll is the number of parts that a node's slots are divided into. One caller gets at
	// most one part.
	sharesOfAll = 4
	// WrongPerSecond and WrongAtOnce are the rate and burst of invalid credentials allowed per
	// address.
	WrongPerSecond, WrongAtOnce = 10, 100
)

// Share tracks the resources that one caller uses.
type Share struct {
	// Reads and Writes are nil until a limit is set.
	Reads, Writes atomic.Pointer[rate.Limiter]
	Wrong         *rate.Limiter
	// Handled, waiting and Watching count the slots that the caller holds.
	Handled, waiting, Watching atomic.Int64
}

// NewShare returns the share of a caller who uses nothing yet.
func NewShare() *Share { return &Share{Wrong: rate.NewLimiter(WrongPerSecond, WrongAtOnce)} }

// IsIdle reports whether the share can be dropped without losing state.
func (s *Share) IsIdle(now time.Time) bool {
	full := func(l *rate.Limiter) bool { return l == nil || l.TokensAt(now) >= float64(l.Burst()) }
	return s.Handled.Load() == 0 && s.waiting.Load() == 0 && s.Watching.Load() == 0 && full(s.Reads.Load()) && full(s.Writes.Load()) && full(s.Wrong)
}

// Part returns the most slots that one caller may hold.
func Part(places int) int64 { return max(1, int64(places/sharesOfAll)) }

// Leave releases a request's slot.
func (s *Share) Leave() {
	if s != nil {
		s.Handled.Add(-1)
	}
}

// Waits takes a slot for a waiting request. crowded is true if no slot is free, overall or for this
// caller. leave must be called.
func (rq Request) Waits() (crowded bool, leave func()) {
	places := rq.Node.Live.Load().MaxWaiters
	crowded = rq.Node.Waiting.Add(1) > int64(places)
	mine := rq.Share
	if mine == nil {
		return crowded, func() { rq.Node.Waiting.Add(-1) }
	}
	crowded = mine.waiting.Add(1) > Part(places) && AuthMode(rq) == config.AuthEnforce || crowded
	return crowded, func() {
		mine.waiting.Add(-1)
		rq.Node.Waiting.Add(-1)
	}
}
