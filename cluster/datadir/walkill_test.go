package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// A process is killed between any two operations on the segments of its log, or in the
// middle of a write. What it leaves then is copied while it goes on, and each copy is
// checked, started, written to and started again.

// smallSegment holds four entries of killedEntry.
const (
	smallSegment = 4 << 10
	killedEntry  = 900
)

// killed is what a process would have left if it had been killed at that point.
type killed struct {
	at, dir string
	// last is the last acknowledged entry that is not due for deletion; terms are the terms of all
	// entries up to it.
	last  uint64
	terms map[uint64]uint64
}

// killing collects copies of a directory.
type killing struct {
	t   *testing.T
	dir string

	mu    sync.Mutex // guards what is acknowledged
	last  uint64
	terms map[uint64]uint64

	found []killed
	// before is the copy that was made before the write that is under way.
	before string
}

// fault is called before each operation. raft-wal runs one operation at a time, except for
// background work, which touches other files.
func (k *killing) fault(op, path string) error {
	name := filepath.Base(path)
	if strings.HasPrefix(name, spareName) || op == "remove" {
		return nil
	}
	left := k.copy(op + " " + name)
	switch op {
	case "write":
		k.before = left
	case "sync":
		k.tear(k.before, left, name)
	}
	return nil
}

func (k *killing) copy(at string) string {
	dir := filepath.Join(k.t.TempDir(), "node")
	k.mu.Lock()
	last, terms := k.last, maps.Clone(k.terms)
	k.mu.Unlock()
	err := filepath.WalkDir(k.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || strings.HasPrefix(entry.Name(), spareName) {
			return ignoreGone(err)
		}
		to := filepath.Join(dir, strings.TrimPrefix(path, k.dir))
		if entry.IsDir() {
			return os.MkdirAll(to, 0o700)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return ignoreGone(err)
		}
		return os.WriteFile(to, data, 0o600)
	})
	if err != nil {
		k.t.Errorf("copy what is there before %s: %v", at, err)
	}
	k.found = append(k.found, killed{fmt.Sprintf("%d before %s", len(k.found), at), dir, last, terms})
	return dir
}

func ignoreGone(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil // a segment that is removed in the background
	}
	return err
}

// tear adds what an interrupted write may leave: its beginning, all but its end, or (after a power
// loss) only its end.
func (k *killing) tear(before, after, name string) {
	path := filepath.Join(walDir, name)
	old, oerr := os.ReadFile(filepath.Join(before, path))
	written, werr := os.ReadFile(filepath.Join(after, path))
	if err := errors.Join(oerr, werr); err != nil {
		k.t.Error(err)
		return
	}
	old = append(old, make([]byte, max(len(written)-len(old), 0))...)
	from, to := 0, len(written)
	for from < to && old[from] == written[from] {
		from++
	}
	for to > from && old[to-1] == written[to-1] {
		to--
	}
	half := (from + to) / 2
	for how, part := range map[string][2]int{"half": {from, half}, "all but the end": {from, to - 8}, "only the end": {half, to}} {
		torn := append([]byte(nil), old...)
		copy(torn[part[0]:part[1]], written[part[0]:part[1]])
		dir := filepath.Join(k.t.TempDir(), "node")
		if err := errors.Join(os.CopyFS(dir, os.DirFS(before)), os.WriteFile(filepath.Join(dir, path), torn, 0o600)); err != nil {
			k.t.Error(err)
		}
		state := k.found[len(k.found)-1]
		k.found = append(k.found, killed{fmt.Sprintf("%d in a write to %s: %s", len(k.found), name, how), dir, state.last, state.terms})
	}
}

// store appends an entry of a term.
func (k *killing) store(log raft.LogStore, index, term uint64) {
	k.t.Helper()
	if err := log.StoreLog(&raft.Log{Index: index, Term: term, Type: raft.LogNoop, Data: make([]byte, killedEntry)}); err != nil {
		k.t.Fatal(err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last, k.terms[index] = index, term
}

// stoppedDir is the directory of a node without a log.
func stoppedDir(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "node")
	s, err := openTestStores(t, dir, LogStoreWAL)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Stable.SetUint64([]byte(currentTerm), 9), s.Close(), os.RemoveAll(filepath.Join(dir, walDir)), os.Mkdir(filepath.Join(dir, walDir), 0o700)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestKilledWhileTheLogIsWritten: a node starts whenever it was killed, with all that it
// acknowledged, and takes more; and the check of its directory says so before.
//
// Fault: A node is killed while it writes its log.
// Expected: It starts with all that it acknowledged.
func TestKilledWhileTheLogIsWritten(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]bool{"room taken ahead": true, "no room ahead": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			killedAnywhere(t, ahead)
		})
	}
}

func killedAnywhere(t *testing.T, ahead bool) {
	k := &killing{t: t, dir: stoppedDir(t), terms: map[uint64]uint64{}}
	log, err := openSegments(filepath.Join(k.dir, walDir), segmentOptions{size: smallSegment, ahead: ahead, fault: k.fault, logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	for index := uint64(1); index <= 9; index++ {
		k.store(log, index, 1)
	}
	// Another leader has other entries from the seventh on.
	k.mu.Lock()
	k.last = 6
	k.mu.Unlock()
	if err := log.DeleteRange(7, 9); err != nil {
		t.Fatal(err)
	}
	for index := uint64(7); index <= 12; index++ {
		k.store(log, index, 2)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	kinds := map[string]int{}
	for _, state := range k.found {
		kinds[strings.Fields(state.at)[2]]++
		t.Run(state.at, func(t *testing.T) { startKilled(t, state) })
	}
	if kinds["create"] < 4 || kinds["write"] < 15 || kinds["sync"] < 15 {
		t.Errorf("the process was killed at too few places: %v", kinds)
	}
}

func startKilled(t *testing.T, state killed) {
	report, err := Check(state.dir)
	if err != nil || len(report.Problems) > 0 {
		t.Errorf("check: %v, %+v", err, report.Problems)
	}
	last := state.last
	for round := range 2 {
		d, err := Open(t.Context(), state.dir, Options{LogStore: LogStoreAuto, SegmentBytes: smallSegment})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		if err := d.Verify(); err != nil {
			t.Fatalf("start %d: %v", round, err)
		}
		s, err := openStores(d, DefaultSnapshotRetain, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatalf("start %d: %v", round, err)
		}
		held, err := s.Log.LastIndex()
		if err != nil || held < last {
			t.Errorf("start %d: the log ends at %d, %v, and had entries to %d", round, held, err, last)
		}
		for index := uint64(1); index <= state.last; index++ {
			var entry raft.Log
			if err := s.Log.GetLog(index, &entry); err != nil || entry.Term != state.terms[index] {
				t.Errorf("start %d: entry %d is of term %d, %v, want %d", round, index, entry.Term, err, state.terms[index])
			}
		}
		for range 6 { // on to another segment
			held++
			if err := s.Log.StoreLog(&raft.Log{Index: held, Term: 3, Type: raft.LogNoop, Data: make([]byte, killedEntry)}); err != nil {
				t.Fatalf("start %d: append entry %d: %v", round, held, err)
			}
		}
		last = held
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		d.Close()
	}
}
