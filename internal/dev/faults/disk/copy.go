//go:build linux

package disk

import (
	"io/fs"
	"os"
	"slices"
)

// Copy copies a server's directory. It skips sockets, which the listening process creates.
func Copy(to, from string) error { return os.CopyFS(to, files{os.DirFS(from)}) }

// files is a file system without sockets.
type files struct{ fs.FS }

// ReadDir implements fs.ReadDirFS.
func (f files) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(f.FS, name)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Type()&fs.ModeSocket != 0 }), err
}
