package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

func entriesOf(from, to uint64, size int, at time.Time) []*raft.Log {
	var entries []*raft.Log
	for i := from; i <= to; i++ {
		entries = append(entries, &raft.Log{Index: i, Term: 1, Data: make([]byte, size), AppendedAt: at})
	}
	return entries
}

func newTestLog(t *testing.T, entries ...*raft.Log) *trailingLog {
	t.Helper()
	l, err := newTrailingLog(raft.NewInmemStore())
	if err == nil && len(entries) > 0 {
		err = l.StoreLogs(entries)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func wantBounds(t *testing.T, l *trailingLog, first, last uint64) {
	t.Helper()
	gotFirst, err := l.FirstIndex()
	gotLast, lerr := l.LastIndex()
	if err := errors.Join(err, lerr); err != nil {
		t.Fatal(err)
	}
	if gotFirst != first || gotLast != last || l.end() != last {
		t.Errorf("the log holds %d to %d, and says that it ends at %d, want %d to %d", gotFirst, gotLast, l.end(), first, last)
	}
}

// A compaction leaves what a server needs, and in any case the entry that the snapshot
// ends with; what the library deletes for other reasons goes.
//
// Fault: A node needs a snapshot, which travels so slowly that the log is overrun.
// Expected: The leader keeps the log for that node, up to a bound.
func TestTrailingLogKeepsWhatIsNeeded(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		needed, from, to uint64
		first, last      uint64
	}{
		"ok_nothing_needed":        {0, 1, 50, 50, 100},
		"ok_needed_before":         {10, 1, 50, 10, 100},
		"ok_needed_after":          {80, 1, 50, 50, 100},
		"ok_needed_from_the_first": {1, 1, 50, 1, 100},
		"ok_one_entry":             {0, 1, 1, 1, 100},
		"ok_end_is_cut_off":        {10, 60, 100, 1, 59},
		"ok_all_goes":              {10, 1, 100, 0, 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newTestLog(t, entriesOf(1, 100, 10, time.Now())...)
			l.needed.Store(tt.needed)
			if err := l.DeleteRange(tt.from, tt.to); err != nil {
				t.Fatal(err)
			}
			first, err := l.FirstIndex()
			if err != nil {
				t.Fatal(err)
			}
			last, err := l.LastIndex()
			if err != nil {
				t.Fatal(err)
			}
			if first != tt.first || last != tt.last {
				t.Errorf("the log holds %d to %d, want %d to %d", first, last, tt.first, tt.last)
			}
		})
	}
}

func TestTrailingLogMeasures(t *testing.T) {
	t.Parallel()
	const size = 1<<10 - datadir.EntryOverhead
	begin := time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC)
	l := newTestLog(t)
	if age := l.oldestAge(begin); age != 0 {
		t.Errorf("age of an empty log is %s, want 0", age)
	}
	for i := range uint64(100) { // ten entries a second
		from := 1 + 10*i
		if err := l.StoreLogs(entriesOf(from, from+9, size, begin.Add(time.Duration(i)*time.Second))); err != nil {
			t.Fatal(err)
		}
	}
	now := begin.Add(100 * time.Second)
	check := func(what string, got, want int64) {
		t.Helper()
		if got != want {
			t.Errorf("%s: got %d, want %d", what, got, want)
		}
	}
	check("all", l.since(1), 1000<<10)
	check("from the middle of a mark", l.since(996), 5<<10)
	check("beyond the end", l.since(2000), 0)
	check("age", int64(l.oldestAge(now)/time.Second), 100)
	if err := l.DeleteRange(1, 501); err != nil {
		t.Fatal(err)
	}
	wantBounds(t, l, 501, 1000)
	check("age after a compaction", int64(l.oldestAge(now)/time.Second), 50)
	check("size after a compaction", l.since(501), 500<<10)
	if err := l.DeleteRange(901, 1000); err != nil {
		t.Fatal(err)
	}
	wantBounds(t, l, 501, 900)
	check("size after the end was cut off", l.since(501), 400<<10)
	if err := l.StoreLogs(entriesOf(901, 910, size, now)); err != nil {
		t.Fatal(err)
	}
	check("size after it went on", l.since(501), 410<<10)
}

// A log of an earlier run begins with the age of its first entry.
func TestTrailingLogKnowsItsAgeAtTheStart(t *testing.T) {
	t.Parallel()
	store := raft.NewInmemStore()
	now := time.Now()
	if err := store.StoreLogs(entriesOf(7, 9, 10, now.Add(-time.Hour))); err != nil {
		t.Fatal(err)
	}
	l, err := newTrailingLog(store)
	if err != nil {
		t.Fatal(err)
	}
	if age := l.oldestAge(now).Round(time.Minute); age != time.Hour {
		t.Errorf("age is %s, want %s", age, time.Hour)
	}
	wantBounds(t, l, 7, 9)
}
