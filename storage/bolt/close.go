package bolt

import (
	"context"
	"errors"
	"os"
)

// Close flushes, syncs and closes the file. It waits for open views, including those of replaced
// files, and may be called more than once.
func (db *DB) Close() error {
	_, err := db.CloseWithin(context.Background())
	return err
}

// CloseWithin is like Close, but gives up flushing and syncing when ctx is done. It reports whether
// the file is durable. If not, the file is in the same state as after a killed process.
func (db *DB) CloseWithin(ctx context.Context) (synced bool, err error) {
	db.closeOnce.Do(func() {
		db.flusher.end()
		db.synced, db.closeErr = db.close(ctx)
		db.retired.Wait()
	})
	return db.synced, db.closeErr
}

func (db *DB) close(ctx context.Context) (synced bool, err error) {
	db.flushing.Lock()
	defer db.flushing.Unlock()
	if ctx.Err() == nil {
		err = db.flushAll()
	}
	f := db.file
	db.file = nil
	db.writing.Lock()
	s := db.state.Swap(nil)
	db.space.Broadcast()
	db.writing.Unlock()
	if s != nil {
		s.base.release()
	}
	if f == nil {
		return err == nil, err
	}
	// gofail: var closeBeforeSync struct{}
	f.views.Wait()
	if !db.cfg.ReadOnly {
		var serr error
		synced, serr = db.syncWithin(ctx, f)
		err = errors.Join(err, serr)
	}
	return synced, errors.Join(err, f.Close())
}

// syncPart is how many bytes are written to the disk between two deadline checks.
const syncPart = 8 << 20

// syncWithin makes the file durable unless ctx is done first, and reports whether it did.
//
// One sync of a large file can take minutes on a busy disk, and a process cannot exit during a
// sync, even if it is killed. So the dirty pages are first written out in parts, which leaves
// little for the sync.
func (db *DB) syncWithin(ctx context.Context, f *file) (synced bool, err error) {
	if !db.writeOutParts(ctx) {
		return false, nil
	}
	err = errors.Join(db.cfg.Fault.Before("sync", db.cfg.Path), f.Sync())
	return err == nil, Refused("sync", db.cfg.Path, err)
}

// writeOutParts reports whether there was time for all parts. Errors are left for the sync to
// report.
func (db *DB) writeOutParts(ctx context.Context) bool {
	file, err := os.Open(db.cfg.Path)
	if err != nil {
		return ctx.Err() == nil
	}
	defer func() { _ = file.Close() }() // It was opened for reading.
	for from, size := int64(0), db.Size(); from < size; from += syncPart {
		if ctx.Err() != nil {
			return false
		}
		err := db.cfg.Fault.Before("writeout", db.cfg.Path)
		if err == nil {
			err = writeOutPart(file, from, syncPart)
		}
		if err != nil {
			break
		}
	}
	return ctx.Err() == nil
}
