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
	// noteName is the file that records the epoch and position up to which the volume's changes were collected. It is
	// stored beside the objects, so an older copy of the volume also has an older position.
	noteName = ".oprc-pm-position"
	// noteBlock is the step in which the file noteName grows. The file is padded and overwritten in place, so that a
	// full disk does not stop the collection of changes.
	noteBlock = 4096
	// settleTime is longer than the timestamp granularity of any file system.
	settleTime = 2 * time.Second
)

// EpochNote implements guarded.Source.
func (s source) EpochNote() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, noteName)) // then a new epoch begins
	return string(text)
}

// SetEpochNote implements guarded.Source.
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

// writeFingerprint returns a hash of the journals' modification times, for tunnel.GuardReport.WriteFingerprint. It
// returns "" just after a write, and if the volume's changes were never collected.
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
