// Package dirsync makes the entries of a directory durable. A file that was created, renamed or removed may be as it
// was before after a power cut, even if its content was synced, until its directory is synced too.
package dirsync

import (
	"errors"
	"os"
)

// Sync flushes a directory to its disk. Its errors name the operation and the path.
func Sync(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
