package bench

import (
	"os"
	"syscall"
)

// syncData waits until the data written to file is on disk. It does not sync the file's timestamps.
func syncData(file *os.File) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var syncErr error
	if err := raw.Control(func(fd uintptr) { syncErr = syscall.Fdatasync(int(fd)) }); err != nil {
		return err
	}
	return syncErr
}
