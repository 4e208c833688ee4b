package guard

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/oprc/oprc-pm/model"
)

const (
	// lowBytes is the free space below which a write is tried. A file system refuses writes before its counters reach 0.
	lowBytes = 64 << 20
	// trialBytes is the size of that write, and trialName the name of its file.
	trialBytes, trialName = 64 << 10, ".oprc-pm-trial"
)

// fileSystem describes the file system of a volume.
type fileSystem struct {
	model.DiskSpace
	freeForRoot int64
	// honoursMarks means that it is known to sync each write to a marked file, and to pass the mark on to new files.
	honoursMarks bool
}

// SpaceOf returns the space of the file system that holds a folder.
func SpaceOf(dir string) (model.DiskSpace, error) {
	system, err := fileSystemOf(dir)
	return system.DiskSpace, err
}

func isLow(dir string) bool {
	system, err := fileSystemOf(dir)
	return err == nil && system.Free < lowBytes
}

// isFullFor reports whether a user's small write would fail for lack of room. The guard may run as another user than
// the data grid, and only root can write to the reserve of ext4.
func isFullFor(dir string, user int) bool {
	system, err := fileSystemOf(dir)
	switch {
	case err != nil, user == 0 && system.freeForRoot >= lowBytes:
		return false
	case user != 0 && system.Free == 0:
		return true
	}
	err = tryWrite(filepath.Join(dir, trialName))
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

func tryWrite(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, rand.Reader, trialBytes) // a file system may compress zeros
	return cmp.Or(err, f.Close(), os.Remove(path))
}
