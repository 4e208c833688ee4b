package bolt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/storage"
)

// ErrReplaced means that the file was replaced while it was being compacted.
var ErrReplaced = errors.New("the state file was replaced meanwhile")

// compactStep is how many bytes one transaction of a compaction copies.
const compactStep = 4 << 20

// notes collect what was flushed since a compaction began its copy.
type notes struct {
	writes *layer
	meta   FileMeta
	any    bool
	void   bool // the file was replaced
}

func (n *notes) add(flushed *layer, m FileMeta) {
	flushed.pairs.Scan(func(key string, value []byte) bool {
		n.writes.pairs.Set(key, value)
		return true
	})
	n.meta, n.any = m, true
}

// Compact rewrites the file without the space left by deleted data. Reads continue, and writes
// pause only briefly at the end, when the changes made during the copy are applied to it.
func (db *DB) Compact() (before, after int64, err error) {
	before = db.Size()
	path := db.cfg.Path + ".compact"
	defer func() {
		if rerr := os.Remove(path); rerr != nil && !errors.Is(rerr, os.ErrNotExist) {
			err = errors.Join(err, rerr)
		}
	}()
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return before, before, fmt.Errorf("compact state file: %w", err)
	}
	copied, err := db.startNotes()
	if err != nil {
		return before, before, err
	}
	defer db.stopNotes()
	cfg := db.cfg
	cfg.Path, cfg.InitialMmapSize = path, 0
	fresh, err := openBolt(cfg)
	if err != nil {
		copied.Close()
		return before, before, err
	}
	err = copied.copyTo(fresh.DB, db.cfg.Fault)
	copied.Close()
	if err == nil {
		err = Refused("sync", path, fresh.Sync()) // sync now, while writes continue, and not only at the end
	}
	if err != nil {
		return before, before, errors.Join(fmt.Errorf("compact state file: %w", err), fresh.Close())
	}
	if err := db.finishCompaction(fresh, path); err != nil {
		return before, before, err
	}
	return before, db.Size(), nil
}

// startNotes takes a snapshot, and records what is flushed from then on.
func (db *DB) startNotes() (s *Snapshot, err error) {
	err = db.settled(func() error {
		if db.noted != nil {
			return errors.New("compact state file: it is being compacted already")
		}
		if s, err = db.snapshot(); err == nil {
			db.noted = &notes{writes: newLayer()}
		}
		return err
	})
	return s, err
}

func (db *DB) stopNotes() {
	db.flushing.Lock()
	db.noted = nil
	db.flushing.Unlock()
}

// finishCompaction brings the copy up to date and puts it in place. Writes are blocked meanwhile.
func (db *DB) finishCompaction(fresh *file, path string) error {
	return db.settled(func() error {
		err := db.noted.apply(fresh.DB)
		if db.noted.void {
			err = ErrReplaced
		}
		if err == nil {
			db.underway.Begin()
			err = Refused("sync", path, errors.Join(db.cfg.Fault.Before("sync", path), fresh.Sync()))
			db.underway.Done()
		}
		if err = errors.Join(err, fresh.Close()); err != nil {
			return fmt.Errorf("compact state file: %w", err)
		}
		// gofail: var compactBeforeReplace struct{}
		return db.replace(path)
	})
}

func (n *notes) apply(fresh *bbolt.DB) error {
	if !n.any {
		return nil
	}
	return fresh.Update(func(tx *bbolt.Tx) error { return writeLayer(tx, n.writes, n.meta) })
}

// copyTo copies both buckets into a new file, in steps.
func (s *Snapshot) copyTo(fresh *bbolt.DB, fault Fault) error {
	for _, name := range [][]byte{metaBucket, dataBucket} {
		cursor := s.tx.Bucket(name).Cursor()
		key, value := cursor.First()
		for key != nil {
			err := fresh.Update(func(tx *bbolt.Tx) error {
				bucket := tx.Bucket(name)
				bucket.FillPercent = fillPercent
				for size := 0; key != nil && size < compactStep; key, value = cursor.Next() {
					size += len(key) + len(value)
					if err := bucket.Put(key, value); err != nil {
						return err
					}
				}
				return fault.Before("write", fresh.Path())
			})
			if err != nil {
				return Refused("write", fresh.Path(), err)
			}
		}
	}
	return nil
}

// Stats are the file's size and how much of it is in use.
type Stats struct {
	// Bytes is the file's size; FreeBytes is the part that is free for reuse.
	Bytes, FreeBytes int64
}

// Stats returns the stats of the current file.
func (db *DB) Stats() Stats {
	s := db.acquire()
	if s == nil {
		return Stats{}
	}
	defer s.base.release()
	stats := s.base.file.Stats()
	return Stats{Bytes: db.Size(), FreeBytes: int64(stats.FreeAlloc)}
}

// CheckFile verifies a state file that is not open: its pages, its format, and that its content
// matches the stored digest. It returns the file's metadata.
func CheckFile(path string) (m FileMeta, err error) {
	if err := VerifyFile(path); err != nil {
		return m, err
	}
	defer guard(&err)()
	db, err := Open(Config{Path: path, ReadOnly: true})
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := db.VerifyContent(context.Background()); err != nil {
		return m, fmt.Errorf("verify %s: %w", path, err)
	}
	return db.state.Load().base.meta, nil
}

// ErrContent means that the content does not match its digest.
var ErrContent = errors.New("the content of the state file is not what was written")

// VerifyContent reads the whole current state and compares it with its digest, which is derived
// from the digest stored in the file.
func (db *DB) VerifyContent(ctx context.Context) (err error) {
	defer guard(&err)()
	s := db.acquire()
	if s == nil {
		return storage.ErrClosed
	}
	defer s.base.release()
	want, err := s.digest()
	if err != nil {
		return err
	}
	var digest storage.Digest
	err = (&view{layers: s.layers, bucket: s.base.bucket}).Scan(nil, nil, func(key, value []byte) (bool, error) {
		digest.Add(key, value)
		return true, context.Cause(ctx)
	})
	if err == nil && digest != want {
		err = fmt.Errorf("%w: its digest is %s, want %s", ErrContent, digest, want)
	}
	return err
}

// guard turns an unreadable page, which causes a fault in the mapped file, into an error. Defer the
// function that it returns.
func guard(err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(before)
		if cause := recover(); cause != nil { //nolint:revive // what guard returns is deferred
			*err = fmt.Errorf("the state file cannot be read: %v", cause)
		}
	}
}
