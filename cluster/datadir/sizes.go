package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Size is the size of a file or directory, and how much of it is free for reuse.
type Size struct {
	Name        string
	Bytes, Free int64
}

func sizeOfBolt(name, path string, store *raftboltdb.BoltStore) func() Size {
	return func() Size {
		return Size{name, fileSize(path), int64(store.Stats().FreeAlloc)}
	}
}

func sizeOfDir(name, path string) func() Size {
	return func() Size { return Size{Name: name, Bytes: DirSize(path)} }
}

func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// DirSize adds up the files below path. Files that are deleted meanwhile do not count.
func DirSize(path string) (total int64) {
	_ = filepath.WalkDir(path, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil //nolint:nilerr // what went meanwhile does not count
		}
		if info, err := entry.Info(); err == nil {
			total += info.Size()
		}
		return nil
	})
	return total
}

// SnapshotTimes returns the times at which the snapshots were finished.
func (d *Dir) SnapshotTimes() []time.Time {
	found, _ := filepath.Glob(filepath.Join(d.File(SnapsDir), "*", "state.bin"))
	var times []time.Time
	for _, path := range found {
		info, err := os.Stat(path)
		if err == nil && filepath.Ext(filepath.Dir(path)) != ".tmp" {
			times = append(times, info.ModTime())
		}
	}
	return times
}
