package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// A log that meets a full disk in the middle of a write ends the node: nobody knows what
// is on the disk then. So every write goes where the disk has given room before, and the
// room for the next segment is taken while the present one is filled. When there is none,
// that is known a whole segment ahead.

// spareName is a segment that has its room and no number yet. raft-wal and earlier
// releases look at files *.wal only.
const spareName = "spare"

// ErrNoRoom tells of entries that were refused before anything of them was written.
var ErrNoRoom = errors.New("there is no room for the log")

// segmentRoom is the file system under raft-wal.
type segmentRoom struct {
	*fs.FS
	dir   string
	size  int64
	fault bolt.Fault
	// ahead: a spare segment is kept.
	ahead bool
	// tail is the size of the segment that is opened again, which may be another.
	tail int64

	mu sync.Mutex // guards the spare segment
	// whole is the id of the newest segment that has its full length, plus one; 0: of none
	// is it known.
	whole atomic.Uint64
	// short: there is no room for the next segment.
	short atomic.Bool
	// failed is why the newest segment could not be made; the library only logs it, and
	// goes on to refuse writes to the one before.
	failed atomic.Pointer[error]
}

// explain says why no entry is taken where the library knows only that.
func (r *segmentRoom) explain(err error) error {
	if r == nil || !errors.Is(err, types.ErrSealed) {
		return err
	}
	if failed := r.failed.Load(); failed != nil {
		return *failed
	}
	return err
}

// take gives the spare segment its room, as far as there is some: it is as long as the
// room that it has.
func (r *segmentRoom) take() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.dir, spareName)
	if fileSize(path) >= r.size {
		r.short.Store(false)
		return nil
	}
	err := r.fault.Before("allocate", path)
	if err == nil {
		err = lengthenFile(path, r.size)
	}
	r.short.Store(err != nil)
	return bolt.Refused("allocate", path, err)
}

// lend gives up so much of the spare segment's room.
func (r *segmentRoom) lend(size int64) bool {
	const block = 16 << 10 // file systems give back whole blocks
	size = (size + block - 1) / block * block
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.dir, spareName)
	has := fileSize(path)
	r.short.Store(true)
	return has > size && os.Truncate(path, has-size) == nil
}

// created is told how the making of a segment ended.
func (r *segmentRoom) created(info types.SegmentInfo, err error) {
	if err != nil {
		err = bolt.Refused("create", filepath.Join(r.dir, segment.FileName(info)), err)
		r.failed.Store(&err)
		return
	}
	r.failed.Store(nil)
}

// Create implements types.VFS.
func (r *segmentRoom) Create(dir, name string, size uint64) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	if err := r.fault.Before("create", path); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, err := os.Lstat(path); err == nil {
		return nil, fmt.Errorf("create %s: %w", path, os.ErrExist)
	}
	f := &segmentFile{room: r, path: path, size: int64(size)} //nolint:gosec // at most 1 GiB
	spare := filepath.Join(r.dir, spareName)
	if has := fileSize(spare); has > 0 && os.Rename(spare, path) == nil {
		f.allocated = has
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	f.File = file
	// Without room it has its length all the same, and is refused what is written to it.
	if f.allocated < f.size {
		if err = f.allocate(f.size); noRoomFor(err) {
			err = f.lengthen()
		}
	}
	if err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(path))
	}
	f.noteLength()
	return f, nil
}

// OpenWriter implements types.VFS.
func (r *segmentRoom) OpenWriter(dir, name string) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	f := &segmentFile{File: file, room: r, path: path, size: r.tail}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if info.Size() >= f.size {
		f.noteLength()
	}
	// Some file systems refuse on a full disk what a file has already.
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Blocks*512 >= info.Size() {
		f.allocated = info.Size()
	}
	return f, nil
}

// Delete implements types.VFS.
func (r *segmentRoom) Delete(dir, name string) error {
	if err := r.fault.Before("remove", filepath.Join(dir, name)); err != nil {
		return err
	}
	return r.FS.Delete(dir, name)
}

// segmentFile is the segment that is written. raft-wal writes to it from one goroutine at
// a time.
type segmentFile struct {
	*os.File
	room *segmentRoom
	path string
	size int64
	// allocated is up to where the disk is known to have given room.
	allocated int64
	// named: the directory was synced, so that a loss of power leaves the file its name.
	named bool
}

// WriteAt implements types.WritableFile. What does not fit is refused as a whole.
func (f *segmentFile) WriteAt(b []byte, at int64) (int, error) {
	if end := at + int64(len(b)); end > f.allocated {
		if err := f.makeRoom(end); noRoomFor(err) {
			return 0, fmt.Errorf("%w: %w", ErrNoRoom, err)
		} else if err != nil {
			return 0, err
		}
	}
	if err := f.room.fault.Before("write", f.path); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

// Sync implements types.WritableFile.
func (f *segmentFile) Sync() error {
	err := f.room.fault.Before("sync", f.path)
	if err == nil {
		err = f.File.Sync()
	}
	if err == nil && !f.named {
		err = f.room.fault.SyncDir(f.room.dir)
		f.named = err == nil
	}
	return err
}

// makeRoom takes the room for all that the segment is to hold, or else for what is written
// now. The last write to a segment goes beyond its end, with a segment's room still ahead:
// then that lends some.
func (f *segmentFile) makeRoom(end int64) error {
	err := f.allocate(max(end, f.size))
	if err == nil {
		f.noteLength()
		return nil
	}
	if noRoomFor(err) && end < f.size {
		err = f.allocate(end)
	}
	if noRoomFor(err) && f.room.lend(end-f.allocated) {
		if err = allocate(f.File, f.allocated, end); err == nil {
			f.allocated = end
		}
	}
	return err
}

func (f *segmentFile) allocate(end int64) error {
	err := f.room.fault.Before("allocate", f.path)
	if err == nil {
		err = allocate(f.File, f.allocated, end)
	}
	if err == nil {
		f.allocated = end
	}
	return err
}

// lengthen gives the file its full length, which takes no room.
func (f *segmentFile) lengthen() error {
	info, err := f.Stat()
	if err != nil || info.Size() >= f.size {
		return err
	}
	return f.Truncate(f.size)
}

func (f *segmentFile) noteLength() {
	if id, err := segmentID(f.path); err == nil {
		f.room.whole.Store(id + 1)
	}
}

// segmentID reads the id of a segment from its name.
func segmentID(path string) (id uint64, err error) {
	var base uint64
	if _, err := fmt.Sscanf(filepath.Base(path), "%020d-%016x.wal", &base, &id); err != nil {
		return 0, fmt.Errorf("read the name of segment %s: %w", filepath.Base(path), err)
	}
	return id, nil
}

// boltRoom is what the files of term and vote, and of the list of segments, ever take.
const boltRoom = 256 << 10

// keepRoom takes the room for a small file of bbolt ahead, if there is any: a term that
// cannot be kept ends the node.
func keepRoom(path string) {
	const keepSize = 1 // of fallocate(2)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	_ = Fallocate(file, keepSize, 0, boltRoom) // not everywhere
	_ = file.Close()                           // nothing was written
}

// lengthenFile makes a file longer, or a new one, with room for its length.
func lengthenFile(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(allocate(file, fileSize(path), size), file.Close())
}

// allocate takes the room for a part of a file, as far as the file system can say that it
// did, and makes the file as long.
func allocate(file *os.File, from, end int64) error {
	for {
		err := Fallocate(file, 0, from, end-from)
		switch {
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.ENOTSUP):
			info, err := file.Stat()
			if err == nil && info.Size() < end {
				err = file.Truncate(end)
			}
			return err
		default:
			return err
		}
	}
}

// noRoomFor reports whether err is that of a disk that is full, and may have room again.
func noRoomFor(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
