//go:build !linux

package datadir

import (
	"os"
	"syscall"
)

// Fallocate returns the error that Linux returns for a file system without preallocation. A full
// disk is then noticed only on a write.
func Fallocate(*os.File, uint32, int64, int64) error { return syscall.ENOTSUP }
