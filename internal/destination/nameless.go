package destination

import (
	"errors"
	"fmt"
	"os"
)

// NamelessFile creates a file that disappears when it is closed or the process exits.
func NamelessFile(dir string) (*os.File, error) {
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
