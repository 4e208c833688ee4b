package bench

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestFsync: every record is in the file before its client continues, groups have the requested
// size, and no client waits forever for one that has left.
func TestFsync(t *testing.T) {
	t.Parallel()
	for _, group := range []int{1, 3, 4, 100} {
		dir := t.TempDir()
		f, err := NewFsync(dir, 2048, group)
		if err != nil {
			t.Fatal(err)
		}
		s, err := f.Subject(FsyncName)
		if err != nil {
			t.Fatal(err)
		}
		run, err := Plan{Name: "fsync", Load: shortLoad, Turns: 2, Subjects: []*Subject{s}}.Run(t.Context())
		if err != nil {
			t.Errorf("groups of %d: %v", group, err)
		} else if run.Subjects[0].Turns[1].Operations == 0 {
			t.Errorf("groups of %d: got no operations", group)
		}
		if err := f.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
			t.Errorf("got files %v and error %v, want none", left, err)
		}
	}
}

// TestFsyncGroups: a group is written when it is full, and not before.
func TestFsyncGroups(t *testing.T) {
	t.Parallel()
	f, s := newTestFsync(t, 2)
	sessions := []Session{s.Open(0), s.Open(1), s.Open(2)}
	var group sync.WaitGroup
	for _, session := range sessions[:2] {
		group.Go(func() {
			if err := session.Do(t.Context(), time.Now()); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	if got, want := len(f.last), 2*2048; got != want {
		t.Errorf("the first group has %d bytes, want %d", got, want)
	}
	// The third waits for a second one, and then for nobody.
	done := make(chan error, 1)
	go func() { done <- sessions[2].Do(t.Context(), time.Now()) }()
	for !f.gathers() {
		if err := Pause(t.Context(), time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case err := <-done:
		t.Fatalf("half a group was written, error %v", err)
	default:
	}
	sessions[0].Close()
	sessions[1].Close()
	if err := <-done; err != nil {
		t.Errorf("the last: got error %v", err)
	}
	sessions[2].Close()
	if err := f.verify(); err != nil {
		t.Error(err)
	}
	if !bytes.Contains(f.last, []byte("fsync-0000002")) {
		t.Error("the last group is not the last client's")
	}
}

func newTestFsync(t *testing.T, group int) (*Fsync, *Subject) {
	t.Helper()
	f, err := NewFsync(t.TempDir(), 2048, group)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() }) // It may be closed already.
	s, err := f.Subject(FsyncName)
	if err != nil {
		t.Fatal(err)
	}
	return f, s
}

func (f *Fsync) gathers() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.gathering != nil
}

// TestFsyncFails: failed writes are not counted, and lost writes are detected.
func TestFsyncFails(t *testing.T) {
	t.Parallel()
	f, s := newTestFsync(t, 1)
	session := s.Open(0)
	defer session.Close()
	if err := session.Do(t.Context(), time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := f.file.WriteAt([]byte{0}, 7); err != nil {
		t.Fatal(err)
	}
	var wrong *WrongAnswerError
	if err := f.verify(); !errors.As(err, &wrong) {
		t.Errorf("verify: got error %v, want a wrong answer", err)
	}
	if err := f.file.Close(); err != nil {
		t.Fatal(err)
	}
	if err := session.Do(t.Context(), time.Now()); !errors.Is(err, os.ErrClosed) {
		t.Errorf("got error %v, want %v", err, os.ErrClosed)
	}
}

func TestFsyncEndsWithContext(t *testing.T) {
	t.Parallel()
	_, s := newTestFsync(t, 2)
	one, other := s.Open(0), s.Open(1)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := one.Do(ctx, time.Now()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got error %v, want %v", err, context.DeadlineExceeded)
	}
	one.Close()
	other.Close()
}

// TestFsyncWraps: a full file begins anew.
func TestFsyncWraps(t *testing.T) {
	t.Parallel()
	f, s := newTestFsync(t, 1)
	f.at = fsyncSegment - 100
	session := s.Open(0)
	defer session.Close()
	if err := session.Do(t.Context(), time.Now()); err != nil {
		t.Fatal(err)
	}
	if f.lastAt != 0 || f.verify() != nil {
		t.Errorf("written at %d", f.lastAt)
	}
}

func TestFsyncRefuses(t *testing.T) {
	t.Parallel()
	for name, try := range map[string][2]int{"size": {0, 1}, "group": {2048, 0}} {
		if _, err := NewFsync(t.TempDir(), try[0], try[1]); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got error %v", name, err)
		}
	}
	f, err := NewFsync(t.TempDir(), 100, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() }) // Nothing was written.
	if _, err := f.Subject(FsyncName); err == nil {
		t.Error("records that are no documents: got no error")
	}
}
