package queue

import (
	"context"
	"slices"
	"sync"
	"time"
)

// All calls to clusters take turns, so that the leader begins no more than it can carry on. A turn ends after
// ShortTurn, even if its call goes on: a far or hung cluster takes no processor time. But while the leader lags,
// the call may be slow for that reason, and its turn lasts up to longTurn.
const ShortTurn, longTurn = 100 * time.Millisecond, 5 * time.Second

// LaneKey names a lane. Checks and reads have lanes of their own, so that a method that hangs delays no change.
type LaneKey struct {
	Cluster string
	Kind    LaneKind
}

// LaneKind says which calls share a lane.
type LaneKind uint8

// The lanes are for the calls that change or poll units, for the checks of rollouts, and for all other reads.
const (
	UnitLane LaneKind = iota
	CheckLane
	ReadLane
)

// lane limits the calls in flight to one cluster, so that a hung cluster delays no other.
type lane struct {
	running int
	// parked holds the tickets that found the lane full when their turn came.
	parked line
}

// Turns starts the calls of a leader run, in the order of their priority. Each call has a goroutine, which wg counts.
type Turns struct {
	// ctx is that of the run. Once it has ended, no more calls start.
	ctx context.Context
	// limit returns how many calls may be in flight in a lane of a cluster. lag is lag.Meter.Total.
	limit func(cluster string) int
	lag   func() time.Duration
	wg    *sync.WaitGroup
	// all is the number of turns.
	all int

	// mu guards the fields below, and the tickets.
	mu      sync.Mutex
	free    int
	waiting line
	// lanes has only those with a call in flight or parked.
	lanes map[LaneKey]*lane
	// queued counts the tickets that wait, here or in a lane.
	queued [Priorities]int
	// issued is the last result of NextOrder.
	issued uint64
	// period is the current one of hasLagged.
	period lagSample
}

// lagPeriod is the least length of a period of hasLagged. In the period after a lag, a turn lasts up to turnAfterLag.
// That is short, because the call may hang.
const lagPeriod, turnAfterLag = 2 * time.Second, 500 * time.Millisecond

// lagSample is the beginning of a period. before is the leader's lag until then.
type lagSample struct {
	began      time.Time
	before     time.Duration
	followsLag bool
}

// NewTurns returns count free turns. The fields of Turns describe the other arguments.
func NewTurns(ctx context.Context, count int, limit func(string) int, lag func() time.Duration, wg *sync.WaitGroup) *Turns {
	return &Turns{ctx: ctx, limit: limit, lag: lag, wg: wg, all: count, free: count, lanes: map[LaneKey]*lane{}}
}

// AddFree changes the number of free turns. A test takes them all away, as other work would.
func (s *Turns) AddFree(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free += n
	s.advance()
}

// NextOrder returns a value of Ticket.Order that comes after all earlier ones.
func (s *Turns) NextOrder() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.issued++
	return s.issued
}

// Submit queues a ticket. It never blocks.
func (s *Turns) Submit(t *Ticket) {
	if t.Order == 0 {
		t.Order = s.NextOrder()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queued[t.Priority]++
	s.waiting.push(t)
	s.advance()
}

// Withdraw cancels a ticket. It returns false if the call has already started.
func (s *Turns) Withdraw(t *Ticket) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.Call == nil {
		return false
	}
	t.Call = nil // the ticket stays in its line, which drops it when its turn comes
	s.queued[t.Priority]--
	return true
}

// advance hands out the free turns. The caller holds mu.
func (s *Turns) advance() {
	for s.free > 0 && s.ctx.Err() == nil {
		t := s.waiting.pop()
		if t == nil {
			return
		}
		l := s.lanes[t.Lane]
		if l == nil {
			l = &lane{}
			s.lanes[t.Lane] = l
		}
		switch {
		case t.Call == nil:
			s.unpark(t.Lane) // the lane may have kept its place for this ticket
		case l.running >= max(1, s.limit(t.Lane.Cluster)):
			l.parked.push(t)
		default:
			s.start(t, l)
		}
	}
}

// unpark lets the next ticket of a lane wait for a turn again. The caller holds mu.
func (s *Turns) unpark(key LaneKey) {
	l := s.lanes[key]
	if t := l.parked.pop(); t != nil {
		s.waiting.push(t)
	} else if l.running == 0 {
		delete(s.lanes, key)
	}
}

// start makes a call. The caller holds mu.
func (s *Turns) start(t *Ticket, l *lane) {
	call := t.Call
	t.Call = nil
	s.queued[t.Priority]--
	s.free--
	l.running++
	end := s.limitTurn()
	s.wg.Go(func() {
		call()
		s.mu.Lock()
		defer s.mu.Unlock()
		l.running--
		s.unpark(t.Lane)
		end()
	})
}

// limitTurn ends a turn when its time is up, or when end is called. The callers of both hold mu.
func (s *Turns) limitTurn() (end func()) {
	var timer *time.Timer
	began, lagAtFirst, ended := time.Now(), s.lag(), false
	end = func() {
		if !ended {
			ended = true
			timer.Stop()
			s.free++
		}
		s.advance()
	}
	timer = time.AfterFunc(ShortTurn, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch took, lagged := time.Since(began), s.lag()-lagAtFirst; {
		case ended:
		case lagged > took/10 && took-lagged < longTurn, s.hasLagged() && took < turnAfterLag:
			timer.Reset(ShortTurn)
		default:
			end()
		}
	})
	return end
}

// hasLagged reports whether the leader lagged for a twentieth of the last period. Without this memory, each calm
// moment would admit more calls, and all of them would take longer. The caller holds mu.
func (s *Turns) hasLagged() bool {
	if took := time.Since(s.period.began); took >= lagPeriod {
		lag := s.lag()
		s.period = lagSample{began: time.Now(), before: lag, followsLag: lag-s.period.before > took/20}
	}
	return s.period.followsLag
}

// Count returns how many tickets of a priority wait.
func (s *Turns) Count(p Priority) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queued[p]
}

// IsBehind reports whether all turns are taken, and several rounds of calls wait that are not urgent.
func (s *Turns) IsBehind() bool {
	const rounds = 3
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free == 0 && s.queued[Begins]+s.queued[Routine] > rounds*s.all
}

// HasOnlyRoutine reports whether no call but a routine look can take the next turn. A parked call can't.
func (s *Turns) HasOnlyRoutine() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.waiting[:Routine], func(r rank) bool { return len(r.next) > 0 })
}

// Read reads from a cluster when it is that read's turn, and waits for the end. ctx may end before the run does.
func (s *Turns) Read(ctx context.Context, cluster string, p Priority, read func()) {
	done := make(chan struct{})
	t := &Ticket{Lane: LaneKey{cluster, ReadLane}, Priority: p, Call: func() { defer close(done); read() }}
	s.Submit(t)
	select {
	case <-done:
	case <-ctx.Done():
		if !s.Withdraw(t) {
			<-done
		}
	}
}
