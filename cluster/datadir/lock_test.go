package datadir

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// heard is a log handler that reports each message.
type heard struct {
	slog.Handler
	messages chan string
}

func newHeard() heard { return heard{slog.DiscardHandler, make(chan string, 10)} }

func (h heard) Enabled(context.Context, slog.Level) bool { return true }

func (h heard) Handle(_ context.Context, r slog.Record) error {
	h.messages <- r.Message
	return nil
}

// A new process waits for its predecessor, logs that, and gets the directory as soon as the
// predecessor is gone.
func TestOpenWaitsForTheProcessBefore(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node")
	before, err := Open(t.Context(), dir, Options{LogStore: LogStoreWAL})
	if err != nil {
		t.Fatal(err)
	}
	log := newHeard()
	type result struct {
		dir *Dir
		err error
	}
	opened := make(chan result, 1)
	go func() {
		d, err := Open(t.Context(), dir, Options{LogStore: LogStoreAuto, Patience: time.Hour, Logger: slog.New(log)})
		opened <- result{d, err}
	}()
	if said := <-log.messages; !strings.Contains(said, "another process has the data directory") {
		t.Errorf("it says %q", said)
	}
	if !InUse(dir) {
		t.Error("the directory counts as free")
	}
	select {
	case r := <-opened:
		t.Fatalf("it did not wait: %v", r.err)
	default:
	}
	before.Close()
	var r result
	select {
	case r = <-opened:
	case <-time.After(time.Minute):
		t.Fatal("it waits for its timeout, although the directory is free")
	}
	if r.err != nil {
		t.Fatal(r.err)
	}
	if r.dir.ServerID() != before.ServerID() {
		t.Errorf("server id %s, want %s", r.dir.ServerID(), before.ServerID())
	}
	r.dir.Close()
	if InUse(dir) {
		t.Error("the directory counts as in use")
	}
}

// A second node that was started by mistake gets an error. A node that is told to stop while it
// waits stops.
func TestOpenGivesUp(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node")
	before, err := Open(t.Context(), dir, Options{LogStore: LogStoreWAL})
	if err != nil {
		t.Fatal(err)
	}
	defer before.Close()
	for patience, says := range map[time.Duration]string{0: "is in use by another process", 50 * time.Millisecond: "give this node a directory of its own"} {
		if _, err := Open(t.Context(), dir, Options{LogStore: LogStoreWAL, Patience: patience}); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), says) {
			t.Errorf("with patience of %v: %v, want that it says %q", patience, err, says)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	log := newHeard()
	ended := make(chan error, 1)
	go func() {
		_, err := Open(ctx, dir, Options{LogStore: LogStoreWAL, Patience: time.Hour, Logger: slog.New(log)})
		ended <- err
	}()
	<-log.messages
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("told to stop: %v", err)
	}
}
