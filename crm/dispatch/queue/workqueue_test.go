package queue

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// startQueue runs a queue's timer until the test ends.
func startQueue(t *testing.T) *WorkQueue {
	t.Helper()
	q := NewWorkQueue()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { q.RunTimer(ctx) })
	t.Cleanup(func() { cancel(); q.Close(); wg.Wait() })
	return q
}

func wantNext(t *testing.T, q *WorkQueue, want string) {
	t.Helper()
	if got, ok := q.Next(); !ok || got != want {
		t.Fatalf("next: got %q, %v, want %q", got, ok, want)
	}
}

func TestQueueDeduplicates(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	for range 3 {
		q.Add("x")
		q.Add("y")
	}
	wantNext(t, q, "x")
	wantNext(t, q, "y")
	if got := q.Depth(); got != 0 {
		t.Errorf("depth: got %d, want 0", got)
	}
}

func TestQueueServesOneKeyOnceAtATime(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.Add("x")
	wantNext(t, q, "x")
	q.Add("x") // while it is worked on
	q.AddRoutine("x")
	q.Add("y")
	wantNext(t, q, "y")
	if got := q.Depth(); got != 0 {
		t.Errorf("depth: got %d, want 0: x is being worked on", got)
	}
	q.Done("x")
	wantNext(t, q, "x")
	q.Done("x")
	if got := q.Depth(); got != 0 {
		t.Errorf("depth: got %d, want 0", got)
	}
}

func TestQueuePrefersWhatHappened(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	for _, key := range []string{"p1", "p2", "p3"} {
		q.AddRoutine(key)
	}
	q.Add("u1")
	q.Add("p3") // something happened to it now
	q.AddRoutine("u1")
	for _, want := range []string{"u1", "p3", "p1", "p2"} {
		wantNext(t, q, want)
	}
	if got := q.Depth(); got != 0 {
		t.Errorf("depth: got %d, want 0", got)
	}
}

// When many deployments change at once, the further steps of the first ones go before the first steps of the others.
func TestQueueFinishesWhatHasBegun(t *testing.T) {
	t.Parallel()
	q := NewWorkQueue()
	const deployments, steps = 1000, 5
	for i := range deployments {
		q.Add(fmt.Sprint(i))
	}
	underWay, most := map[string]int{}, 0
	for range deployments * steps {
		key, _ := q.Next()
		if underWay[key]++; underWay[key] < steps {
			q.AddAfter(key, 0)
		} else {
			delete(underWay, key)
		}
		q.Done(key)
		most = max(most, len(underWay))
	}
	if most > 2 || q.Depth() != 0 {
		t.Errorf("got up to %d deployments under way and %d left, want at most 2 and none", most, q.Depth())
	}
}

func TestNoLaneStarves(t *testing.T) {
	t.Parallel()
	q := NewWorkQueue()
	for i := range 1000 {
		q.AddAfter(fmt.Sprint(i), 0)
	}
	q.AddRoutine("routine")
	q.Add("changed")
	q.Add("999") // it need not wait for the other due keys any more
	at := map[string]int{}
	for turn := 1; q.Depth() > 0; turn++ {
		key, _ := q.Next()
		if at[key] != 0 {
			t.Errorf("%s was handed out twice", key)
		}
		at[key] = turn
		q.Done(key)
	}
	for key, latest := range map[string]int{"routine": shareCycle, "changed": shareCycle, "999": 2 * shareCycle} {
		if at[key] == 0 || at[key] > latest {
			t.Errorf("%s: got turn %d, want 1 to %d", key, at[key], latest)
		}
	}
}

func TestQueueDelays(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	begin := time.Now()
	q.AddAfter("late", time.Hour)
	q.AddAfter("b", 40*time.Millisecond)
	q.AddAfter("a", 20*time.Millisecond)
	q.AddAfter("b", time.Hour) // the shorter one counts
	wantNext(t, q, "a")
	if took := time.Since(begin); took < 20*time.Millisecond {
		t.Errorf("a: came after %v, want at least 20ms", took)
	}
	wantNext(t, q, "b")
	q.AddAfter("late", time.Millisecond) // shortens
	wantNext(t, q, "late")
	q.AddAfter("now", 0)
	wantNext(t, q, "now")
}

func TestQueueHandingOutEndsDelay(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.AddAfter("x", time.Hour)
	q.Add("x")
	wantNext(t, q, "x")
	q.Done("x")
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.delays) != 0 || len(q.delayed) != 0 {
		t.Errorf("got %d delays, want none", len(q.delays))
	}
}

func TestQueueCloseEndsWorkers(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for _, ok := q.Next(); ok; _, ok = q.Next() {
			}
		})
	}
	q.Close()
	wg.Wait()
	q.Add("x")
	q.AddAfter("y", time.Nanosecond)
	if _, ok := q.Next(); ok {
		t.Error("next after close: got a key, want none")
	}
}

func TestQueueUnderLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, queueUnderLoad)
}

func queueUnderLoad(t *testing.T) {
	q := startQueue(t)
	const keys, rounds = 20, 200
	var active [keys]atomic.Int32
	var handled atomic.Int32
	var seen sync.Map
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for {
				key, ok := q.Next()
				if !ok {
					return
				}
				var i int
				if _, err := fmt.Sscanf(key, "k%d", &i); err != nil {
					t.Error(err)
				}
				if active[i].Add(1) != 1 {
					t.Errorf("%s is worked on twice at a time", key)
				}
				seen.Store(key, true)
				handled.Add(1)
				active[i].Add(-1)
				q.Done(key)
			}
		})
	}
	for i := range keys * rounds {
		key := fmt.Sprintf("k%d", i%keys)
		switch i % 3 {
		case 0:
			q.Add(key)
		case 1:
			q.AddRoutine(key)
		default:
			q.AddAfter(key, time.Duration(i%5)*time.Millisecond)
		}
	}
	<-time.After(time.Second)
	synctest.Wait()
	if left := len(q.queued) + len(q.active) + len(q.delays) + len(q.again); left > 0 {
		t.Errorf("got %d keys that were not handed out", left)
	}
	count := 0
	seen.Range(func(any, any) bool { count++; return true })
	if count != keys {
		t.Errorf("got %d keys, want %d", count, keys)
	}
	q.Close()
	wg.Wait()
}
