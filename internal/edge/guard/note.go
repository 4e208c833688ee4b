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
	// noteName is the file with the epoch of the volume's changes. It goes back in time with the objects.
	noteName = ".oprc-pm-position"
	// noteBlock is the step in which that file grows. It is written in place, so a full disk does not stop the collection.
	noteBlock = 4096
	// settleTime is longer than the steps of any file system's clock.
	settleTime = 2 * time.Second
)

// Note implements guarded.Source.
func (s source) Note() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, noteName)) // then a new epoch begins
	return string(text)
}

// SetNote implements guarded.Source.
func (s source) SetNote(text string) error {
	if disk := syncJournals(Config{Dir: s.dir, Sync: model.SyncPeriodic}); disk.Sync == "" {
		return errors.New(disk.Message)
	}
	former := s.Note()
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

// written returns tunnel.GuardReport.Written.
func written(dir string) string {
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
