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
	// lowBytes is the free space below which a test write is made to see whether the volume is full. The test is needed
	// because a file system refuses writes before its free space reaches 0.
	lowBytes = 64 << 20
	// trialBytes is the size of the test write, and trialName is the name of its file.
	trialBytes, trialName = 64 << 10, ".oprc-pm-trial"
)

// fileSystem describes the file system of a volume.
type fileSystem struct {
	model.DiskSpace
	freeForRoot int64
	// honoursSyncFlag means that the file system is known to sync each write to a file with the sync flag (chattr +S),
	// and to let new files inherit the flag from their folder.
	honoursSyncFlag bool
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

// isFullFor reports whether a small write by the given user, the data grid's, would fail for lack of space. A test
// write alone can't tell, because this process may run as a different user, and only root can write to the reserved
// blocks of ext4.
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
