package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/internal/shell"
)

// readable returns an error if this user may not read some file. The libraries treat an unreadable
// snapshot as absent, and the node would then miss the end of its log. Running commands on the
// directory as root leaves such files.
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
			return nil // other errors are reported when the file is used
		})
		if err != nil {
			return fmt.Errorf("%w; give all files to the user that runs the node: chown -R %d %s", err, os.Geteuid(), shell.Quote(d.Path))
		}
	}
	return nil
}
