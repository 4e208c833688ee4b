package datadir

import (
	"os"
	"syscall"
)

// Fallocate is fallocate(2): it reserves the space for a part of a file.
func Fallocate(file *os.File, mode uint32, from, size int64) error {
	return syscall.Fallocate(int(file.Fd()), mode, from, size)
}
