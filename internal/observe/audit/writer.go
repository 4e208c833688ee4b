package audit

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage/dirsync"
)

const (
	// batchBytes is how much is written at once.
	batchBytes = 256 << 10
	// reserveBytes is the size of a file that holds disk space in reserve. The file is deleted when the disk is full,
	// so that the records that already wait to be written still fit. It is larger than a full queue of such records.
	reserveBytes = 8 << 20
)

// writer writes the newest file of a folder. It belongs to one goroutine.
type writer struct {
	cfg  Config
	file *os.File // if nil, the next write creates one
	// size is the length of the complete lines in file. dirty is true if some of them are not
	// synced.
	size  int64
	dirty bool
	// batch is the data to write next, and records counts its records. next is the sequence number and hash of the
	// batch's last line, and onDisk is the same for the last line before the batch.
	batch        []byte
	records      int
	next, onDisk Head
	reserved     bool
	// finished is the last line of a file that was completed since the field was last read.
	finished Head
}

// open finds the end of the existing audit log, and prepares to append there.
func (w *writer) open(cfg Config) error {
	w.cfg = cfg
	if err := dropBegun(cfg.Dir); err != nil {
		return err
	}
	head, name, size, err := newest(cfg.Dir)
	if err != nil {
		return err
	}
	w.next, w.onDisk = head, head
	if name == "" {
		return nil
	}
	path := filepath.Join(cfg.Dir, name)
	if w.file, err = os.OpenFile(path, os.O_WRONLY, 0o600); err != nil { //nolint:gosec // in the folder that was configured
		return err
	}
	w.size = size
	// Cut off a partial last line, so that no record is appended to it.
	return w.rewind()
}

// rewind undoes a partial write.
func (w *writer) rewind() error {
	if err := w.file.Truncate(w.size); err != nil {
		return err
	}
	_, err := w.file.Seek(w.size, io.SeekStart)
	return err
}

// add appends a record to the batch.
func (w *writer) add(r Record) (err error) {
	w.batch, w.next, err = appendLine(w.batch, r, w.next)
	if err == nil {
		w.records++
	}
	return err
}

func (w *writer) full() bool    { return len(w.batch) >= batchBytes }
func (w *writer) pending() bool { return len(w.batch) > 0 }

// taken returns how many records were written since the last call.
func (w *writer) taken() int {
	n := w.records
	w.records = 0
	return n
}

// flush writes the batch completely or not at all.
func (w *writer) flush() error {
	if len(w.batch) == 0 {
		return nil
	}
	err := w.write()
	if err != nil && w.reserved {
		// The disk is probably full. Free the reserved space and retry, because these records describe actions that
		// have already happened.
		if w.reserved = os.Remove(w.path(reserveName)) != nil; !w.reserved {
			err = w.write()
		}
	}
	if err != nil {
		return err
	}
	w.batch, w.onDisk = w.batch[:0], w.next
	return nil
}

func (w *writer) write() error {
	if w.file == nil || w.size >= int64(w.cfg.FileBytes) {
		if err := w.rotate(); err != nil {
			return err
		}
	}
	err := w.fault(w.file.Name())
	if err == nil {
		_, err = w.file.Write(w.batch)
	}
	if err != nil {
		return errors.Join(err, w.rewind())
	}
	w.size += int64(len(w.batch))
	w.dirty = true
	return nil
}

func (w *writer) fault(path string) error {
	if w.cfg.InjectFault == nil {
		return nil
	}
	return w.cfg.InjectFault(path)
}

func (w *writer) path(name string) string { return filepath.Join(w.cfg.Dir, name) }

// rotate starts a new file, which is named after the sequence number of the next line.
func (w *writer) rotate() error {
	path := w.path(fileName(w.onDisk.Sequence + 1))
	if err := w.fault(path); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600) //nolint:gosec // in the folder that was configured
	if err != nil {
		return err
	}
	// The file is normally empty. If someone else created it, append to its content, so that Check can report that
	// content.
	size, err := file.Seek(0, io.SeekEnd)
	if err := errors.Join(err, w.sync(), dirsync.Sync(w.cfg.Dir)); err != nil {
		return errors.Join(err, file.Close())
	}
	if w.file != nil {
		err = w.file.Close() // synced
		w.finished = w.onDisk
	}
	w.file, w.size = file, size
	return errors.Join(err, w.prune())
}

// prune removes the oldest files beyond the number to keep.
func (w *writer) prune() error {
	if w.cfg.KeepFiles == 0 {
		return nil
	}
	names, err := files(w.cfg.Dir)
	for ; err == nil && len(names) > w.cfg.KeepFiles; names = names[1:] {
		err = os.Remove(w.path(names[0]))
	}
	return err
}

// reserve sets disk space aside for the records that arrive while the disk fills up. That is needed only if the node is
// configured to refuse changes that it can't record (config.AuditRefuse). It returns false if the space is needed and
// could not be reserved.
func (w *writer) reserve() bool {
	if w.reserved || w.cfg.OnFull != config.AuditRefuse {
		return true
	}
	path := w.path(reserveName)
	err := w.fault(path)
	if err == nil {
		// Write real bytes, because a sparse file takes no space.
		err = os.WriteFile(path, make([]byte, reserveBytes), 0o600)
	}
	if w.reserved = err == nil; !w.reserved {
		_ = os.Remove(path) // it may be partly written
	}
	return w.reserved
}

func (w *writer) sync() error {
	if w.file == nil || !w.dirty {
		return nil
	}
	if err := w.file.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", w.file.Name(), err)
	}
	w.dirty = false
	return nil
}

func (w *writer) close() error {
	if w.file == nil {
		return nil
	}
	return w.file.Close()
}
