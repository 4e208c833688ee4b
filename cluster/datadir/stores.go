package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/cluster/internal/liblog"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Stores are the files that Raft itself writes.
type Stores struct {
	Stable *sealedStable
	Log    raft.LogStore
	Snaps  raft.SnapshotStore
	// sealed is the log without a cache in front of it.
	sealed  *sealedLog
	closers []io.Closer
	// running: the library was started with these stores.
	running bool
	// space manages the space of a segmented log; nil for other logs.
	space *segmentSpace
	// disk watches what is written through stable and log.
	disk *diskWatch
	// Sizes are for the metrics.
	Sizes []func() Size
}

// OpenStores opens everything under DIR/raft. retain is how many snapshots are kept.
func (d *Dir) OpenStores(retain int, logger *slog.Logger) (s *Stores, err error) {
	err = d.Guard(stableFile, d.RejoinRemedy(), func() (err error) {
		s, err = openStores(d, retain, logger)
		return err
	})
	return s, err
}

func openStores(d *Dir, retain int, logger *slog.Logger) (_ *Stores, err error) {
	s := &Stores{disk: &diskWatch{fault: d.fault}}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if err := s.openStable(d); err != nil {
		return nil, err
	}

	switch d.record.LogStore {
	case LogStoreWAL:
		err = s.openWAL(d, logger)
	default:
		err = s.openBoltLog(d)
	}
	if err != nil {
		return nil, d.Damaged(d.LogName(), fmt.Errorf("open log store: %w", err), d.RejoinRemedy())
	}
	d.removeUnfinished(logger)
	snaps, err := raft.NewFileSnapshotStoreWithLogger(d.File("raft"), retain, liblog.New(logger, "raft-snapshot"))
	if err != nil {
		// The library only makes a folder and a test file here. It drops the type of the error, so mark it as no damage.
		return nil, bolt.Refused("write", d.File(SnapsDir), fmt.Errorf("open snapshot store: %w", err))
	}
	s.Snaps = &tidySnapshots{&sealedSnapshots{snaps, d, logger}, d}
	if d.fault != nil {
		s.Snaps = &faultySnapshots{s.Snaps, d.fault, d.File(SnapsDir)}
	}
	if err := cmp.Or(s.checkContinuity(), s.checkEntries()); err != nil {
		return nil, d.Damaged(d.LogName(), err, d.RejoinRemedy())
	}
	// The libraries sync the files that they create, but not the directory entries.
	if err := d.syncDir(d.File("raft")); err != nil {
		return nil, err
	}
	return s, nil
}

// Prepare writes what must exist before the library starts, while a failure can still be returned
// as an error.
func (s *Stores) Prepare(d *Dir) error {
	// gofail: var startBeforePrepare struct{}
	return d.Guard(stableFile, d.RejoinRemedy(), func() error {
		s.running = true
		return errors.Join(s.forgetFounding(d), s.Stable.keepTerm())
	})
}

// Position returns the node's term and the last index that it holds.
func (s *Stores) Position() (term, last uint64, err error) {
	term, err = s.Stable.GetUint64([]byte(currentTerm))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		err = nil
	}
	last, lerr := s.Log.LastIndex()
	snapshot, serr := s.NewestSnapshot()
	if err := errors.Join(err, lerr, serr); err != nil {
		return 0, 0, fmt.Errorf("read the node's term and last index: %w", err)
	}
	return term, max(last, snapshot), nil
}

// OnFailure sets the callback for the first failed write, and for damage that is found once the
// library runs.
func (s *Stores) OnFailure(failed func(error)) { s.disk.failed.Store(&failed) }

// ReserveSpace reserves the space that the log needs next, unless it is reserved already. It fails if
// the disk is full; call it again when there may be space.
func (s *Stores) ReserveSpace() error {
	if s.space == nil {
		return nil
	}
	return s.space.take()
}

// Short reports whether the last attempt to reserve space for the log failed.
func (s *Stores) Short() bool { return s.space != nil && s.space.short.Load() }

// WriteAge returns how long the current write has taken, or 0 if there is none.
func (s *Stores) WriteAge() time.Duration { return max(s.disk.logged.Age(), s.disk.voted.Age()) }

// ownerKey records which server a stable store belongs to.
var ownerKey = []byte("OprcServerID")

// openStable opens the store of term and vote, which Verify has checked, and marks a new store as
// this node's.
func (s *Stores) openStable(d *Dir) error {
	store, err := openBolt(d.File(stableFile))
	if err != nil {
		return d.Damaged(stableFile, fmt.Errorf("open stable store: %w", err), d.RejoinRemedy())
	}
	keepSpace(d.File(stableFile))
	s.closers = append(s.closers, store)
	s.Sizes = append(s.Sizes, sizeOfBolt("stable", d.File(stableFile), store))
	s.Stable = &sealedStable{inner: store, file: d.File(stableFile), disk: s.disk}
	if _, err = s.Stable.Get(ownerKey); errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return s.Stable.Set(ownerKey, []byte(d.ServerID()))
	}
	return err
}

// NewestSnapshot is the index of the newest snapshot, 0 without one.
func (s *Stores) NewestSnapshot() (uint64, error) {
	list, err := s.Snaps.List()
	if err != nil || len(list) == 0 {
		return 0, err
	}
	return list[0].Index, nil
}

// checkContinuity refuses a log that begins after the end of the newest snapshot, because the
// entries in between would be missing. The state file cannot replace them: the log also holds the
// configuration, and an untrusted state file is rebuilt from the snapshot and the log.
func (s *Stores) checkContinuity() error {
	first, err := s.Log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the log's first index: %w", err)
	}
	snapshot, err := s.NewestSnapshot()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if first > snapshot+1 {
		return fmt.Errorf("the log begins at index %d and the newest readable snapshot ends at index %d: the entries between are missing; "+
			"put the snapshots back if there is a copy of them",
			first, snapshot)
	}
	return nil
}

// DropCovered removes a log that the newest snapshot has replaced: the log ends before the
// snapshot, or has a different entry at the snapshot's last index. A node that stops while
// installing a snapshot leaves such a log. Call it once the state is known to be as new as the
// snapshot.
func (s *Stores) DropCovered() error {
	first, ferr := s.Log.FirstIndex()
	last, lerr := s.Log.LastIndex()
	snapshots, serr := s.Snaps.List()
	if err := errors.Join(ferr, lerr, serr); err != nil {
		return fmt.Errorf("compare log and snapshot: %w", err)
	}
	if last == 0 || len(snapshots) == 0 {
		return nil
	}
	if newest := snapshots[0]; last >= newest.Index {
		var entry raft.Log
		err := s.Log.GetLog(newest.Index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			return nil
		}
		if err != nil || entry.Term == newest.Term {
			return err
		}
	}
	if err := s.Log.DeleteRange(first, last); err != nil {
		return fmt.Errorf("drop log entries before snapshot: %w", err)
	}
	return nil
}

func openBolt(path string) (*raftboltdb.BoltStore, error) {
	return raftboltdb.New(raftboltdb.Options{
		Path: path,
		BoltOptions: &bbolt.Options{
			Timeout:        time.Second,
			NoFreelistSync: true,
			FreelistType:   bbolt.FreelistMapType,
		},
		MsgpackUseNewTimeFormat: true,
	})
}

func (s *Stores) openBoltLog(d *Dir) error {
	store, err := openBolt(d.File(logFile))
	if err != nil {
		return err
	}
	s.closers = append(s.closers, store)
	s.Sizes = append(s.Sizes, sizeOfBolt("log", d.File(logFile), store))
	s.sealed = &sealedLog{inner: store, file: d.File(logFile), disk: s.disk}
	s.Log = newRecentLog(s.sealed, recentBytes)
	return nil
}

func (s *Stores) openWAL(d *Dir, logger *slog.Logger) error {
	dir := d.File("raft", "wal")
	if err := d.makeDir(dir); err != nil {
		return err
	}
	store, err := openSegments(dir, segmentOptions{size: d.segmentSize(), ahead: true, fault: d.fault, logger: logger})
	if err != nil {
		return err
	}
	s.closers = append(s.closers, store)
	s.Sizes = append(s.Sizes, sizeOfDir("log", dir))
	held, err := newHeldMark(s.Stable, &store.files.space.whole)
	if err != nil {
		return err
	}
	s.space = store.files.space
	s.sealed = &sealedLog{inner: store, file: dir, disk: s.disk, held: held, space: s.space}
	s.Log = newRecentLog(s.sealed, recentBytes)
	return nil
}

// Close records where the log ends, and closes the files.
func (s *Stores) Close() error {
	errs := []error{s.keepHeld()}
	for i := len(s.closers) - 1; i >= 0; i-- {
		errs = append(errs, s.closers[i].Close())
	}
	s.closers = nil
	return errors.Join(errs...)
}
