package queue

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestLineOrder(t *testing.T) {
	t.Parallel()
	var l ticketQueue
	names := map[*Ticket]string{}
	for _, queued := range []Ticket{
		{Priority: PriorityRoutine, Key: "look", Order: 1},
		{Priority: PriorityNew, Key: "large", Order: 3}, {Priority: PriorityNew, Key: "large", Order: 2}, {Priority: PriorityNew, Key: "small", Order: 9},
		{Priority: PriorityInProgress, Key: "begun", Order: 5}, {Priority: PriorityRepair, Key: "return", Order: 7},
	} {
		names[&queued] = queued.Key + string(rune('0'+queued.Order))
		l.push(&queued)
	}
	var got []string
	for next := l.pop(); next != nil; next = l.pop() {
		got = append(got, names[next])
	}
	if got, want := strings.Join(got, " "), "return7 begun5 large2 small9 large3 look1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestANewDeploymentGoesBeforeThoseThatHadATurn(t *testing.T) {
	t.Parallel()
	var l ticketQueue
	for _, deployment := range strings.Fields("a b a b") {
		l.push(&Ticket{Key: deployment})
	}
	got := l.pop().Key
	l.push(&Ticket{Key: "c"})
	for next := l.pop(); next != nil; next = l.pop() {
		got += next.Key
	}
	if got != "abcab" {
		t.Errorf("got the turns %s, want abcab", got)
	}
}

func TestNoPriorityStarves(t *testing.T) {
	t.Parallel()
	var l ticketQueue
	for range 1000 {
		for p := range NumPriorities {
			l.push(&Ticket{Priority: p})
		}
	}
	var got [NumPriorities]int
	for range lowerShare * lowerShare * lowerShare {
		got[l.pop().Priority]++
	}
	if want := [NumPriorities]int{448, 56, 7, 1}; got != want {
		t.Errorf("got turns %v, want %v", got, want)
	}
}

// TestFullLane: calls that found their lane full keep their priority, and a withdrawn one blocks none.
func TestFullLane(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		s := NewCallLimiter(t.Context(), 4, func(string) int { return 1 }, func() time.Duration { return 0 }, &wg)
		var got []Priority
		hung := make(chan struct{})
		s.Submit(&Ticket{Call: func() { <-hung }})
		var last *Ticket
		for _, p := range []Priority{PriorityRoutine, PriorityNew, PriorityInProgress, PriorityRepair} {
			last = &Ticket{Priority: p, Call: func() { got = append(got, p) }}
			s.Submit(last)
		}
		if synctest.Wait(); len(got) > 0 || !s.Withdraw(last) {
			t.Errorf("got calls %v beyond the limit", got)
		}
		close(hung)
		wg.Wait()
		if want := []Priority{PriorityInProgress, PriorityNew, PriorityRoutine}; !slices.Equal(got, want) || len(s.clusterLimits) > 0 || s.queued != [NumPriorities]int{} || s.free != 4 {
			t.Errorf("got calls %v, want %v; left are lanes %v, tickets %v and %d free turns", got, want, s.clusterLimits, s.queued, s.free)
		}
	})
}

// TestTurnsLastWhileTheLeaderLags: a leader without processor time begins no more calls for that reason.
func TestTurnsLastWhileTheLeaderLags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		began, hung := time.Now(), make(chan struct{})
		s := NewCallLimiter(t.Context(), 1, func(string) int { return 2 }, func() time.Duration { return time.Since(began) / 2 }, &wg)
		s.Submit(&Ticket{Call: func() { <-hung }})
		s.Submit(&Ticket{Call: func() { close(hung) }})
		if wg.Wait(); time.Since(began) != 2*maxSlotTime {
			t.Errorf("the next call began after %v, want %v", time.Since(began), 2*maxSlotTime)
		}
	})
}

// TestAHungCallAfterALag: a lag that is over keeps fewer calls in flight, but a hung cluster does not hold a turn for long.
func TestAHungCallAfterALag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		began, hung := time.Now(), make(chan struct{})
		s := NewCallLimiter(t.Context(), 1, func(string) int { return 2 }, func() time.Duration { return time.Second }, &wg)
		s.period.began = began.Add(-lagPeriod)
		s.Submit(&Ticket{Call: func() { <-hung }})
		s.Submit(&Ticket{Call: func() { close(hung) }})
		if wg.Wait(); time.Since(began) != slotTimeAfterLag {
			t.Errorf("the next call began after %v, want %v", time.Since(began), slotTimeAfterLag)
		}
	})
}
