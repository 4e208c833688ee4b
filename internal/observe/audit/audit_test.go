package audit

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/config"
)

func open(t *testing.T, dir string, change func(*Config)) *Log {
	t.Helper()
	cfg := Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	cfg.Dir = dir
	if change != nil {
		change(&cfg)
	}
	l, err := Open(cfg, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func closed(t *testing.T, l *Log) {
	t.Helper()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func check(t *testing.T, dir string, known ...Head) Report {
	t.Helper()
	report, err := Check(dir, known)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func waitFor(t *testing.T, what string, cond func() bool) {
	t.Helper()
	deadline := time.After(time.Minute)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// record writes n changes in three runs of a node, with small files.
func record(t *testing.T, n int) (dir string, head Head) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "a", "b")
	for run := range 3 {
		l := open(t, dir, func(c *Config) { c.FileBytes = 4 << 10 })
		for i := range n / 3 {
			if !l.Append(Record{Event: Change, Route: "putPackage", Name: fmt.Sprintf("p%d-%d", run, i), Status: 200}) {
				t.Fatal("a record was lost")
			}
			if i%10 == 0 { // each of them a batch, so that files are full
				waitFor(t, "the record to be written", func() bool { return len(l.queue) == 0 })
			}
		}
		closed(t, l)
		head = l.Head()
	}
	return dir, head
}

// TestRecord: what several runs of a node wrote in several files is one record, in order.
func TestRecord(t *testing.T) {
	t.Parallel()
	dir, head := record(t, 90)
	report := check(t, dir, head)
	if report.Finding != nil || report.Lines != 90+2*3 || report.Files < 3 || report.Node != "n1" || report.Last != head || report.First.Sequence != 1 {
		t.Errorf("got %+v, want 96 lines that end with %+v", report, head)
	}
	if _, err := Check(t.TempDir(), nil); err == nil {
		t.Error("an empty folder was checked")
	}
	if _, err := Open(Config{Audit: config.Audit{Dir: "/dev/null/x"}}, slog.New(slog.DiscardHandler), metrics.NewSet()); err == nil {
		t.Error("a folder that cannot be made was opened")
	}
}

// lines are all lines of a record, with the files that they are in.
func lines(t *testing.T, dir string) (names []string, text map[string][][]byte) {
	t.Helper()
	names, err := files(dir)
	if err != nil {
		t.Fatal(err)
	}
	text = map[string][][]byte{}
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		all := bytes.SplitAfter(content, []byte("\n"))
		text[name] = all[:len(all)-1] // the last is what follows the last end
	}
	return names, text
}

// TestCheckFindsTheFirst names for each way to forge a record the first line that is wrong.
func TestCheckFindsTheFirst(t *testing.T) {
	t.Parallel()
	dir, head := record(t, 90)
	names, text := lines(t, dir)
	middle := names[1]
	rewritten := func(line []byte) []byte {
		r, _, _ := parseLine(bytes.TrimSuffix(line, []byte("\n")))
		r.Status++
		forged, _, err := appendLine(nil, r, Head{Sequence: r.Sequence - 1, Hash: r.Previous})
		if err != nil {
			t.Fatal(err)
		}
		return forged
	}
	for _, test := range []struct {
		name  string
		forge func(in [][]byte) [][]byte
		file  string
		line  int
		what  Damage
	}{
		{"a letter", func(in [][]byte) [][]byte { in[4] = bytes.Replace(in[4], []byte(`"p`), []byte(`"q`), 1); return in }, middle, 5, Altered},
		{"two lines", func(in [][]byte) [][]byte {
			in[4], in[5] = bytes.ToUpper(in[4]), bytes.ToUpper(in[5])
			return in
		}, middle, 5, Altered},
		{"with a hash of its own", func(in [][]byte) [][]byte { in[4] = rewritten(in[4]); return in }, middle, 5, Altered},
		{"no line of a record", func(in [][]byte) [][]byte { return slices.Insert(in, 4, []byte("{}\n")) }, middle, 5, Altered},
		{"a line is gone", func(in [][]byte) [][]byte { return slices.Delete(in, 4, 5) }, middle, 5, Missing},
		{"the first of a file is gone", func(in [][]byte) [][]byte { return in[1:] }, middle, 1, Missing},
		{"the last of a file is gone", func(in [][]byte) [][]byte { return in[:len(in)-1] }, names[2], 1, Missing},
		{"a file is empty", func([][]byte) [][]byte { return nil }, names[2], 1, Missing},
		{"two in turn", func(in [][]byte) [][]byte { in[4], in[5] = in[5], in[4]; return in }, middle, 5, Moved},
		{"one further down", func(in [][]byte) [][]byte { return append(slices.Delete(slices.Clone(in), 4, 5), in[4]) }, middle, 5, Moved},
		{"one twice", func(in [][]byte) [][]byte { return slices.Insert(in, 5, in[4]) }, middle, 6, Moved},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			forged := t.TempDir()
			for _, name := range names {
				content := slices.Clone(text[name])
				if name == middle {
					content = test.forge(content)
				}
				if err := os.WriteFile(filepath.Join(forged, name), bytes.Join(content, nil), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			found := check(t, forged).Finding
			if found == nil || found.Kind != test.what || found.Line != test.line || filepath.Base(found.File) != test.file {
				t.Errorf("got %+v, want line %d of %s %s", found, test.line, test.file, test.what)
			}
		})
	}
	t.Run("what only a copy of the hashes shows", func(t *testing.T) {
		t.Parallel()
		if found := check(t, dir, Head{Sequence: head.Sequence + 1, Hash: "x"}).Finding; found == nil || found.Kind != Missing {
			t.Errorf("the end is gone: got %+v", found)
		}
		if found := check(t, dir, Head{Sequence: 7, Hash: "x"}, head).Finding; found == nil || found.Kind != Altered || found.Line != 7 {
			t.Errorf("written anew: got %+v", found)
		}
	})
}

// TestKilledInALine: a line that was cut short is taken back, and the record goes on whole.
func TestKilledInALine(t *testing.T) {
	t.Parallel()
	dir, _ := record(t, 9)
	names, _ := lines(t, dir)
	path := filepath.Join(dir, names[len(names)-1])
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, append(content, content[:40]...), 0o600); err != nil {
		t.Fatal(err)
	}
	if report := check(t, dir); report.Finding != nil || report.Lines != 15 {
		t.Errorf("before the next start: %+v", report)
	}
	closed(t, open(t, dir, nil))
	if report := check(t, dir); report.Finding != nil || report.Lines != 17 {
		t.Errorf("after it: %+v", report)
	}
}

// TestKilledInTheFirstLineOfAFile: the same where that line was to begin a file.
func TestKilledInTheFirstLineOfAFile(t *testing.T) {
	t.Parallel()
	dir, head := record(t, 90)
	names, text := lines(t, dir)
	begun := text[names[0]][0]
	if err := os.WriteFile(filepath.Join(dir, fileName(head.Sequence+1)), begun[:40], 0o600); err != nil {
		t.Fatal(err)
	}
	if report := check(t, dir); report.Finding != nil || report.Lines != 96 {
		t.Errorf("before the next start: %+v", report)
	}
	for range 2 {
		// As long as the file before has room, and then when it has not.
		closed(t, open(t, dir, func(c *Config) { c.FileBytes = 1 }))
	}
	if report := check(t, dir); report.Finding != nil || report.Lines != 100 {
		t.Errorf("after it: %+v", report)
	}
}

// disk is one that fills up.
type disk struct{ full atomic.Bool }

func (d *disk) fault(string) error {
	if d.full.Load() {
		return syscall.ENOSPC
	}
	return nil
}

// TestFullDiskContinues: if the audit disk is full, the node keeps running, drops the excess
// entries, and reports how many.
func TestFullDiskContinues(t *testing.T) {
	t.Parallel()
	var d disk
	dir := t.TempDir()
	d.full.Store(true) // already when it starts
	l := open(t, dir, func(c *Config) { c.InjectFault = d.fault })
	waitFor(t, "the node to notice", l.failing.Load)
	lost := 0
	for range 3 * queueRecords {
		if l.RefusesChanges() {
			t.Fatal("changes are refused")
		}
		if !l.Append(Record{Event: Change}) {
			lost++
		}
	}
	if lost == 0 {
		t.Fatal("nothing was lost")
	}
	d.full.Store(false)
	waitFor(t, "the record to go on", func() bool { return len(l.queue) == 0 && !l.failing.Load() })
	closed(t, l)
	if report := check(t, dir); report.Finding != nil || report.Lost != uint64(lost) || report.Lines < 3*queueRecords-lost {
		t.Errorf("got %+v, want that it tells of %d that were lost", report, lost)
	}
}

// TestFullDiskRefuses: if every change must be audited, entries from before the disk filled up are
// still written, and new ones are refused until there is space.
func TestFullDiskRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var full atomic.Bool
	// A full disk accepts only as much as was freed for it.
	room := func(path string) error {
		_, err := os.Stat(filepath.Join(dir, reserveName))
		if full.Load() && (err == nil || strings.HasSuffix(path, reserveName)) {
			return syscall.ENOSPC
		}
		return nil
	}
	l := open(t, dir, func(c *Config) { c.InjectFault, c.OnFull = room, config.AuditRefuse })
	if l.RefusesChanges() || !l.RequiresIntent() {
		t.Fatal("changes are refused on a disk with room")
	}
	full.Store(true)
	if !l.Append(Record{Event: Intent, Name: "the last"}) {
		t.Fatal("it was not taken")
	}
	waitFor(t, "changes to be refused", l.RefusesChanges)
	waitFor(t, "what was noted to be written", func() bool {
		_, text := lines(t, dir)
		for _, lines := range text {
			if bytes.Contains(bytes.Join(lines, nil), []byte("the last")) {
				return true
			}
		}
		return false
	})
	full.Store(false)
	waitFor(t, "changes to be taken again", func() bool { return !l.RefusesChanges() })
	closed(t, l)
	if report := check(t, dir); report.Finding != nil || report.Lost != 0 {
		t.Errorf("got %+v", report)
	}
}

// TestOneNodePerFolder: a second one would tear the record apart.
func TestOneNodePerFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := open(t, dir, nil)
	if _, err := lock(dir); !errors.Is(err, ErrInUse) {
		t.Errorf("got %v, want that it is in use", err)
	}
	closed(t, l)
	closed(t, open(t, dir, nil))
}

// TestKeepFiles: the oldest files go, and the rest is a whole record.
func TestKeepFiles(t *testing.T) {
	t.Parallel()
	dir, _ := record(t, 90)
	l := open(t, dir, func(c *Config) { c.FileBytes, c.KeepFiles = 1, 2 })
	closed(t, l)
	if report := check(t, dir); report.Finding != nil || report.Files != 2 || report.First.Sequence == 1 {
		t.Errorf("got %+v, want two files", report)
	}
}

// TestCVE202015106AndCVE202015112MalformedRecords: whatever became of the files, a check ends
// with an answer, and the node goes on.
func TestCVE202015106AndCVE202015112MalformedRecords(t *testing.T) {
	t.Parallel()
	written := t.TempDir()
	l := open(t, written, nil)
	l.Append(Record{Event: Change, Route: "putPackage", Name: "shop"})
	closed(t, l)
	names, err := files(written)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(filepath.Join(written, names[0]))
	if err != nil {
		t.Fatal(err)
	}
	end := bytes.LastIndexByte(whole[:len(whole)-1], '\n') + 1
	contents := [][]byte{nil, {0}, {'\n'}, []byte("{}\n"), bytes.Repeat([]byte("x"), 3*maxLineBytes), make([]byte, 4096)}
	for _, number := range []string{"-1", "18446744073709551615", "18446744073709551616", "1e999", `"1"`, "null"} {
		contents = append(contents, bytes.Replace(whole, []byte(`"sequence":3`), []byte(`"sequence":`+number), 1))
	}
	for at := end; at < len(whole); at += 7 {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 0x21
		contents = append(contents, whole[:at], flipped)
	}
	for i, content := range contents {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, names[0]), content, 0o600); err != nil {
			t.Fatal(err)
		}
		check(t, dir)
		again := open(t, dir, nil)
		again.Append(Record{Event: Change})
		closed(t, again)
		if report := check(t, dir); report.Finding == nil && report.Lines < 3 {
			t.Errorf("content %d: %+v, want what was noted, or a finding", i, report)
		}
	}
}

// TestFileVanishes: later records can be read, and the folder is still this node's.
func TestFileVanishes(t *testing.T) {
	t.Parallel()
	for name, strike := range map[string]func(file string) error{
		"deleted":    os.Remove,
		"moved":      func(file string) error { return os.Rename(file, file+".1") },
		"emptied":    func(file string) error { return os.Truncate(file, 0) },
		"its folder": func(file string) error { return os.Rename(filepath.Dir(file), filepath.Dir(file)+".old") },
	} {
		dir := filepath.Join(t.TempDir(), "audit")
		l := open(t, dir, nil)
		waitFor(t, "the first record", func() bool { return l.written.Get() == 1 })
		if err := strike(filepath.Join(dir, fileName(1))); err != nil {
			t.Fatal(err)
		}
		l.Append(Record{Event: Change, Name: "later"})
		waitFor(t, "the next record", func() bool { return l.written.Get() == 2 })
		if text, err := os.ReadFile(filepath.Join(dir, fileName(2))); !bytes.Contains(text, []byte(`"later"`)) {
			t.Errorf("%s: got %q, %v, want the later record", name, text, err)
		}
		if _, err := lock(dir); !errors.Is(err, ErrInUse) {
			t.Errorf("%s: got %v, want that the folder is in use", name, err)
		}
	}
}
