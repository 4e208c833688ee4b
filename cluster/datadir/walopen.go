package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/oprc/oprc-pm/cluster/internal/liblog"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// segmentedLog is raft-wal with its files.
type segmentedLog struct {
	*wal.WAL
	files *walFiles
	meta  *metadb.BoltMetaDB
}

// segmentOptions control how a segmented log is opened.
type segmentOptions struct {
	// size is the size of new segments.
	size int
	// ahead reserves space for the next segment.
	ahead  bool
	fault  bolt.Fault
	logger *slog.Logger
}

// openSegments opens the log below dir, for a start or for a check that simulates one.
func openSegments(dir string, o segmentOptions) (_ *segmentedLog, err error) {
	room := &segmentSpace{FS: fs.New(), dir: dir, size: int64(o.size), fault: o.fault, ahead: o.ahead}
	l := &segmentedLog{files: newWALFiles(room, o.logger), meta: &metadb.BoltMetaDB{}}
	defer func() {
		if err != nil {
			err = errors.Join(err, l.files.Close(), l.meta.Close())
		}
	}()
	if err := finishSegments(dir, o.size, l.meta); err != nil {
		return nil, err
	}
	keepSpace(filepath.Join(dir, metadb.FileName))
	l.WAL, err = wal.Open(dir, wal.WithLogger(liblog.New(o.logger, "raft-wal")), wal.WithMetaStore(l.meta),
		wal.WithSegmentFiler(l.files), wal.WithSegmentSize(o.size))
	if err != nil {
		return nil, err
	}
	l.files.prepare()
	return l, nil
}

// Close closes all files. The library does not always close its list of segments, and
// bbolt's lock on that would keep this process from opening the log again.
func (l *segmentedLog) Close() error {
	return errors.Join(l.WAL.Close(), l.files.Close(), l.meta.Close())
}

// finishSegments completes the work of a killed process where raft-wal does not. raft-wal opens a
// full newest segment as if it had space, and then refuses every entry. It also leaves a torn write
// after the last complete one, and may later mistake it for part of another write.
func finishSegments(dir string, size int, meta *metadb.BoltMetaDB) error {
	state, err := meta.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	if err := removeUnlisted(dir, state); err != nil {
		return err
	}
	tail := &state.Segments[len(state.Segments)-1]
	if !tail.SealTime.IsZero() {
		return nil
	}
	scan, err := clearRest(filepath.Join(dir, segment.FileName(*tail)))
	if errors.Is(err, os.ErrNotExist) {
		return nil // about to be created
	}
	if err != nil || scan.index == 0 {
		return err
	}
	now := time.Now()
	tail.SealTime, tail.MaxIndex, tail.IndexStart = now, tail.BaseIndex+scan.entries-1, uint64(scan.index) //nolint:gosec // within a segment
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: tail.MaxIndex + 1, MinIndex: tail.MaxIndex + 1,
		SizeLimit: uint32(size), Codec: tail.Codec, CreateTime: now, //nolint:gosec // at most 1 GiB
	})
	state.NextSegmentID++
	if err := meta.CommitState(state); err != nil {
		return fmt.Errorf("go on to a new log segment: %w", err)
	}
	return nil
}

// clearRest zeroes everything after the last complete batch of a segment. That data was never
// acknowledged.
func clearRest(path string) (s segmentScan, err error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return s, err
	}
	s, err = scanSegment(file, info.Size())
	if err != nil || s.used <= s.end {
		return s, err
	}
	// The zeros are synced with the next batch, or else written again.
	_, err = file.WriteAt(make([]byte, s.used-s.end), s.end)
	return s, err
}

// removeUnlisted removes segments that are not in the list yet; verifyWAL has found no entries in
// them. The library would remove them too, but possibly while it creates new segments with the same
// names.
func removeUnlisted(dir string, state types.PersistentState) error {
	paths, err := segmentFiles(dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if id, err := segmentID(path); err != nil || id < state.NextSegmentID {
			continue
		}
		if err := os.Remove(path); err != nil {
			return bolt.Refused("remove", path, err)
		}
	}
	return nil
}
