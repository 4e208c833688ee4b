package guard

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// noteName is the name of the epoch note, a file that records how far the control plane has collected the changes
	// to the volume's objects. It holds an epoch, which identifies one unbroken history of writes, and a position in
	// that history. It is stored beside the objects, so an older copy of the volume also has an older position.
	noteName = ".oprc-pm-position"
	// noteBlock is the step in which the file noteName grows. The file is padded and overwritten in place, so that a
	// full disk does not stop the collection of changes.
	noteBlock = 4096
	// settleTime is how old the last write must be before writeFingerprint relies on modification times. It is longer
	// than the timestamp granularity of any file system.
	settleTime = 2 * time.Second
)

// EpochNote implements guarded.Source. It returns the content of the file noteName, or "".
func (s source) EpochNote() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, noteName)) // then a new epoch begins
	return string(text)
}

// SetEpochNote implements guarded.Source. It syncs the data grid's writes to disk, and then overwrites the file
// noteName.
func (s source) SetEpochNote(text string) error {
	if disk := syncJournals(Config{Dir: s.dir, Sync: model.SyncPeriodic}); disk.Sync == "" {
		return errors.New(disk.Message)
	}
	former := s.EpochNote()
	if strings.TrimSpace(former) == text {
		return nil
	}
	file, err := os.OpenFile(filepath.Join(s.dir, noteName), os.O_WRONLY|os.O_CREATE, 0o644) //nolint:gosec // the next guard may run as another user
	if err != nil {
		return err
	}
	size := max(len(former), (len(text)/noteBlock+1)*noteBlock)
	_, err = file.WriteString(text + strings.Repeat(" ", size-len(text)))
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil || former != "" {
		return err
	}
	return withFile(s.dir, (*os.File).Sync)
}

// writeFingerprint returns a hash of the modification times of the data grid's journals (write-ahead logs), which
// changes with each write. It is reported as tunnel.GuardReport.WriteFingerprint. The result is "" just after a write,
// and if the volume's changes were never collected.
func writeFingerprint(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, noteName)); err != nil {
		return ""
	}
	hash := fnv.New64a()
	for _, at := range journalTimes(dir) {
		if time.Since(time.Unix(0, at)).Abs() < settleTime { // a further write could get the same time
			return ""
		}
		_, _ = fmt.Fprintln(hash, at) // a hash never fails
	}
	return fmt.Sprintf("%x", hash.Sum64())
}
