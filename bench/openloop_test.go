package bench

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

// openLoad begins 100 operations in its measured time. That is long enough for a busy machine to let
// the test have a turn in it.
var openLoad = Load{Clients: 1, Warmup: 100 * time.Millisecond, Duration: time.Second, Rate: 100}

func runOpenTurn(t *testing.T, l Load, do func(context.Context, time.Time) error) *turnResult {
	t.Helper()
	s, closed := subjectOf("a", do)
	result, err := runTurn(t.Context(), s, l, func() {}, func() {})
	if err != nil {
		t.Fatal(err)
	}
	if got := int(closed.Load()); got != l.Clients {
		t.Errorf("closed sessions: got %d, want %d", got, l.Clients)
	}
	return result
}

// TestOpenLoopRate: each operation begins when it is due, not when the last one
// is done.
func TestOpenLoopRate(t *testing.T) {
	t.Parallel()
	load := openLoad
	load.Clients = 4
	result := runOpenTurn(t, load, idle(0))
	if got := result.operations + result.missed; got != 100 || result.operations == 0 {
		t.Errorf("got %d operations and %d missed, want 100 together", result.operations, result.missed)
	}
	if result.elapsed < 950*time.Millisecond {
		t.Errorf("all were done after %v, want them spread over %v", result.elapsed, load.Duration)
	}
}

// TestOpenLoopCountsStalls: time spent behind a stalled operation counts as latency. A closed loop
// would report only one slow operation.
func TestOpenLoopCountsStalls(t *testing.T) {
	t.Parallel()
	const stall = 600 * time.Millisecond
	begin := time.Now()
	var once sync.Once
	result := runOpenTurn(t, openLoad, func(ctx context.Context, began time.Time) error {
		var d time.Duration
		if began.Sub(begin) > 2*openLoad.Warmup {
			once.Do(func() { d = stall })
		}
		return Pause(ctx, d)
	})
	if got := result.latency.Count(); got != 100 {
		t.Errorf("got %d latencies, want 100", got)
	}
	// Of those that were due in the stall, the first half waited half of it.
	if got := result.latency.Quantile(0.75); got < stall/3 {
		t.Errorf("a quarter took longer than %v, want at least %v", got, stall/3)
	}
}

// TestOpenLoopMisses: a server that cannot keep up does not block the run forever, and operations
// that never started still count toward the latency.
func TestOpenLoopMisses(t *testing.T) {
	t.Parallel()
	const slow = 400 * time.Millisecond
	load := openLoad
	load.Warmup = 0
	result := runOpenTurn(t, load, idle(slow))
	if result.operations == 0 || result.operations > 10 || result.missed < 85 {
		t.Errorf("got %d operations and %d missed", result.operations, result.missed)
	}
	if got := result.operations + result.missed; got > 100 || got != result.latency.Count() {
		t.Errorf("got %d operations, %d latencies", got, result.latency.Count())
	}
	if got := result.latency.Quantile(0.5); got < openLoad.Duration {
		t.Errorf("got a median of %v, want at least %v", got, openLoad.Duration)
	}
}

// TestOpenLoopErrors: an error neither counts as an operation nor ends the loop.
func TestOpenLoopErrors(t *testing.T) {
	t.Parallel()
	n := 0
	result := runOpenTurn(t, openLoad, func(context.Context, time.Time) error {
		if n++; n%2 == 0 {
			return errors.New("refused")
		}
		return nil
	})
	if result.operations == 0 || result.tally.errors == 0 || result.latency.Count() != result.operations+result.missed {
		t.Errorf("got %d operations, %d missed, %d errors and %d latencies", result.operations, result.missed, result.tally.errors, result.latency.Count())
	}
}

func TestOpenLoopEndsWithContext(t *testing.T) {
	t.Parallel()
	cause := errors.New("told to stop")
	ctx, cancel := context.WithCancelCause(t.Context())
	s, closed := subjectOf("a", func(context.Context, time.Time) error { cancel(cause); return nil })
	_, err := runTurn(ctx, s, Load{Clients: 3, Duration: time.Hour, Rate: 100}, func() {}, func() {})
	if !errors.Is(err, cause) {
		t.Errorf("got error %v, want %v", err, cause)
	}
	if got := closed.Load(); got != 3 {
		t.Errorf("closed sessions: got %d, want 3", got)
	}
}

func TestPauseUntil(t *testing.T) {
	t.Parallel()
	until := time.Now().Add(3 * time.Millisecond)
	if !PauseUntil(t.Context(), until) || time.Now().Before(until) {
		t.Error("returned too early")
	}
	if !PauseUntil(t.Context(), until) {
		t.Error("the past: got false")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
	defer cancel()
	began := time.Now()
	if PauseUntil(ctx, began.Add(time.Hour)) || time.Since(began) > time.Minute {
		t.Error("outlived its context")
	}
}

func TestLoadRefusesRate(t *testing.T) {
	t.Parallel()
	for name, rate := range map[string]float64{"negative": -1, "too_high": 1e9, "nothing": 0.1} {
		load := openLoad
		load.Rate = rate
		if err := load.Validate(); err == nil || !strings.Contains(err.Error(), "rate") {
			t.Errorf("%s: got error %v", name, err)
		}
	}
	if err := openLoad.Validate(); err != nil {
		t.Errorf("got error %v", err)
	}
}

// TestReportRate: the report shows what was measured, how, and how it changed over time.
func TestReportRate(t *testing.T) {
	t.Parallel()
	s, _ := subjectOf("a", idle(0))
	load := openLoad
	load.Duration = 1050 * time.Millisecond
	run, err := Plan{Name: "open", Load: load, Turns: 1, Subjects: []*Subject{s}}.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	got := run.Subjects[0]
	if got.RatePerSecond != 100 {
		t.Errorf("rate: got %v, want 100", got.RatePerSecond)
	}
	if len(got.Series) != 1 || len(got.Series[0].Points) != 10 || got.Series[0].Points[1][0] != 0.1 {
		t.Fatalf("series: got %+v, want ten whole steps", got.Series)
	}
	answers := 0.0
	for _, point := range got.Series[0].Points {
		answers += point[1] * 0.1 // a step has a tenth of a second
	}
	if answers < 1 || answers > 106 {
		t.Errorf("series: got %+v, want no more answers than began", got.Series)
	}
}
