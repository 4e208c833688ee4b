package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/shell"
)

// readable finds a file that this user may not read. The libraries take a snapshot like that
// for one that is not there, and the node would miss the end of its log. Commands that root
// runs on a directory leave such files.
func (d *Dir) readable() error {
	for _, part := range []string{filepath.Dir(SnapsDir), StateDir} {
		err := filepath.WalkDir(d.File(filepath.FromSlash(part)), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				var file *os.File
				if file, err = os.Open(path); err == nil { //nolint:gosec // one of this directory's own
					err = file.Close()
				}
			}
			if errors.Is(err, fs.ErrPermission) {
				return err
			}
			return nil // whoever needs the file says what else is wrong with it
		})
		if err != nil {
			return fmt.Errorf("%w; give all files to the user that runs the node: chown -R %d %s", err, os.Geteuid(), shell.Quote(d.Path))
		}
	}
	return nil
}
