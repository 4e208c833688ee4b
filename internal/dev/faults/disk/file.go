//go:build linux

package disk

import (
	"context"
	"os"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// file is an open file.
type file struct {
	*fs.LoopbackFile
	raw  *os.File
	disk *Disk
	path string
}

// PassthroughFd implements fs.FilePassthroughFder. It disables passthrough, so that all I/O goes
// through this file.
func (f *file) PassthroughFd() (int, bool) { return 0, false }

// Read implements fs.FileReader.
func (f *file) Read(ctx context.Context, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if _, errno := f.disk.applyFault(Read, f.path); errno != 0 {
		return nil, errno
	}
	return f.LoopbackFile.Read(ctx, into, offset)
}

// Write implements fs.FileWriter.
func (f *file) Write(_ context.Context, data []byte, offset int64) (uint32, syscall.Errno) {
	fault, errno := f.disk.applyFault(Write, f.path)
	if fault.TornWrite {
		data = data[:len(data)/2]
	} else if errno != 0 {
		return 0, errno
	}
	f.disk.writing.Lock()
	defer f.disk.writing.Unlock()
	if err := f.disk.lost.overwrite(f.raw, offset, int64(len(data))); err != nil {
		return 0, fs.ToErrno(err)
	}
	n, err := f.raw.WriteAt(data, offset)
	if err != nil {
		errno = fs.ToErrno(err)
	}
	return uint32(n), errno
}

// Allocate implements fs.FileAllocater.
func (f *file) Allocate(ctx context.Context, offset, size uint64, mode uint32) syscall.Errno {
	if _, errno := f.disk.applyFault(Resize, f.path); errno != 0 {
		return errno
	}
	f.disk.writing.Lock()
	defer f.disk.writing.Unlock()
	if err := f.disk.lost.overwrite(f.raw, int64(offset), int64(size)); err != nil {
		return fs.ToErrno(err)
	}
	return f.LoopbackFile.Allocate(ctx, offset, size, mode)
}
