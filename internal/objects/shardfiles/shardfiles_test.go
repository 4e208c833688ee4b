package shardfiles

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
)

// The platform's data grid (commit 0c06175) has written the two shards in volume.zip, and release 0.11 has exported them
// through its calls. They have triggers, binary and large values, and deleted entries and objects. fjall has then
// compacted the second shard into a table.

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func unzip(t testing.TB) string {
	t.Helper()
	return unzipFile(t, "testdata/volume.zip")
}

func unzipFile(t testing.TB, name string) string {
	t.Helper()
	archive, err := zip.OpenReader(name)
	must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, archive))
	return dir
}

func scanAll(t *testing.T, dir string, partition uint32) (all []guarded.Stored) {
	t.Helper()
	s, err := NewVolume(dir, 1<<20).Snapshot(t.Context(), guarded.Shard{Folder: filepath.Join(dir, fmt.Sprint(partition))})
	must(t, err)
	defer s.Close()
	must(t, s.Scan("", func(o guarded.Stored) error {
		o.Partition = partition
		all = append(all, o)
		return nil
	}))
	return all
}

func TestTheFilesGiveTheExportOfTheCalls(t *testing.T) {
	t.Parallel()
	dir, got := unzip(t), new(bytes.Buffer)
	file := objects.NewWriter(got, "odd", []string{"shop.Odd"})
	for _, o := range append(scanAll(t, dir, 0), scanAll(t, dir, 1)...) {
		if o.IsContentUncertain || o.ID == "o10" && (o.Version != 3 || o.EntryCount != 5) {
			t.Errorf("%s: in doubt: %t, version %d, %d entries", o.ID, o.IsContentUncertain, o.Version, o.EntryCount)
		}
		if o.Exists {
			must(t, file.Write(o.Object))
		}
	}
	want, err := os.ReadFile(dir + "/export.jsonl")
	if must(t, errors.Join(err, file.Finish())); !bytes.Equal(got.Bytes(), want) {
		t.Errorf("got %d bytes that differ from the %d of the export", got.Len(), len(want))
	}
}

// Fault: A journal ends within its last write.
// Expected: Only the data grid knows the objects in that journal.
func TestATornJournalLeavesItsObjectsInDoubt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := unzip(t)
		journal, err := os.ReadFile(dir + "/0/0.jnl")
		must(t, errors.Join(err, os.Truncate(dir+"/0/0.jnl", int64(bytes.LastIndex(journal, []byte("FJL"))-15))))
		salvaged := 0
		for _, o := range scanAll(t, dir, 0) {
			if o.IsContentUncertain && o.IsExistenceUncertain {
				salvaged++
			}
		}
		if salvaged != 43 {
			t.Errorf("got %d salvaged ids, want all 43", salvaged)
		}
	})
}

func TestRecords(t *testing.T) {
	t.Parallel()
	zeros := strings.Repeat("\x00", 8)
	for name, c := range map[string]struct {
		key, value string
		sequence   uint64
		want       string
	}{
		"an entry":                     {"\x11\x01k", "\x01v\x00", 4, "known"},
		"an entry after the metadata":  {"\x11\x01k", "\x01v\x00", 6, "in doubt"},
		"triggers after the metadata":  {"\x01", "", 6, "known"},
		"an id with a zero byte":       {"x\x00\x11\x01k", "\x01v\x00", 4, "known"},
		"a new kind of key":            {"\x12\x01k", "\x01v\x00", 4, "unknown"},
		"a key without a kind":         {"", "", 4, "unknown"},
		"a new type of value":          {"\x11\x01k", "\x01v\x02", 4, "unknown"},
		"a value with a further field": {"\x11\x01k", "\x01v\x00\x00", 4, "unknown"},
		"a value that is too short":    {"\x11\x01k", "\x05v\x00", 4, "unknown"},
		"a new state in the metadata":  {"\x00", zeros + "\x02\x00\x00", 4, "unknown"},
	} {
		o, got := newObject("o"), "known"
		o.add([]byte(metadataKey), fjall.Record{Value: []byte(zeros + "\x00\x00\x00"), Sequence: 5})
		continues, _ := continuesID([]byte(c.key))
		if !o.add([]byte(c.key), fjall.Record{Value: []byte(c.value), Sequence: c.sequence}) && !continues {
			got = "unknown"
		} else if o.IsContentUncertain {
			got = "in doubt"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestShardsShareTheBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := unzip(t)
		v := NewVolume(dir, 20_000)
		want := func(folder string, want error) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if s, err := v.Snapshot(ctx, guarded.Shard{Folder: folder}); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", folder, err, want)
			} else if err == nil {
				s.Close()
			}
		}
		first, err := v.Snapshot(t.Context(), guarded.Shard{Folder: dir + "/0"})
		must(t, err)
		want(dir+"/0", nil)
		want(dir+"/1", context.DeadlineExceeded)
		first.Close()
		want(dir+"/1", nil)
		want(dir+"/missing", guarded.ErrUnreadable)
		want(unzip(t)+"/0", guarded.ErrUnreadable)
	})
}
