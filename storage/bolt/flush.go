package bolt

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/storage"
)

const (
	// defaultFlushBytes is large enough that a page touched by many writes is written only once,
	// and small compared with the rest of a node's memory.
	defaultFlushBytes = 16 << 20
	// defaultFlushInterval limits how much a killed process must reapply when writes are rare. A
	// frequently written document is written to the file once per interval.
	defaultFlushInterval = 5 * time.Second
	// fullInterval is how often a flush is retried while the disk is full. fullFlushes is how many
	// flushes' worth of changes may accumulate in memory meanwhile.
	fullInterval = time.Second
	fullFlushes  = 8
	// rewrites is the multiple of FlushBytes that may be written before a flush begins, if most
	// writes overwrite earlier ones. They use little memory then, but a killed process must reapply
	// them all, which takes about a second.
	rewrites = 4
)

// full reports whether l holds enough changes for the given number of flushes.
func (db *DB) full(l *layer, flushes int64) bool {
	return l.held >= flushes*db.cfg.FlushBytes || l.written >= flushes*rewrites*db.cfg.FlushBytes
}

// flusher flushes in the background.
type flusher struct {
	// dirty is signaled on the first write, and full when there is enough to flush.
	dirty, full chan struct{}
	stop        chan struct{}
	wg          sync.WaitGroup
}

func (f *flusher) start(db *DB) {
	f.dirty, f.full, f.stop = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{})
	if !db.cfg.ReadOnly {
		f.wg.Go(func() { f.run(db) })
	}
}

// end stops the flusher, and returns when no flush is running.
func (f *flusher) end() {
	close(f.stop)
	f.wg.Wait()
}

// wrote signals that there is something to flush.
func (f *flusher) wrote(full bool) {
	told := f.dirty
	if full {
		told = f.full
	}
	select {
	case told <- struct{}{}:
	default: // Already signaled.
	}
}

func (f *flusher) run(db *DB) {
	for postponed := false; ; {
		if postponed {
			if !f.awaitInterval(fullInterval) {
				return
			}
		} else {
			select {
			case <-f.dirty:
				if !f.awaitInterval(db.cfg.FlushInterval) {
					return
				}
			case <-f.full:
			case <-f.stop:
				return
			}
		}
		db.flushing.Lock()
		// A failure is kept and announced, see fail.
		_ = db.flush()
		postponed = db.postponed != nil
		db.flushing.Unlock()
	}
}

// awaitInterval waits until the interval has passed, or there is enough to flush. It reports false
// when the flusher is stopped.
func (f *flusher) awaitInterval(interval time.Duration) bool {
	timer := time.NewTimer(interval)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-f.full:
	case <-f.stop:
		return false
	}
	return true
}

// flush writes the changes so far to the file, while further writes continue. The caller holds
// flushing.
func (db *DB) flush() (err error) {
	s := db.postponed
	if s == nil {
		s, err = db.freeze()
	}
	if s == nil || err != nil {
		return err
	}
	var b *base
	m, err := s.toFile()
	if err == nil && !db.outgrown(s.base, s.frozen) {
		b, err = db.writeOut(s.frozen, m)
	}
	if isDiskFull(err) {
		return db.postpone(s, err)
	}
	if err != nil {
		return errors.Join(db.postpone(nil, nil), db.fail(err))
	}
	_ = db.postpone(nil, nil)
	db.writing.Lock()
	defer db.writing.Unlock()
	if b == nil {
		return db.remap(s.frozen, m)
	}
	// gofail: var flushBeforeSettle struct{}
	now := db.state.Load()
	db.settle(b, now.active, now.meta)
	return nil
}

// postpone saves a flush that found the disk full for a retry, or clears the saved one. The pages
// that bbolt had written are then unreferenced, so the file is unchanged. The caller holds
// flushing.
func (db *DB) postpone(s *state, why error) error {
	if s == nil && db.postponed == nil {
		return nil
	}
	db.postponed = s
	db.writing.Lock()
	defer db.writing.Unlock()
	db.short = why
	db.space.Broadcast()
	return why
}

// isDiskFull reports whether the disk refused a write because it is full. Unlike other faults, that may
// be temporary.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// settle publishes a state in which the file holds everything except active. The caller holds
// writing.
func (db *DB) settle(b *base, active *layer, m Meta) {
	// gofail: var flushBeforeSwap struct{}
	before := db.state.Swap(newState(b, nil, active, m))
	if before.base != nil {
		before.base.release()
	}
	db.space.Broadcast()
}

// freeze sets aside the changes to flush. It returns nil if there are none.
func (db *DB) freeze() (*state, error) {
	db.writing.Lock()
	defer db.writing.Unlock()
	s := db.state.Load()
	if db.failed != nil || s == nil || !s.dirty() {
		return nil, db.failed
	}
	frozen := newState(s.base, s.active, newLayer(), s.meta)
	db.state.Store(frozen)
	return frozen, nil
}

// flushAll calls flush, and then blocks writers while it flushes what they wrote meanwhile. The
// caller holds flushing.
func (db *DB) flushAll() error {
	if err := db.flush(); err != nil {
		return err
	}
	db.writing.Lock()
	defer db.writing.Unlock()
	return db.flushRest()
}

// flushRest flushes while writes are blocked. The caller holds flushing and writing.
func (db *DB) flushRest() error {
	s := db.state.Load()
	if s == nil || !s.dirty() {
		return nil
	}
	m, err := s.toFile()
	if err != nil {
		return db.failHeld(err)
	}
	if db.outgrown(s.base, s.active) {
		return db.remap(s.active, m)
	}
	b, err := db.writeOut(s.active, m)
	if err != nil {
		return db.failHeld(err)
	}
	db.settle(b, newLayer(), s.meta)
	return nil
}

// outgrown reports whether writing l may grow the file beyond its mapping.
func (db *DB) outgrown(b *base, l *layer) bool {
	page := int64(db.file.Info().PageSize)
	// Each pair rewrites its page, a branch page or two, and the overflow pages of its value.
	growth := 2*l.held + (4*int64(l.len())+64)*page
	return b.tx.Size()+growth >= db.file.mapped
}

// remap is writeOut for when bbolt may have to remap the file. bbolt then waits for every read
// transaction to end, so the shared one must end too, and new views wait meanwhile. The caller
// holds flushing and writing.
func (db *DB) remap(l *layer, m FileMeta) error {
	s := db.state.Load()
	ready := make(chan struct{})
	defer close(ready)
	db.state.Store(&state{ready: ready})
	s.base.release()
	b, err := db.writeOut(l, m)
	if err == nil {
		db.file.mapped = max(db.file.mapped, b.tx.Size())
		active := s.active
		if l == active {
			active = newLayer()
		}
		db.settle(b, active, s.meta)
		return nil
	}
	if b, berr := newBase(db.file); berr == nil {
		db.state.Store(newState(b, s.frozen, s.active, s.meta))
	} else {
		db.state.Store(nil)
		err = errors.Join(err, berr)
	}
	return db.failHeld(err)
}

// settled flushes everything and calls fn while writes are blocked. fn may use everything that
// flushing and writing guard.
func (db *DB) settled(fn func() error) error {
	db.flushing.Lock()
	defer db.flushing.Unlock()
	if err := db.flush(); err != nil {
		return err
	}
	db.writing.Lock()
	defer db.writing.Unlock()
	if err := db.flushRest(); err != nil {
		return err
	}
	if db.file == nil {
		return storage.ErrClosed
	}
	return fn()
}

// writeOut writes a layer and m to the file, and returns a base for the new content.
func (db *DB) writeOut(l *layer, m FileMeta) (_ *base, err error) {
	defer guard(&err)()
	err = db.file.Update(func(tx *bbolt.Tx) error {
		if err := writeLayer(tx, l, m); err != nil {
			return err
		}
		db.underway.Begin()
		// gofail: var flushBeforeCommit struct{}
		return db.cfg.Fault.Before("write", db.cfg.Path)
	})
	db.underway.Done()
	if err != nil {
		return nil, fmt.Errorf("write state: %w", Refused("write", db.cfg.Path, err))
	}
	// gofail: var flushAfterCommit struct{}
	if db.noted != nil {
		db.noted.add(l, m)
	}
	return newBase(db.file)
}

func writeLayer(tx *bbolt.Tx, l *layer, m FileMeta) error {
	bucket := tx.Bucket(dataBucket)
	bucket.FillPercent = fillPercent
	var err error
	l.pairs.Scan(func(key string, value []byte) bool {
		if value == nil {
			err = bucket.Delete(bytesOf(key))
		} else {
			err = bucket.Put(bytesOf(key), value)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	return writeMeta(tx, m)
}

// fail stops all writing, because the file's content is now unknown.
func (db *DB) fail(err error) error {
	db.writing.Lock()
	defer db.writing.Unlock()
	return db.failHeld(err)
}

// failHeld is fail for a caller that holds writing.
func (db *DB) failHeld(err error) error {
	if db.failed == nil {
		db.failed = err
		if db.cfg.OnFailure != nil {
			db.cfg.OnFailure(err)
		}
	}
	db.space.Broadcast()
	return err
}
