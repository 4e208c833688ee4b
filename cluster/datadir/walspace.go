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

// If the disk fills up in the middle of a log write, the node must stop, because the disk's content
// is then unknown. So every write goes into preallocated space, and the space for the next segment
// is reserved while the current one fills. A full disk is thus known a whole segment ahead.

// spareName is a preallocated segment that has no number yet. raft-wal and earlier releases only
// read *.wal files.
const spareName = "spare"

// ErrNoSpace means that entries were refused before any part of them was written.
var ErrNoSpace = errors.New("there is no room for the log")

// segmentSpace is the file system under raft-wal.
type segmentSpace struct {
	*fs.FS
	dir   string
	size  int64
	fault bolt.Fault
	// ahead: a spare segment is kept.
	ahead bool
	// tail is the size of the reopened segment, which may differ.
	tail int64

	mu sync.Mutex // guards the spare segment
	// whole is the id of the newest segment that has its full length, plus one; 0 if none is known.
	whole atomic.Uint64
	// short: there is no room for the next segment.
	short atomic.Bool
	// failed is why the newest segment could not be created. The library only logs that, and then
	// refuses writes to the previous segment.
	failed atomic.Pointer[error]
}

// explain adds the cause to the library's error, which only says that the entry was refused.
func (r *segmentSpace) explain(err error) error {
	if r == nil || !errors.Is(err, types.ErrSealed) {
		return err
	}
	if failed := r.failed.Load(); failed != nil {
		return *failed
	}
	return err
}

// take allocates as much of the spare segment as the disk allows. The file's length equals its
// allocated space.
func (r *segmentSpace) take() error {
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

// lend releases size bytes of the spare segment's space.
func (r *segmentSpace) lend(size int64) bool {
	const block = 16 << 10 // file systems give back whole blocks
	size = (size + block - 1) / block * block
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.dir, spareName)
	has := fileSize(path)
	r.short.Store(true)
	return has > size && os.Truncate(path, has-size) == nil
}

// created is called with the outcome of creating a segment.
func (r *segmentSpace) created(info types.SegmentInfo, err error) {
	if err != nil {
		err = bolt.Refused("create", filepath.Join(r.dir, segment.FileName(info)), err)
		r.failed.Store(&err)
		return
	}
	r.failed.Store(nil)
}

// Create implements types.VFS.
func (r *segmentSpace) Create(dir, name string, size uint64) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	if err := r.fault.Before("create", path); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, err := os.Lstat(path); err == nil {
		return nil, fmt.Errorf("create %s: %w", path, os.ErrExist)
	}
	f := &segmentFile{space: r, path: path, size: int64(size)} //nolint:gosec // at most 1 GiB
	spare := filepath.Join(r.dir, spareName)
	if has := fileSize(spare); has > 0 && os.Rename(spare, path) == nil {
		f.allocated = has
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	f.File = file
	// Without space the file still gets its full length, but writes to it are refused.
	if f.allocated < f.size {
		if err = f.allocate(f.size); noSpaceFor(err) {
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
func (r *segmentSpace) OpenWriter(dir, name string) (types.WritableFile, error) {
	path := filepath.Join(dir, name)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	f := &segmentFile{File: file, space: r, path: path, size: r.tail}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if info.Size() >= f.size {
		f.noteLength()
	}
	// On a full disk, some file systems refuse to allocate space that a file already has.
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Blocks*512 >= info.Size() {
		f.allocated = info.Size()
	}
	return f, nil
}

// Delete implements types.VFS.
func (r *segmentSpace) Delete(dir, name string) error {
	if err := r.fault.Before("remove", filepath.Join(dir, name)); err != nil {
		return err
	}
	return r.FS.Delete(dir, name)
}

// segmentFile is the segment that is written. raft-wal writes to it from one goroutine at
// a time.
type segmentFile struct {
	*os.File
	space *segmentSpace
	path  string
	size  int64
	// allocated is the offset up to which space is known to be allocated.
	allocated int64
	// named: the directory was synced, so the file's name survives a power loss.
	named bool
}

// WriteAt implements types.WritableFile. A write that does not fit is refused entirely.
func (f *segmentFile) WriteAt(b []byte, at int64) (int, error) {
	if end := at + int64(len(b)); end > f.allocated {
		if err := f.makeSpace(end); noSpaceFor(err) {
			return 0, fmt.Errorf("%w: %w", ErrNoSpace, err)
		} else if err != nil {
			return 0, err
		}
	}
	if err := f.space.fault.Before("write", f.path); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

// Sync implements types.WritableFile.
func (f *segmentFile) Sync() error {
	err := f.space.fault.Before("sync", f.path)
	if err == nil {
		err = f.File.Sync()
	}
	if err == nil && !f.named {
		err = f.space.fault.SyncDir(f.space.dir)
		f.named = err == nil
	}
	return err
}

// makeSpace allocates the whole segment, or failing that, the space for the current write. The last
// write to a segment extends past its end; it may then borrow space from the spare segment.
func (f *segmentFile) makeSpace(end int64) error {
	err := f.allocate(max(end, f.size))
	if err == nil {
		f.noteLength()
		return nil
	}
	if noSpaceFor(err) && end < f.size {
		err = f.allocate(end)
	}
	if noSpaceFor(err) && f.space.lend(end-f.allocated) {
		if err = allocate(f.File, f.allocated, end); err == nil {
			f.allocated = end
		}
	}
	return err
}

func (f *segmentFile) allocate(end int64) error {
	err := f.space.fault.Before("allocate", f.path)
	if err == nil {
		err = allocate(f.File, f.allocated, end)
	}
	if err == nil {
		f.allocated = end
	}
	return err
}

// lengthen gives the file its full length, which uses no space.
func (f *segmentFile) lengthen() error {
	info, err := f.Stat()
	if err != nil || info.Size() >= f.size {
		return err
	}
	return f.Truncate(f.size)
}

func (f *segmentFile) noteLength() {
	if id, err := segmentID(f.path); err == nil {
		f.space.whole.Store(id + 1)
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

// boltSpace is the maximum size of the file for term and vote, and of the segment list.
const boltSpace = 256 << 10

// keepSpace preallocates a small bbolt file if there is space, because failing to store a term stops
// the node.
func keepSpace(path string) {
	const keepSize = 1 // of fallocate(2)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	_ = Fallocate(file, keepSize, 0, boltSpace) // not supported everywhere
	_ = file.Close()                            // nothing was written
}

// lengthenFile extends or creates a file, and allocates its space.
func lengthenFile(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(allocate(file, fileSize(path), size), file.Close())
}

// allocate reserves the space for a part of a file, if the file system supports that, and extends
// the file to end.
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

// noSpaceFor reports whether err means a full disk, which may have space again later.
func noSpaceFor(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
