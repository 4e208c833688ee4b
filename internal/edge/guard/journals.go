package guard

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/oprc/oprc-pm/model"
)

// journalSuffix ends the names of the files that take each write first. The data grid syncs its tables itself.
const journalSuffix = ".jnl"

// findJournals returns the journals below a folder, and the first error. It looks no deeper than the folder of a shard.
func findJournals(dir string) (journals []string, _ error) {
	entries, first := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.Type().IsRegular() && strings.HasSuffix(entry.Name(), journalSuffix) {
			journals = append(journals, filepath.Join(dir, entry.Name()))
		}
	}
	if len(journals) > 0 {
		return journals, first
	}
	for _, entry := range entries {
		if entry.IsDir() && entry.Name() != "lost+found" {
			below, err := findJournals(filepath.Join(dir, entry.Name()))
			journals, first = append(journals, below...), cmp.Or(first, err)
		}
	}
	return journals, first
}

// syncJournals syncs the journals, unless Linux syncs each write to them anyway. It returns which of the two holds.
// It also protects the lists of tables.
func syncJournals(cfg Config) model.UnitDisk {
	journals, failure := findJournals(cfg.Dir)
	unprotected := protectTableLists(cfg, journals)
	failure = cmp.Or(failure, unprotected)
	disk := model.UnitDisk{Sync: model.SyncPeriodic}
	switch system, _ := fileSystemOf(cfg.Dir); {
	case cfg.Sync == model.SyncPeriodic:
	case !system.honoursMarks:
		disk.Reason = model.ReasonOtherFileSystem
	case failure != nil || !areMarked(cfg.Dir, journals):
		disk.Reason = model.ReasonNotMarked
	default:
		return model.UnitDisk{Sync: model.SyncAlways}
	}
	for _, journal := range journals {
		err := withFile(journal, (*os.File).Sync)
		failure = cmp.Or(failure, unlessGone(err))
	}
	if failure != nil {
		return model.UnitDisk{Reason: model.ReasonSyncFails, Message: failure.Error()}
	}
	return disk
}

// areMarked reports whether all journals are marked, and the folders in which the next ones will be created.
func areMarked(dir string, journals []string) bool {
	for _, journal := range journals {
		err := cmp.Or(withFile(filepath.Dir(journal), requireMark), withFile(journal, requireMark))
		if unlessGone(err) != nil {
			return false
		}
	}
	return len(journals) > 0 || withFile(dir, requireMark) == nil
}

// journalBytes returns the room that the journals take. A record tears where the next block was refused, so any write
// after it takes more room. The time of the last change would also count the writes that failed.
func journalBytes(dir string) (held int64) {
	journals, _ := findJournals(dir) // syncJournals reports the error
	for _, journal := range journals {
		held += heldBytes(journal)
	}
	return held
}

// heldBytes returns the room that a file takes, or those below a folder. A new journal is sparse, so its size would
// say too much.
func heldBytes(dir string) (held int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, _ error) error { // it returns no error
		if info != nil {
			held += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return held
}
