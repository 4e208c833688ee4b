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

// journalSuffix is the file name suffix of the data grid's journals (write-ahead logs). The guard, this sidecar of the
// data grid, has to sync the journals, but not the table files, which the data grid syncs itself.
const journalSuffix = ".jnl"

// findJournals returns the journals below a folder, and the first error. A folder that holds journals is a shard's
// folder, and its subfolders are not searched.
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

// syncJournals syncs the journals, unless they have the sync flag (chattr +S), with which Linux syncs each write
// anyway. The result says which of the two applies, or why the sync failed. It also calls protectTableLists, which
// makes the data grid's lists of table files durable.
func syncJournals(cfg Config) model.UnitDisk {
	journals, failure := findJournals(cfg.Dir)
	unprotected := protectTableLists(cfg, journals)
	failure = cmp.Or(failure, unprotected)
	disk := model.UnitDisk{Sync: model.SyncPeriodic}
	switch system, _ := fileSystemOf(cfg.Dir); {
	case cfg.Sync == model.SyncPeriodic:
	case !system.honoursSyncFlag:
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

// areMarked reports whether the sync flag (chattr +S) is set on all journals, and on the folders in which the next
// journals will be created.
func areMarked(dir string, journals []string) bool {
	for _, journal := range journals {
		err := cmp.Or(withFile(filepath.Dir(journal), requireMark), withFile(journal, requireMark))
		if unlessGone(err) != nil {
			return false
		}
	}
	return len(journals) > 0 || withFile(dir, requireMark) == nil
}

// journalBytes returns the disk space that the journals occupy. After the volume has been full, a change of that number
// shows that a write has succeeded since. That is because the failed write stopped where the file system refused the
// next block, so any later write must allocate more space. The modification time would not do, because failed writes
// change it too.
func journalBytes(dir string) (held int64) {
	journals, _ := findJournals(dir) // syncJournals reports the error
	for _, journal := range journals {
		held += allocatedBytes(journal)
	}
	return held
}

// allocatedBytes returns the disk space that a file occupies, or all files below a folder. It counts blocks, because a
// new journal is a sparse file whose size overstates its use.
func allocatedBytes(dir string) (held int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, _ error) error { // it returns no error
		if info != nil {
			held += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return held
}
