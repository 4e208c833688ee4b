package cluster

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// catchingUp is a leader that sent node b a snapshot of index 100 and 1000 bytes.
func catchingUp(t *testing.T, cfg CatchUpConfig) (*catchUps, *countReader) {
	t.Helper()
	l := newTestLog(t, entriesOf(1, 100, 10, time.Now())...)
	c := newCatchUps(cfg, 20, l, slog.New(slog.DiscardHandler))
	counted, err := c.begin("b", 100, 1000, strings.NewReader(strings.Repeat("x", 1000)))
	if err != nil {
		t.Fatal(err)
	}
	return c, counted
}

func read(t *testing.T, r *countReader, size int) {
	t.Helper()
	if _, err := r.Read(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
}

// The log is no longer kept for a server when it has caught up, when an install fails, when there
// is no room, or when it makes no progress.
func TestCatchUpEnds(t *testing.T) {
	t.Parallel()
	cfg := DefaultCatchUpConfig()
	ends := map[string]func(c *catchUps, counted *countReader){
		"ok_caught_up": func(c *catchUps, _ *countReader) { c.installed("b", 100, true); c.matched("b", 191, 200) },
		"ok_failed":    func(c *catchUps, _ *countReader) { c.installed("b", 100, false) },
		"ok_disk_full": func(c *catchUps, _ *countReader) { c.clear() },
		"ok_no_progress": func(c *catchUps, _ *countReader) {
			c.look(time.Now(), 1<<30)
			c.look(time.Now().Add(cfg.Patience+time.Second), 1<<30)
		},
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, counted := catchingUp(t, cfg)
			if err := c.log.StoreLogs(entriesOf(101, 200, 10, time.Now())); err != nil {
				t.Fatal(err)
			}
			read(t, counted, 500)
			c.look(time.Now(), 1<<30)
			c.installed("b", 99, false) // of an attempt that is over
			c.matched("b", 150, 200)    // not there yet
			if c.count() != 1 || !c.some.Load() || c.log.needed.Load() != 150 {
				t.Fatalf("%d servers, from entry %d on, want 1 and 150", c.count(), c.log.needed.Load())
			}
			end(c, counted)
			if c.count() != 0 || c.some.Load() || c.log.needed.Load() != 0 || c.kept() != 0 {
				t.Errorf("%d servers, from entry %d on, want none", c.count(), c.log.needed.Load())
			}
		})
	}
}

// A snapshot that the log has left behind is not sent at all.
func TestCatchUpWithAnOldSnapshot(t *testing.T) {
	t.Parallel()
	l := newTestLog(t, entriesOf(150, 200, 10, time.Now())...)
	c := newCatchUps(DefaultCatchUpConfig(), 20, l, slog.New(slog.DiscardHandler))
	if _, err := c.begin("b", 100, 1000, strings.NewReader("")); err == nil {
		t.Error("a snapshot of index 100 is sent, and the log begins at 150")
	}
	if c.count() != 0 {
		t.Error("something is kept for it")
	}
}
