package dispatch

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
	var l line
	names := map[*ticket]string{}
	for _, queued := range []ticket{
		{priority: routine, deployment: "look", order: 1},
		{priority: begins, deployment: "large", order: 3}, {priority: begins, deployment: "large", order: 2}, {priority: begins, deployment: "small", order: 9},
		{priority: finishes, deployment: "begun", order: 5}, {priority: mends, deployment: "return", order: 7},
	} {
		names[&queued] = queued.deployment + string(rune('0'+queued.order))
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
	var l line
	for _, deployment := range strings.Fields("a b a b") {
		l.push(&ticket{deployment: deployment})
	}
	got := l.pop().deployment
	l.push(&ticket{deployment: "c"})
	for next := l.pop(); next != nil; next = l.pop() {
		got += next.deployment
	}
	if got != "abcab" {
		t.Errorf("got the turns %s, want abcab", got)
	}
}

func TestNoPriorityStarves(t *testing.T) {
	t.Parallel()
	var l line
	for range 1000 {
		for p := range priorities {
			l.push(&ticket{priority: p})
		}
	}
	var got [priorities]int
	for range lowerShare * lowerShare * lowerShare {
		got[l.pop().priority]++
	}
	if want := [priorities]int{448, 56, 7, 1}; got != want {
		t.Errorf("got turns %v, want %v", got, want)
	}
}

// TestFullLane: calls that found their lane full keep their priority, and a withdrawn one blocks none.
func TestFullLane(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		s := newTurns(t.Context(), 4, func(string) int { return 1 }, func() time.Duration { return 0 }, &wg)
		var got []priority
		hung := make(chan struct{})
		s.submit(&ticket{call: func() { <-hung }})
		var last *ticket
		for _, p := range []priority{routine, begins, finishes, mends} {
			last = &ticket{priority: p, call: func() { got = append(got, p) }}
			s.submit(last)
		}
		if synctest.Wait(); len(got) > 0 || !s.withdraw(last) {
			t.Errorf("got calls %v beyond the limit", got)
		}
		close(hung)
		wg.Wait()
		if want := []priority{finishes, begins, routine}; !slices.Equal(got, want) || len(s.lanes) > 0 || s.queued != [priorities]int{} || s.free != 4 {
			t.Errorf("got calls %v, want %v; left are lanes %v, tickets %v and %d free turns", got, want, s.lanes, s.queued, s.free)
		}
	})
}

// TestTurnsLastWhileTheLeaderLags: a leader without processor time begins no more calls for that reason.
func TestTurnsLastWhileTheLeaderLags(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		began, hung := time.Now(), make(chan struct{})
		s := newTurns(t.Context(), 1, func(string) int { return 2 }, func() time.Duration { return time.Since(began) / 2 }, &wg)
		s.submit(&ticket{call: func() { <-hung }})
		s.submit(&ticket{call: func() { close(hung) }})
		if wg.Wait(); time.Since(began) != 2*longTurn {
			t.Errorf("the next call began after %v, want %v", time.Since(began), 2*longTurn)
		}
	})
}

// TestAHungCallAfterALag: a lag that is over keeps fewer calls in flight, but a hung cluster does not hold a turn for long.
func TestAHungCallAfterALag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		began, hung := time.Now(), make(chan struct{})
		s := newTurns(t.Context(), 1, func(string) int { return 2 }, func() time.Duration { return time.Second }, &wg)
		s.period.began = began.Add(-lagPeriod)
		s.submit(&ticket{call: func() { <-hung }})
		s.submit(&ticket{call: func() { close(hung) }})
		if wg.Wait(); time.Since(began) != turnAfterLag {
			t.Errorf("the next call began after %v, want %v", time.Since(began), turnAfterLag)
		}
	})
}
