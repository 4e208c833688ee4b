package bubble_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/rehearse/bubble"
	"github.com/oprc/oprc-pm/internal/wait"
)

func TestRunGivesTimeThatJumps(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	began := time.Now()
	var first, last time.Time
	rounds := 0
	bubble.Run(start, func(ctx context.Context) {
		first = time.Now()
		var wg sync.WaitGroup
		wg.Go(func() {
			for wait.For(ctx, time.Minute) && time.Since(first) < 10*time.Hour {
				rounds++
			}
		})
		wg.Wait()
		last = time.Now()
	})
	if !first.Equal(start) || !last.Equal(start.Add(10*time.Hour)) || rounds != 599 {
		t.Errorf("got %s to %s and %d rounds, want ten hours from %s with 599", first, last, rounds, start)
	}
	if took := time.Since(began); took > time.Minute {
		t.Errorf("ten hours took %s", took)
	}
}

func TestRunEndsWhatWaitsForItsContext(t *testing.T) {
	t.Parallel()
	ended := false
	var wg sync.WaitGroup
	bubble.Run(time.Now(), func(ctx context.Context) {
		wg.Go(func() { <-ctx.Done(); ended = true })
	})
	if !ended {
		t.Error("a goroutine that waits for the context was still there")
	}
}
