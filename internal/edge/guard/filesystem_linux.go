package guard

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/oprc/oprc-pm/model"
)

// syncFlag is FS_SYNC_FL of linux/fs.h, which chattr +S sets.
const syncFlag = 0x8

func fileSystemOf(dir string) (fileSystem, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return fileSystem{}, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return fileSystem{
		DiskSpace:       model.DiskSpace{Used: int64(s.Blocks-s.Bfree) * s.Frsize, Free: int64(s.Bavail) * s.Frsize},
		freeForRoot:     int64(s.Bfree) * s.Frsize,
		honoursSyncFlag: s.Type == unix.EXT4_SUPER_MAGIC || s.Type == unix.XFS_SUPER_MAGIC,
	}, nil
}

// mark sets or clears the sync flag of a file. If the flag changes, mark also syncs the file, because the flag covers
// only later writes.
func mark(f *os.File, synchronous bool) error {
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil && (flags&syncFlag != 0) == synchronous {
		return nil
	}
	if err == nil {
		err = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags^syncFlag))
	}
	if err != nil {
		return &fs.PathError{Op: "mark", Path: f.Name(), Err: err}
	}
	return f.Sync()
}

func requireMark(f *os.File) error {
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil && flags&syncFlag == 0 {
		return errors.New("not marked")
	}
	return err
}
