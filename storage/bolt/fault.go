package bolt

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/oprc/oprc-pm/storage/dirsync"
)

// Fault is called before a file operation; an error from it replaces the operation. It is nil
// except in tests, which use it to make a disk fail or stall. The operations are create, write,
// writeout, sync, rename and syncdir.
type Fault func(op, path string) error

// Before calls f, unless it is nil.
func (f Fault) Before(op, path string) error {
	if f == nil {
		return nil
	}
	return f(op, path)
}

// DiskError is a write that the disk refused for any reason. It names the operation, the file or
// directory, and the remedy. Data that was written earlier is unaffected.
type DiskError struct {
	// Op is write, sync, rename and so on.
	Op   string
	Path string
	Err  error
}

// Error implements error.
func (e *DiskError) Error() string {
	remedy := "repair or replace the disk"
	switch {
	case errors.Is(e.Err, syscall.EROFS), errors.Is(e.Err, syscall.EACCES), errors.Is(e.Err, syscall.EPERM):
		remedy = "let the program write there"
	case Full(e.Err):
		remedy = "make room on the disk, or raise the limit"
	}
	return fmt.Sprintf("%s %s: %v; %s", e.Op, e.Path, reason(e.Err), remedy)
}

// Unwrap returns the underlying error.
func (e *DiskError) Unwrap() error { return e.Err }

// reason returns the system's error, without the operation and the path that the standard library
// adds.
func reason(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// Full reports whether err means that the disk accepts no more data.
func Full(err error) bool {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EROFS} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// Refused wraps the error of an operation that writes to path. It returns nil if err is nil.
func Refused(op, path string, err error) error {
	var known *DiskError
	if err == nil || errors.As(err, &known) {
		return err
	}
	return &DiskError{Op: op, Path: path, Err: err}
}

// SyncDir makes the entries of a directory (creations, renames) survive a loss of
// power.
func (f Fault) SyncDir(path string) error {
	err := f.Before("syncdir", path)
	if err == nil {
		err = dirsync.Sync(path)
	}
	return Refused("sync", path, err)
}
