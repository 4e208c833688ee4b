package bolt

import (
	"os"
	"syscall"
)

// writeOutPart writes the dirty pages in size bytes of file to the disk, and waits for that. Only a
// sync makes them durable.
func writeOutPart(file *os.File, from, size int64) error {
	const waitBefore, write, waitAfter = 1, 2, 4 // of sync_file_range(2)
	return syscall.SyncFileRange(int(file.Fd()), from, size, waitBefore|write|waitAfter)
}
