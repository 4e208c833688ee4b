package datadir

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/bbolt"
)

// CompactLog rewrites the log of a stopped node without the space left by deleted entries. A
// raft-wal log needs no compaction.
func CompactLog(dir string) (before, after int64, err error) {
	d, err := openStopped(dir)
	if err != nil {
		return 0, 0, err
	}
	defer d.Close()
	return d.CompactLog()
}

// CompactLog is the function CompactLog for a directory that is already locked.
func (d *Dir) CompactLog() (before, after int64, err error) {
	path := d.File(logFile)
	before = fileSize(path)
	if d.record.LogStore == LogStoreWAL || before == 0 {
		return before, before, nil
	}
	if err := d.verifyFile(logFile); err != nil {
		return before, before, d.Damaged(logFile, err, d.RejoinRemedy())
	}
	fresh := path + ".compact"
	if err := compactBolt(path, fresh); err != nil {
		return before, before, errors.Join(fmt.Errorf("compact %s: %w", path, err), os.Remove(fresh))
	}
	if err := os.Rename(fresh, path); err != nil {
		return before, before, fmt.Errorf("compact %s: %w", path, err)
	}
	return before, fileSize(path), d.syncDir(d.File("raft"))
}

// compactBolt copies a bbolt file, durably.
func compactBolt(from, to string) (err error) {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	options := bbolt.Options{Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}
	readOnly := options
	readOnly.ReadOnly = true
	source, err := bbolt.Open(from, 0o600, &readOnly)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	target, err := bbolt.Open(to, 0o600, &options)
	if err != nil {
		return err
	}
	const step = 4 << 20
	return errors.Join(bbolt.Compact(target, source, step), target.Sync(), target.Close())
}
