package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// trailingLog is the log store that the library uses. It keeps the entries that a catching-up
// server needs, even if the library would delete them after a snapshot. It also tracks the age and
// size of the log.
//
// The library's own setting for trailing entries (raft.ReloadConfig) is a count, which would have
// to be guessed ahead of the writes. An index needs no guess.
type trailingLog struct {
	inner raft.LogStore
	// needed is the first entry that must be kept; 0 if there is none.
	needed atomic.Uint64
	// keep, if set, returns an error if the entries from an index on must not be deleted.
	keep func(from uint64) error

	mu sync.Mutex // guards the fields below
	// marks are in order; the first is not after the log's first entry.
	marks []logMark
	next  logMark // where the log ends
}

var _ raft.MonotonicLogStore = (*trailingLog)(nil)

// logMark records how many bytes were written before an entry, and when it was appended.
type logMark struct {
	index uint64
	bytes int64
	at    time.Time
}

const (
	// markBytes and markPause are the distance between marks, whichever comes first.
	markBytes = 32 << 10
	markPause = time.Second
)

// newTrailingLog wraps an existing log. Only entries written from now on count toward its size.
func newTrailingLog(inner raft.LogStore) (*trailingLog, error) {
	l := &trailingLog{inner: inner}
	first, err := inner.FirstIndex()
	if err != nil {
		return nil, fmt.Errorf("read the log's bounds: %w", err)
	}
	last, err := inner.LastIndex()
	if err != nil {
		return nil, fmt.Errorf("read the log's bounds: %w", err)
	}
	l.next = logMark{index: last + 1, at: time.Now()}
	if last == 0 {
		return l, nil
	}
	var oldest raft.Log
	if err := inner.GetLog(first, &oldest); err != nil {
		return nil, fmt.Errorf("read log entry %d: %w", first, err)
	}
	if oldest.AppendedAt.IsZero() { // the bootstrap entry has no timestamp
		oldest.AppendedAt = l.next.at
	}
	l.marks = []logMark{{index: first, at: oldest.AppendedAt}}
	return l, nil
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *trailingLog) IsMonotonic() bool {
	m, ok := l.inner.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// FirstIndex implements raft.LogStore.
func (l *trailingLog) FirstIndex() (uint64, error) { return l.inner.FirstIndex() }

// LastIndex implements raft.LogStore.
func (l *trailingLog) LastIndex() (uint64, error) { return l.inner.LastIndex() }

// GetLog implements raft.LogStore.
func (l *trailingLog) GetLog(index uint64, entry *raft.Log) error {
	return l.inner.GetLog(index, entry)
}

// StoreLog implements raft.LogStore.
func (l *trailingLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *trailingLog) StoreLogs(entries []*raft.Log) error {
	if err := l.inner.StoreLogs(entries); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range entries {
		at := entry.AppendedAt
		if at.IsZero() {
			at = time.Now()
		}
		last := len(l.marks) - 1
		if last < 0 || l.next.bytes-l.marks[last].bytes >= markBytes || at.Sub(l.marks[last].at) >= markPause {
			l.marks = append(l.marks, logMark{entry.Index, l.next.bytes, at})
		}
		l.next = logMark{entry.Index + 1, l.next.bytes + int64(len(entry.Data)) + datadir.EntryOverhead, at}
	}
	return nil
}

// DeleteRange implements raft.LogStore. A range that does not reach the end of the log is a
// compaction, which spares the needed entries. Other ranges are up to the library.
func (l *trailingLog) DeleteRange(first, last uint64) error {
	end, err := l.inner.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log's end: %w", err)
	}
	compaction := last < end
	if compaction {
		// Keep one more entry than the library would: the last entry of the snapshot. Sending the
		// first entry after it requires the term of the previous entry.
		last--
		if needed := l.needed.Load(); needed != 0 {
			last = min(last, needed-1)
		}
		if last < first {
			return nil
		}
	} else if l.keep != nil {
		// If the whole log is deleted, a snapshot replaces it.
		if begin, err := l.inner.FirstIndex(); err != nil || first > begin {
			if err := errors.Join(err, l.keep(first)); err != nil {
				return err
			}
		}
	}
	if err := l.inner.DeleteRange(first, last); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if compaction {
		l.dropBefore(last + 1)
	} else {
		l.dropFrom(first)
	}
	return nil
}

// dropBefore forgets the marks that lie wholly before index. mu must be held.
func (l *trailingLog) dropBefore(index uint64) {
	after := slices.IndexFunc(l.marks, func(m logMark) bool { return m.index > index })
	if after < 0 {
		after = len(l.marks)
	}
	if after > 1 {
		l.marks = slices.Delete(l.marks, 0, after-1)
	}
}

// dropFrom forgets everything from index on. mu must be held.
func (l *trailingLog) dropFrom(index uint64) {
	l.next = logMark{index, l.before(index), time.Now()}
	l.marks = slices.DeleteFunc(l.marks, func(m logMark) bool { return m.index >= index })
}

// before returns about how many bytes were written before the entry index. mu must be held.
func (l *trailingLog) before(index uint64) int64 {
	if index >= l.next.index {
		return l.next.bytes
	}
	at, found := slices.BinarySearchFunc(l.marks, index, func(m logMark, index uint64) int {
		switch {
		case m.index < index:
			return -1
		case m.index > index:
			return 1
		}
		return 0
	})
	switch {
	case found:
		return l.marks[at].bytes
	case at == 0:
		if len(l.marks) == 0 {
			return l.next.bytes
		}
		return l.marks[0].bytes
	}
	from, to := l.marks[at-1], l.next
	if at < len(l.marks) {
		to = l.marks[at]
	}
	share := float64(index-from.index) / float64(to.index-from.index)
	return from.bytes + int64(share*float64(to.bytes-from.bytes))
}

// since returns the size of the entries from the given index to the end.
func (l *trailingLog) since(from uint64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(0, l.next.bytes-l.before(from))
}

// end is the index of the newest entry.
func (l *trailingLog) end() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next.index - 1
}

// oldestAge is how long ago the oldest entry was appended, by the clock of the leader at that time;
// 0 without entries.
func (l *trailingLog) oldestAge(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.marks) == 0 {
		return 0
	}
	return max(0, now.Sub(l.marks[0].at))
}
