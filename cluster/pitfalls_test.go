package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The work of a leader that does not end keeps nobody from telling this node that it
// leads or not: Raft blocks while it is not heard.
//
// Fault: The work of a leader does not end when its leadership does.
// Expected: Raft is not held up; the next run waits for it.
func TestLeadershipEdgesAreAlwaysTaken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := New(DefaultConfig(), Deps{})
		ctx, cancel := context.WithCancel(t.Context())
		var loop sync.WaitGroup
		loop.Go(func() { n.runEdges(ctx) })
		n.leader.edgeSeen(true)
		run := n.leader.begin(ctx, 1, 1)
		release := make(chan struct{})
		run.wg.Go(func() { <-release }) // heeds no context
		ended := make(chan struct{})
		go func() {
			n.leader.end(run, ErrLeadershipLost)
			close(ended)
		}()
		for i := range 10 * cap(n.leader.notify) {
			select {
			case n.leader.notify <- i%2 == 0:
			case <-time.After(time.Minute):
				t.Fatalf("change %d of the leadership was not taken", i)
			}
		}
		close(release)
		<-ended
		cancel()
		loop.Wait()
	})
}

// The time that a node stamps its commands with never runs backwards, whatever its wall
// clock does, and follows it again when it has caught up.
//
// Fault: A wall clock jumps.
// Expected: Stamps never run backwards. Leases, tolerations and timers run by the monotonic clock.
func TestStampsNeverRunBackwards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s stamper
		first := s.now()
		s.last = first.Add(time.Hour) // the clock was an hour ahead, and was set back
		if got := s.now(); got.Before(first.Add(time.Hour)) {
			t.Errorf("stamp is %s after one of %s", got, first.Add(time.Hour))
		}
		<-time.After(2 * time.Hour)
		if got, want := s.now(), first.Add(2*time.Hour); !got.Equal(want) {
			t.Errorf("stamp is %s, want %s: the clock has caught up", got, want)
		}
	})
}
