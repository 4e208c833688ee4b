package backups

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// spool is a NamelessFile.
type spool struct{ file *os.File }

func newSpool(dir string) (*spool, error) {
	file, err := NamelessFile(dir)
	return &spool{file}, err
}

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

// size returns the size of the file.
func (s *spool) size() (int64, error) {
	info, err := s.file.Stat()
	if err != nil {
		return 0, fmt.Errorf("measure the backup: %w", err)
	}
	return info.Size(), nil
}

// copyTo copies the whole file to w.
func (s *spool) copyTo(w io.Writer) (int64, error) {
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return 0, fmt.Errorf("read the backup: %w", err)
	}
	return io.Copy(w, s.file)
}

func (s *spool) close() { _ = s.file.Close() } // its content is no longer needed

// fill copies all of source into the file, and closes source.
func (s *spool) fill(source io.ReadCloser) error {
	_, err := io.Copy(s.file, source)
	if err = errors.Join(err, source.Close()); err != nil {
		return fmt.Errorf("fetch the backup: %w", err)
	}
	return nil
}
