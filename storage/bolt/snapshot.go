package bolt

import (
	"fmt"
	"io"
	"sync"

	"go.etcd.io/bbolt"
)

// Snapshot is a consistent copy of the file that can be streamed while the file
// changes. It pins the pages it needs: Close it soon.
type Snapshot struct {
	tx   *bbolt.Tx
	meta FileMeta
	end  func()
}

// Snapshot flushes, and takes a snapshot.
func (db *DB) Snapshot() (s *Snapshot, err error) {
	err = db.settled(func() error {
		s, err = db.snapshot()
		return err
	})
	return s, err
}

// snapshot takes a snapshot of the file without flushing. The caller holds flushing.
func (db *DB) snapshot() (*Snapshot, error) {
	b, err := newBase(db.file)
	if err != nil {
		return nil, err
	}
	return &Snapshot{tx: b.tx, meta: b.meta, end: sync.OnceFunc(b.release)}, nil
}

// Meta of the snapshot's data.
func (s *Snapshot) Meta() FileMeta { return s.meta }

// Size is how many bytes WriteTo will write.
func (s *Snapshot) Size() int64 { return s.tx.Size() }

// WriteTo streams the file.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	n, err := s.tx.WriteTo(w)
	if err != nil {
		return n, fmt.Errorf("write snapshot: %w", err)
	}
	return n, nil
}

// Close ends the snapshot. It may be called more than once.
func (s *Snapshot) Close() { s.end() }
