package fjall

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/xxh3"
)

// fjall 3.1.1 has written the databases in testdata, and has listed them in want.txt. Each has four rounds of writes
// and deletions: one in a compressed table of the last level, two in tables of the first, and one only in the journal.
// Large values and a batch of three are among them. Only the zeros at the end of the journal were shortened.

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func contentOf(t testing.TB, path ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return content
}

func unzip(t testing.TB, name string) (dir, want string) {
	t.Helper()
	archive, err := zip.OpenReader("testdata/" + name + ".zip")
	must(t, err)
	defer archive.Close()
	dir = t.TempDir()
	must(t, os.CopyFS(dir, archive))
	return filepath.Join(dir, "db"), string(contentOf(t, dir, "want.txt"))
}

var roomy = Options{MaxIndexBytes: 1 << 30}

func open(t *testing.T, dir string, options Options) *Snapshot {
	t.Helper()
	s, err := Open(t.Context(), dir, options)
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func list(s *Snapshot, from string) (string, error) {
	var text strings.Builder
	err := s.Scan([]byte(from), func(r Record) error {
		if !r.Deleted {
			fmt.Fprintf(&text, "%s=%s\n", r.Key, r.Value)
		}
		return nil
	})
	return text.String(), err
}

func listAll(ctx context.Context, dir string) (string, error) {
	s, err := Open(ctx, dir, roomy)
	if err != nil {
		return "", err
	}
	defer s.Close()
	return list(s, "")
}

func wantList(t *testing.T, s *Snapshot, from, want string) {
	t.Helper()
	if got, err := list(s, from); got != want || err != nil {
		t.Errorf("from %q: got %d bytes %.80q, %v, want %d bytes %.80q", from, len(got), got, err, len(want), want)
	}
}

// batch encodes one write.
func batch(sequence int, key, value string) []byte {
	le := binary.LittleEndian
	it := le.AppendUint16(le.AppendUint64([]byte{tagItem, kindValue, plain}, ownKeyspace), uint16(len(key)))
	it = append(le.AppendUint32(le.AppendUint32(it, uint32(len(value))), uint32(len(value))), key+value...)
	return slices.Concat(le.AppendUint64([]byte{tagStart, 1, 0, 0, 0}, uint64(sequence)), it, le.AppendUint64([]byte{tagEnd}, xxh3.Hash(it)), []byte(formatMark))
}

func appendTo(t *testing.T, dir, journal string, pieces ...[]byte) {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(dir, journal), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	must(t, err)
	_, err = file.Write(slices.Concat(pieces...))
	must(t, errors.Join(err, file.Close()))
}

func TestReadsWhatTheLibraryReads(t *testing.T) {
	t.Parallel()
	dir, want := unzip(t, "levels")
	s := open(t, dir, roomy)
	if !slices.ContainsFunc(s.tables, func(t *table) bool { return t.isPartitioned && t.dataCompression == packedLZ4 }) {
		t.Error("no table is compressed and has two levels of indexes, so the test proves less than it says")
	}
	must(t, os.RemoveAll(dir)) // as a compaction does
	for _, from := range []string{"", "key-000001", "key-004500", "key-0089", "large-3", "z"} {
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(want)), func(line string) bool { return line < from })
		wantList(t, s, from, strings.Join(lines, ""))
	}
}

// Fault: One bit of a file flips, in each byte in turn.
// Expected: The reader fails, or gives the right records.
func TestAFlippedBitNeverGivesWrongRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, want := unzip(t, "small")
		for _, name := range []string{"version", "0.jnl", "keyspaces/1/current", "keyspaces/1/v5", "keyspaces/1/tables/1", "keyspaces/1/tables/3"} {
			content, noticed := contentOf(t, dir, name), 0
			file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
			must(t, err)
			set := func(at int, b byte) { _, err := file.WriteAt([]byte{b}, int64(at)); must(t, err) }
			for at, b := range content {
				set(at, b^1<<(at%8))
				if got, err := listAll(t.Context(), dir); err != nil {
					noticed++
				} else if got != want {
					t.Fatalf("a bit in byte %d of %s gives other records:\n%s", at, name, got)
				}
				set(at, b)
			}
			if must(t, file.Close()); noticed < len(content)/2 {
				t.Errorf("only %d of %d flips in %s were noticed", noticed, len(content), name)
			}
		}
	})
}

// Fault: The sequence number of the oldest batch, which has no checksum, falls below those of the tables.
// Expected: Its write is not taken for one that the tables have.
func TestTheFirstBatchCannotHide(t *testing.T) {
	t.Parallel()
	dir, _ := unzip(t, "small")
	must(t, os.Remove(filepath.Join(dir, "0.jnl")))
	appendTo(t, dir, "1.jnl", batch(0, "x", "1"))
	wantList(t, open(t, dir, roomy), "x", "x=1\n")
	appendTo(t, dir, "1.jnl", batch(1025, "y", "2"))
	wantList(t, open(t, dir, roomy), "x", "x=1\ny=2\n")
}

// Fault: A journal shows half a batch. First its writer is only slow, and later it goes on behind such a tear.
// Expected: The batches behind the tear are found. Those behind a hole need Salvage.
func TestHalfABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, _ := unzip(t, "small")
		slow := batch(1001, "x2", strings.Repeat("b", 3*readAhead))
		appendTo(t, dir, "1.jnl", batch(1000, "x1", "a"), slow[:2*readAhead])
		time.AfterFunc(time.Second, func() { appendTo(t, dir, "1.jnl", slow[2*readAhead:]) })
		wantList(t, open(t, dir, roomy), "x", "x1=a\n")

		appendTo(t, dir, "1.jnl", batch(1002, "x3", "lost")[:35], batch(1003, "x2", "c"))
		wantList(t, open(t, dir, roomy), "x", "x1=a\nx2=c\n")
		appendTo(t, dir, "1.jnl", make([]byte, 4096), batch(1004, "x4", "d"))
		if _, err := Open(t.Context(), dir, roomy); !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v, want damage", err)
		}
		s := open(t, dir, Options{MaxIndexBytes: 1 << 20, Salvage: true})
		if wantList(t, s, "x", "x1=a\nx2=c\nx4=d\n"); !s.IsTorn() {
			t.Error("the snapshot is not torn")
		}
	})
}

func TestSnapshotsShareTheirIndex(t *testing.T) {
	t.Parallel()
	dir, _ := unzip(t, "small")
	var writes [][]byte
	for i := range runEntries + 10 {
		writes = append(writes, batch(1000+i, fmt.Sprint("x", i%2), fmt.Sprint(i)))
	}
	appendTo(t, dir, "9.jnl", batch(999, "w", "first"), slices.Concat(writes...))
	first := open(t, dir, roomy)
	appendTo(t, dir, "10.jnl", batch(100_000, "x0", "new"))
	second := open(t, dir, Options{MaxIndexBytes: 1 << 30, EarlierSnapshot: first})
	wantList(t, first, "w", "w=first\nx0=32776\nx1=32777\n")
	wantList(t, second, "w", "w=first\nx0=new\nx1=32777\n")
	if &first.journals[1].runs[0].entries[0] != &second.journals[1].runs[0].entries[0] {
		t.Error("the second snapshot has indexed a full run again")
	}
	if _, err := Open(t.Context(), dir, Options{MaxIndexBytes: first.IndexSize() / 2}); !errors.Is(err, ErrIndexTooLarge) {
		t.Errorf("with half of the memory: got %v", err)
	}
	must(t, os.WriteFile(filepath.Join(dir, "10.jnl"), batch(100_000, "x0", "bad"), 0o600))
	if _, err := list(second, "w"); !errors.Is(err, ErrDamaged) {
		t.Errorf("after a journal was rewritten: got %v, want damage", err)
	}
}

func TestMissingFilesAreErrors(t *testing.T) {
	t.Parallel()
	for _, name := range []string{".", "0.jnl", "keyspaces/1", "keyspaces/1/v5", "keyspaces/1/tables/2"} {
		dir, _ := unzip(t, "small")
		must(t, os.RemoveAll(filepath.Join(dir, name)))
		if _, err := listAll(t.Context(), dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("without %s: got %v", name, err)
		}
	}
}

// FuzzParsers gives the same bytes to each parser, also to those behind a checksum. None may panic, or find more
// than the bytes can hold.
func FuzzParsers(f *testing.F) {
	dir, _ := unzip(f, "small")
	stored := contentOf(f, dir, "keyspaces/1/tables/3")
	sections, err := readSections(bytes.NewReader(stored), int64(len(stored)))
	must(f, err)
	for _, name := range []string{"meta", "tli"} {
		f.Add(stored[sections[name].at:][blockHeaderBytes:sections[name].size])
	}
	f.Add(contentOf(f, dir, "keyspaces/1/v5"))
	f.Add(slices.Concat(batch(1, "a", "b"), batch(2, "c", "")))
	f.Fuzz(func(t *testing.T, data []byte) {
		file := bytes.NewReader(data)
		records, _ := appendRecords(nil, data)
		blocks, _ := blocksFrom(data, nil)
		ids, _ := tableIDs(data)
		sections, _ := readSections(file, file.Size())
		block, _ := readBlock(file, extent{0, uint64(len(data))}, dataBlock, plain)
		if max(len(records), len(blocks), len(ids), len(sections), len(block)) > len(data) {
			t.Error("a parser has found more items than bytes")
		}
		journal := journalReader{file: file, salvage: true, isTorn: true}
		for more := true; more; more, _ = journal.next(t.Context()) {
			for _, it := range journal.items {
				if !bytes.HasPrefix(data[it.at:], it.whole) {
					t.Errorf("no item is at offset %d", it.at)
				}
			}
		}
	})
}
