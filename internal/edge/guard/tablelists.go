package guard

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// The data grid stores each shard as an LSM tree. After each flush and compaction, it writes a new list of its table
// files, keyspaces/N/vM. It syncs the file that points to this list, but not the list itself. If a power cut leaves the
// list empty, the shard never opens again.

// protectTableLists makes the lists of tables durable. journals holds the paths of the write-ahead logs, whose folders
// are the shards to protect. It returns the first error.
func protectTableLists(cfg Config, journals []string) (first error) {
	system, _ := fileSystemOf(cfg.Dir) // an unknown one honours no marks
	var shards []string
	for _, journal := range journals {
		shards = append(shards, filepath.Dir(journal))
	}
	for _, shard := range slices.Compact(shards) {
		keyspaces, err := os.ReadDir(filepath.Join(shard, "keyspaces"))
		first = cmp.Or(first, unlessGone(err))
		for _, keyspace := range keyspaces {
			if keyspace.IsDir() {
				err := protectKeyspace(filepath.Join(shard, "keyspaces", keyspace.Name()), cfg.Sync, system.honoursSyncFlag)
				first = cmp.Or(first, err)
			}
		}
	}
	return first
}

// protectKeyspace sets the sync flag (chattr +S) on a keyspace's folder, so that new lists of tables are synchronous
// from their first byte. It syncs each existing list on which it can't set the flag.
func protectKeyspace(dir string, mode model.VolumeSync, honoursMarks bool) error {
	tryMark := func(path string, synchronous bool) bool {
		return honoursMarks && withFile(path, func(f *os.File) error { return mark(f, synchronous) }) == nil
	}
	tryMark(dir, true)
	entries, err := os.ReadDir(dir)
	first := unlessGone(err)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		isList := entry.Type().IsRegular() && strings.HasPrefix(entry.Name(), "v")
		switch {
		case entry.IsDir() && mode == model.SyncPeriodic:
			tryMark(path, false) // a new folder of tables inherits the mark, which would slow each compaction
		case isList && !tryMark(path, true):
			err := withFile(path, (*os.File).Sync)
			first = cmp.Or(first, unlessGone(err))
		}
	}
	return first
}

// unlessGone returns err, or nil if err says that a file does not exist. The data grid may have removed the file, or
// not created it yet.
func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
