package statebackup

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/oprc/oprc-pm/internal/destination"
)

// spool is a temporary file without a name (see destination.UnlinkedTempFile) that holds a backup on its way to or from a
// destination.
type spool struct{ file *os.File }

func newSpool(dir string) (*spool, error) {
	file, err := destination.UnlinkedTempFile(dir)
	return &spool{file}, err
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
