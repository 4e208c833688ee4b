package destination

import (
	"errors"
	"fmt"
	"os"
)

// UnlinkedTempFile creates a temporary file in dir and unlinks it at once, so that it disappears when it is closed or
// the process exits.
func UnlinkedTempFile(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "backup-*.tmp")
	if err == nil {
		if err = os.Remove(file.Name()); err != nil {
			err = errors.Join(err, file.Close())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("create a file for the backup: %w", err)
	}
	return file, nil
}
