package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"
)

// All calls to clusters take turns, so that the leader begins no more than it can carry on. A turn ends after
// shortTurn, even if its call goes on: a far or hung cluster takes no processor time. But while the leader lags,
// the call may be slow for that reason, and its turn lasts up to longTurn.
const shortTurn, longTurn = 100 * time.Millisecond, 5 * time.Second

// laneKey names a lane. Checks and reads have lanes of their own, so that a method that hangs delays no change.
type laneKey struct {
	cluster string
	kind    laneKind
}

type laneKind uint8

const (
	unitLane laneKind = iota
	checkLane
	readLane
)

// lane limits the calls in flight to one cluster, so that a hung cluster delays no other.
type lane struct {
	running int
	// parked holds the tickets that found the lane full when their turn came.
	parked line
}

// turns starts the calls of a leader run, in the order of their priority. Each call has a goroutine, which wg counts.
type turns struct {
	// ctx is that of the run. Once it has ended, no more calls start.
	ctx context.Context
	// limit returns how many calls may be in flight in a lane of a cluster. lag is Deps.Lag.
	limit func(cluster string) int
	lag   func() time.Duration
	wg    *sync.WaitGroup
	// all is the number of turns.
	all int

	// mu guards the fields below, and the tickets. It may be taken while run.mu is held.
	mu      sync.Mutex
	free    int
	waiting line
	// lanes has only those with a call in flight or parked.
	lanes map[laneKey]*lane
	// queued counts the tickets that wait, here or in a lane.
	queued [priorities]int
	// issued is the last result of nextOrder.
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

func newTurns(ctx context.Context, count int, limit func(string) int, lag func() time.Duration, wg *sync.WaitGroup) *turns {
	return &turns{ctx: ctx, limit: limit, lag: lag, wg: wg, all: count, free: count, lanes: map[laneKey]*lane{}}
}

// AddFree changes the number of free turns. A test takes them all away, as other work would.
func (s *turns) AddFree(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free += n
	s.advance()
}

// nextOrder returns a value of ticket.order that comes after all earlier ones.
func (s *turns) nextOrder() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.issued++
	return s.issued
}

// submit queues a ticket. It never blocks.
func (s *turns) submit(t *ticket) {
	if t.order == 0 {
		t.order = s.nextOrder()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queued[t.priority]++
	s.waiting.push(t)
	s.advance()
}

// withdraw cancels a ticket. It returns false if the call has already started.
func (s *turns) withdraw(t *ticket) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.call == nil {
		return false
	}
	t.call = nil // the ticket stays in its line, which drops it when its turn comes
	s.queued[t.priority]--
	return true
}

// advance hands out the free turns. The caller holds mu.
func (s *turns) advance() {
	for s.free > 0 && s.ctx.Err() == nil {
		t := s.waiting.pop()
		if t == nil {
			return
		}
		l := s.lanes[t.lane]
		if l == nil {
			l = &lane{}
			s.lanes[t.lane] = l
		}
		switch {
		case t.call == nil:
			s.unpark(t.lane) // the lane may have kept its place for this ticket
		case l.running >= max(1, s.limit(t.lane.cluster)):
			l.parked.push(t)
		default:
			s.start(t, l)
		}
	}
}

// unpark lets the next ticket of a lane wait for a turn again. The caller holds mu.
func (s *turns) unpark(key laneKey) {
	l := s.lanes[key]
	if t := l.parked.pop(); t != nil {
		s.waiting.push(t)
	} else if l.running == 0 {
		delete(s.lanes, key)
	}
}

// start makes a call. The caller holds mu.
func (s *turns) start(t *ticket, l *lane) {
	call := t.call
	t.call = nil
	s.queued[t.priority]--
	s.free--
	l.running++
	end := s.limitTurn()
	s.wg.Go(func() {
		call()
		s.mu.Lock()
		defer s.mu.Unlock()
		l.running--
		s.unpark(t.lane)
		end()
	})
}

// limitTurn ends a turn when its time is up, or when end is called. The callers of both hold mu.
func (s *turns) limitTurn() (end func()) {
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
	timer = time.AfterFunc(shortTurn, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch took, lagged := time.Since(began), s.lag()-lagAtFirst; {
		case ended:
		case lagged > took/10 && took-lagged < longTurn, s.hasLagged() && took < turnAfterLag:
			timer.Reset(shortTurn)
		default:
			end()
		}
	})
	return end
}

// hasLagged reports whether the leader lagged for a twentieth of the last period. Without this memory, each calm
// moment would admit more calls, and all of them would take longer. The caller holds mu.
func (s *turns) hasLagged() bool {
	if took := time.Since(s.period.began); took >= lagPeriod {
		lag := s.lag()
		s.period = lagSample{began: time.Now(), before: lag, followsLag: lag-s.period.before > took/20}
	}
	return s.period.followsLag
}

// count returns how many tickets of a priority wait.
func (s *turns) count(p priority) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queued[p]
}

// isBehind reports whether all turns are taken, and several rounds of calls wait that are not urgent.
func (s *turns) isBehind() bool {
	const rounds = 3
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free == 0 && s.queued[begins]+s.queued[routine] > rounds*s.all
}

// hasOnlyRoutine reports whether no call but a routine look can take the next turn. A parked call can't.
func (s *turns) hasOnlyRoutine() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.waiting[:routine], func(r rank) bool { return len(r.next) > 0 })
}

// inTurn reads from a cluster when it is that read's turn, and waits for the end. ctx may end before the run does.
func (s *turns) inTurn(ctx context.Context, cluster string, p priority, read func()) {
	done := make(chan struct{})
	t := &ticket{lane: laneKey{cluster, readLane}, priority: p, call: func() { defer close(done); read() }}
	s.submit(t)
	select {
	case <-done:
	case <-ctx.Done():
		if !s.withdraw(t) {
			<-done
		}
	}
}
