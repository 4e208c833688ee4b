package datadir

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// heldKey and wholeKey are where the stable store keeps a heldMark.
const (
	heldKey  = "OprcLogHeld"
	wholeKey = "OprcLogWhole"
)

// heldBytes is how much is appended before the mark is raised. Each raise costs an extra sync.
const heldBytes = 8 << 20

// heldMark is an index that the log is known to have reached, stored next to term and vote. A log
// that ends before it has lost synced entries, which the log itself cannot reveal. The mark is
// raised with the first entries after a start, after every heldBytes, and when the node closes. It
// is lowered before entries at the end are deleted. It also records which segment has its full
// length, to distinguish a truncated segment from one that never had that length.
type heldMark struct {
	stable *sealedStable
	index  atomic.Uint64
	// whole is the segments' current value; kept is the value in the store.
	whole *atomic.Uint64
	kept  atomic.Uint64
	// since counts the bytes appended since the mark was raised; -1 before the first raise.
	since atomic.Int64
}

// readMark reads a mark, 0 without one.
func readMark(stable raft.StableStore, key string) (uint64, error) {
	value, err := stable.GetUint64([]byte(key))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, nil
	}
	return value, err
}

func newHeldMark(stable *sealedStable, whole *atomic.Uint64) (*heldMark, error) {
	h := &heldMark{stable: stable, whole: whole}
	h.since.Store(-1)
	held, herr := readMark(stable, heldKey)
	kept, kerr := readMark(stable, wholeKey)
	h.index.Store(held)
	h.kept.Store(kept)
	return h, errors.Join(herr, kerr)
}

func (h *heldMark) set(index uint64) error {
	if err := h.stable.SetUint64([]byte(heldKey), index); err != nil {
		return fmt.Errorf("record where the log ends: %w", err)
	}
	h.index.Store(index)
	return nil
}

// appended is called after entries were synced.
func (h *heldMark) appended(entries []*raft.Log) error {
	if h == nil || len(entries) == 0 {
		return nil
	}
	since := h.since.Load()
	if since >= 0 {
		for _, entry := range entries {
			since += int64(len(entry.Data))
		}
		h.since.Store(since)
		if since < heldBytes {
			return nil
		}
	}
	h.since.Store(0)
	return h.raise(entries[len(entries)-1].Index)
}

func (h *heldMark) raise(last uint64) error {
	if whole := h.whole.Load(); whole > 0 && whole != h.kept.Load() {
		if err := h.stable.SetUint64([]byte(wholeKey), whole); err != nil {
			return fmt.Errorf("record the newest segment of the log: %w", err)
		}
		h.kept.Store(whole)
	}
	if last <= h.index.Load() {
		return nil
	}
	return h.set(last)
}

// deleting is called before the entries from first to the end of the log are deleted.
func (h *heldMark) deleting(first uint64) error {
	if h == nil || h.index.Load() < first {
		return nil
	}
	return h.set(max(first, 1) - 1)
}

// keepHeld raises the mark to the end of the log when the node closes, unless a write has failed.
func (s *Stores) keepHeld() error {
	if !s.running || s.sealed == nil || s.sealed.held == nil || s.disk.broken.Load() {
		return nil
	}
	last, err := s.sealed.LastIndex()
	if err != nil {
		return err
	}
	return s.sealed.held.raise(last)
}

// logMarks are what the stable store knows of the log.
type logMarks struct {
	// held is an index that the log is known to have reached.
	held uint64
	// whole is the id of a segment that had its full length, plus one.
	whole uint64
}

// readMarks reads the marks from the stable store.
func (d *Dir) readMarks() (m logMarks, err error) {
	if !d.exists(stableFile) {
		return m, nil
	}
	store, err := d.openBoltReadOnly(stableFile)
	if err != nil {
		return m, nil //nolint:nilerr // which is told of the stable store
	}
	stable := &sealedStable{inner: store, file: d.File(stableFile), disk: &diskWatch{}}
	held, herr := readMark(stable, heldKey)
	whole, werr := readMark(stable, wholeKey)
	return logMarks{held, whole}, errors.Join(herr, werr, store.Close())
}

// checkHeld refuses a log that ends before an index that it is known to have reached, unless a
// snapshot covers that index.
func (d *Dir) checkHeld(last uint64, marks logMarks) error {
	if marks.held <= last {
		return nil
	}
	names, err := pathsBelow(d.File(SnapsDir))
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	for _, name := range names {
		var meta storedSnapshot
		if found, err := ReadJSON(d.File(SnapsDir, name, "meta.json"), &meta); err == nil && found {
			last = max(last, meta.Index)
		}
	}
	if marks.held > last {
		return fmt.Errorf("the log and snapshots end at index %d, but the log had entries to index %d: its end was lost", last, marks.held)
	}
	return nil
}
