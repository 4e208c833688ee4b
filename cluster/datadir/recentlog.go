package datadir

import (
	"sync"

	"github.com/hashicorp/raft"
)

// recentBytes bounds the data of the entries that recentLog keeps.
const recentBytes = 8 << 20

// recentLog keeps the newest entries of a log in memory. Right after an entry is written, it is
// sent to each follower and to the applier, and should not have to be read back from disk. The
// library's own cache counts entries regardless of size. It also hides that a log is monotonic, so
// installing a snapshot would leave a gap in the log.
type recentLog struct {
	raft.LogStore
	limit int

	mu sync.RWMutex
	// entries have consecutive indexes.
	entries []*raft.Log
	bytes   int
}

var _ raft.MonotonicLogStore = (*recentLog)(nil)

func newRecentLog(inner raft.LogStore, limit int) *recentLog {
	return &recentLog{LogStore: inner, limit: limit}
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *recentLog) IsMonotonic() bool {
	m, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// GetLog implements raft.LogStore.
func (l *recentLog) GetLog(index uint64, entry *raft.Log) error {
	if recent := l.find(index); recent != nil {
		*entry = *recent
		return nil
	}
	return l.LogStore.GetLog(index, entry)
}

func (l *recentLog) find(index uint64) *raft.Log {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.entries) == 0 || index < l.entries[0].Index || index > l.last() {
		return nil
	}
	return l.entries[index-l.entries[0].Index]
}

// last is the index of the newest entry that is kept; there must be one.
func (l *recentLog) last() uint64 { return l.entries[len(l.entries)-1].Index }

// StoreLog implements raft.LogStore.
func (l *recentLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. The library does not modify entries any more.
func (l *recentLog) StoreLogs(entries []*raft.Log) error {
	if err := l.LogStore.StoreLogs(entries); err != nil {
		// It is unknown how many of the entries were stored.
		l.forget(0, ^uint64(0))
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range entries {
		l.keep(entry)
	}
	l.evict()
	return nil
}

// keep adds an entry, after those before it.
func (l *recentLog) keep(entry *raft.Log) {
	if len(l.entries) > 0 && entry.Index != l.last()+1 {
		l.drop(entry.Index, ^uint64(0))
		if len(l.entries) > 0 && entry.Index != l.last()+1 {
			l.drop(0, ^uint64(0))
		}
	}
	l.entries = append(l.entries, entry)
	l.bytes += len(entry.Data)
}

// evict drops the oldest entries beyond the limit, but always keeps the newest.
func (l *recentLog) evict() {
	n := 0
	for n < len(l.entries)-1 && l.bytes > l.limit {
		l.bytes -= len(l.entries[n].Data)
		l.entries[n] = nil
		n++
	}
	l.entries = l.entries[n:]
}

// DeleteRange implements raft.LogStore.
func (l *recentLog) DeleteRange(first, last uint64) error {
	l.forget(first, last)
	return l.LogStore.DeleteRange(first, last)
}

func (l *recentLog) forget(first, last uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(first, last)
}

// drop removes the entries from first to last. If that leaves a gap, it also removes the entries
// before them.
func (l *recentLog) drop(first, last uint64) {
	if len(l.entries) == 0 || last < l.entries[0].Index || first > l.last() {
		return
	}
	oldest := l.entries[0].Index
	keep := l.entries[:0:0]
	if last < l.last() {
		keep = append(keep, l.entries[last+1-oldest:]...)
	} else if first > oldest {
		keep = append(keep, l.entries[:first-oldest]...)
	}
	l.entries, l.bytes = keep, 0
	for _, entry := range keep {
		l.bytes += len(entry.Data)
	}
}
