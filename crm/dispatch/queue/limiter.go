package queue

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Each call to a cluster needs a slot to start, so that the leader starts no more calls than its CPU can handle. The
// slot is freed after SlotTimeout even if the call continues, because waiting for a distant or hung cluster takes no
// CPU time. But while the leader is overloaded, the overload may be what slows the call, so the call keeps its slot for
// up to maxSlotTime.
const SlotTimeout, maxSlotTime = 100 * time.Millisecond, 5 * time.Second

// LimitKey identifies a per-cluster limit on the calls in flight. Rollout checks and reads have limits of their own, so
// that a check whose method hangs delays no change of a unit.
type LimitKey struct {
	Cluster string
	Kind    CallKind
}

// CallKind says which calls to a cluster share one concurrency limit.
type CallKind uint8

// UnitCalls change or poll units, CheckCalls are the checks of rollouts, and ReadCalls are all other reads.
const (
	UnitCalls CallKind = iota
	CheckCalls
	ReadCalls
)

// clusterLimit limits the calls of one kind in flight to one cluster, so that a hung cluster delays no other.
type clusterLimit struct {
	running int
	// parked holds the tickets (queued calls) that were next to start, but had to wait because this limit was reached.
	parked ticketQueue
}

// CallLimiter queues the leader's calls to clusters, and starts them in the order of their priority. A call needs one
// of the shared slots, and room under its cluster's limit. Each call runs in a goroutine that wg tracks.
type CallLimiter struct {
	// ctx ends when the node stops being the leader. No more calls start after that.
	ctx context.Context
	// limit returns how many calls of one kind may be in flight to a cluster. lag returns the total time for which the
	// leader's process has been stalled; see lag.Meter.
	limit func(cluster string) int
	lag   func() time.Duration
	wg    *sync.WaitGroup
	// all is the total number of slots.
	all int

	// mu guards the fields below, and the tickets.
	mu      sync.Mutex
	free    int
	waiting ticketQueue
	// clusterLimits has an entry only while its key has a call in flight or a parked ticket.
	clusterLimits map[LimitKey]*clusterLimit
	// queued counts the tickets of each priority that have not started, including parked ones.
	queued [NumPriorities]int
	// issued is the last result of NextOrder.
	issued uint64
	// period is the current measuring period of hasLagged.
	period lagSample
}

// lagPeriod is the minimum length of a measuring period of hasLagged. If the leader lagged in the previous period, a
// call keeps its slot for up to slotTimeAfterLag. That time is short, because the call may be hanging.
const lagPeriod, slotTimeAfterLag = 2 * time.Second, 500 * time.Millisecond

// lagSample describes a measuring period. before is the leader's total lag when the period began, and followsLag means
// that the leader lagged in the previous period.
type lagSample struct {
	began      time.Time
	before     time.Duration
	followsLag bool
}

// NewCallLimiter returns a limiter with count free slots. The fields of CallLimiter describe the other arguments.
func NewCallLimiter(ctx context.Context, count int, limit func(string) int, lag func() time.Duration, wg *sync.WaitGroup) *CallLimiter {
	return &CallLimiter{ctx: ctx, limit: limit, lag: lag, wg: wg, all: count, free: count, clusterLimits: map[LimitKey]*clusterLimit{}}
}

// AddFreeSlots adds n, which may be negative, to the number of free slots. Tests use it to take all slots away and so
// simulate a busy leader.
func (s *CallLimiter) AddFreeSlots(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free += n
	s.advance()
}

// NextOrder returns a value of Ticket.Order that comes after all earlier ones.
func (s *CallLimiter) NextOrder() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.issued++
	return s.issued
}

// Submit queues a ticket. It never blocks.
func (s *CallLimiter) Submit(t *Ticket) {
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
func (s *CallLimiter) Withdraw(t *Ticket) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.Call == nil {
		return false
	}
	t.Call = nil // the ticket stays in its line, which drops it when its turn comes
	s.queued[t.Priority]--
	return true
}

// advance starts queued calls while slots are free. The caller holds mu.
func (s *CallLimiter) advance() {
	for s.free > 0 && s.ctx.Err() == nil {
		t := s.waiting.pop()
		if t == nil {
			return
		}
		l := s.clusterLimits[t.Limit]
		if l == nil {
			l = &clusterLimit{}
			s.clusterLimits[t.Limit] = l
		}
		switch {
		case t.Call == nil:
			s.unpark(t.Limit) // the lane may have kept its place for this ticket
		case l.running >= max(1, s.limit(t.Limit.Cluster)):
			l.parked.push(t)
		default:
			s.start(t, l)
		}
	}
}

// unpark moves the next parked ticket of a per-cluster limit back into the main queue. The caller holds mu.
func (s *CallLimiter) unpark(key LimitKey) {
	l := s.clusterLimits[key]
	if t := l.parked.pop(); t != nil {
		s.waiting.push(t)
	} else if l.running == 0 {
		delete(s.clusterLimits, key)
	}
}

// start takes a slot and runs a ticket's call in a new goroutine. The caller holds mu.
func (s *CallLimiter) start(t *Ticket, l *clusterLimit) {
	call := t.Call
	t.Call = nil
	s.queued[t.Priority]--
	s.free--
	l.running++
	end := s.startSlotTimer()
	s.wg.Go(func() {
		call()
		s.mu.Lock()
		defer s.mu.Unlock()
		l.running--
		s.unpark(t.Limit)
		end()
	})
}

// startSlotTimer frees a call's slot when its time is up, or earlier when end is called. The callers of startSlotTimer
// and of end must hold mu.
func (s *CallLimiter) startSlotTimer() (end func()) {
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
	timer = time.AfterFunc(SlotTimeout, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch took, lagged := time.Since(began), s.lag()-lagAtFirst; {
		case ended:
		case lagged > took/10 && took-lagged < maxSlotTime, s.hasLagged() && took < slotTimeAfterLag:
			timer.Reset(SlotTimeout)
		default:
			end()
		}
	})
	return end
}

// hasLagged reports whether the leader was stalled for more than 5% of the last measuring period. If only the current
// lag counted, every brief moment without lag would admit more calls, and all calls would take longer. The caller holds
// mu.
func (s *CallLimiter) hasLagged() bool {
	if took := time.Since(s.period.began); took >= lagPeriod {
		lag := s.lag()
		s.period = lagSample{began: time.Now(), before: lag, followsLag: lag-s.period.before > took/20}
	}
	return s.period.followsLag
}

// Count returns how many tickets of a priority wait.
func (s *CallLimiter) Count(p Priority) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queued[p]
}

// HasBacklog reports whether all slots are taken, and the waiting calls of the two lowest priorities would fill the
// slots several times over.
func (s *CallLimiter) HasBacklog() bool {
	const rounds = 3
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free == 0 && s.queued[PriorityNew]+s.queued[PriorityRoutine] > rounds*s.all
}

// HasOnlyRoutine reports whether no call above PriorityRoutine is waiting for a slot. Calls that are parked at their
// cluster's limit do not count.
func (s *CallLimiter) HasOnlyRoutine() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(s.waiting[:PriorityRoutine], func(r priorityLevel) bool { return len(r.next) > 0 })
}

// Read queues the function read as a call to a cluster, and waits until it has run. If ctx ends before read has
// started, the call is withdrawn. ctx may end earlier than the limiter's own context.
func (s *CallLimiter) Read(ctx context.Context, cluster string, p Priority, read func()) {
	done := make(chan struct{})
	t := &Ticket{Limit: LimitKey{cluster, ReadCalls}, Priority: p, Call: func() { defer close(done); read() }}
	s.Submit(t)
	select {
	case <-done:
	case <-ctx.Done():
		if !s.Withdraw(t) {
			<-done
		}
	}
}
