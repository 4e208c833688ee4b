package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/hashicorp/raft-wal/metadb"
	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/fsm"
)

// openBoltReadOnly opens a file of raft-boltdb after its pages were verified.
func (d *Dir) openBoltReadOnly(name string) (*raftboltdb.BoltStore, error) {
	if err := d.verifyFile(name); err != nil {
		return nil, err
	}
	return raftboltdb.New(raftboltdb.Options{
		Path:        d.File(name),
		BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: time.Second},
	})
}

func (d *Dir) exists(name string) bool {
	_, err := os.Stat(d.File(name))
	return err == nil
}

func (c *checker) checkStableStore() {
	if !c.exists(stableFile) {
		c.missing(stableFile)
		return
	}
	c.try(stableFile, c.RejoinRemedy(), func() (err error) {
		c.report.Term, err = c.readStable()
		return err
	})
}

// missing reports a missing file. That is a problem only if the node belongs to a cluster.
func (c *checker) missing(name string) {
	if c.record.ClusterID != "" {
		c.problem(name, errors.New("it is missing"), c.RejoinRemedy())
		return
	}
	c.note("%s is not there yet: the node belongs to no cluster", c.File(name))
}

// checkLog reads every entry.
func (c *checker) checkLog() {
	if !c.exists(c.LogName()) {
		c.missing(c.LogName())
		return
	}
	c.try(c.LogName(), c.RejoinRemedy(), func() (err error) {
		if err := c.verifyWAL(); err != nil {
			return err
		}
		log, closeLog, err := c.openLog()
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, closeLog()) }()
		if err := c.readLog(&sealedLog{inner: log, file: c.File(c.LogName()), disk: &diskWatch{}}); err != nil {
			return err
		}
		return c.tryAppend(log)
	})
	if c.report.Term < c.report.LastTerm && c.exists(stableFile) && c.stableRead() {
		c.problem(stableFile, fmt.Errorf("it says term %d, but the log holds entries of term %d", c.report.Term, c.report.LastTerm), c.RejoinRemedy())
	}
}

func (c *checker) stableRead() bool {
	return !slices.ContainsFunc(c.report.Problems, func(p CheckProblem) bool { return p.File == c.File(stableFile) })
}

// openLog opens the log without changing it. raft-wal repairs what it opens, so it gets a copy.
func (d *Dir) openLog() (log raft.LogStore, closeLog func() error, err error) {
	if d.record.LogStore != LogStoreWAL {
		store, err := d.openBoltReadOnly(logFile)
		if err != nil {
			return nil, nil, err
		}
		return store, store.Close, nil
	}
	if err := d.verifyFile(walMeta); err != nil {
		return nil, nil, err
	}
	dir, remove, err := d.scratch(DirSize(d.File(walDir)) + int64(d.segmentSize()))
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			remove()
		}
	}()
	if err := copySegments(d.File(walDir), dir); err != nil {
		return nil, nil, fmt.Errorf("copy the log to %s: %w", dir, err)
	}
	store, err := openSegments(dir, segmentOptions{size: d.segmentSize(), logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, nil, err
	}
	return store, func() error {
		defer remove()
		return store.Close()
	}, nil
}

// copySegments copies a log without its reserved space.
func copySegments(from, to string) error {
	paths, err := segmentFiles(from)
	if err != nil {
		return err
	}
	if list := filepath.Join(from, metadb.FileName); fileSize(list) > 0 {
		paths = append(paths, list)
	}
	for _, path := range paths {
		if err := copyFile(path, filepath.Join(to, filepath.Base(path))); err != nil {
			return err
		}
	}
	return nil
}

// tryAppend appends an entry to the copy of a log, which is the first thing that the node will do.
// A readable log may still refuse writes.
func (c *checker) tryAppend(log raft.LogStore) error {
	if _, copied := log.(*segmentedLog); !copied {
		return nil
	}
	if err := log.StoreLog(&raft.Log{Index: c.report.LastIndex + 1, Term: max(c.report.LastTerm, 1), Type: raft.LogNoop}); err != nil {
		return fmt.Errorf("no entry can be appended to it: %w", err)
	}
	return nil
}

// readLog checks that there is no gap between the snapshot and the log, and that every entry can be
// read and decoded. From the snapshot on, it also checks that no entry is missing and that terms
// never decrease.
func (c *checker) readLog(log raft.LogStore) error {
	first, ferr := log.FirstIndex()
	last, lerr := log.LastIndex()
	if err := errors.Join(ferr, lerr); err != nil {
		return err
	}
	if last == 0 {
		return nil
	}
	c.report.FirstIndex = first
	covered := c.report.LastIndex // by snapshots
	if first > covered+1 {
		return fmt.Errorf("it begins at index %d and the newest intact snapshot ends at index %d: the entries between are missing", first, covered)
	}
	term := uint64(0)
	for index := first; index <= last; index++ {
		var entry raft.Log
		err := log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) && index <= covered {
			continue // a snapshot was installed over it
		}
		if err != nil {
			return err
		}
		if entry.Term < term && index > covered+1 || entry.Term == 0 {
			return fmt.Errorf("entry %d is of term %d and the one before of term %d", index, entry.Term, term)
		}
		term = entry.Term
		switch entry.Type {
		case raft.LogCommand:
			if _, err := fsm.UnpackEntry(entry.Data); err != nil {
				return fmt.Errorf("entry %d cannot be read: %w", index, err)
			}
		case raft.LogConfiguration:
			if index > covered {
				c.report.Configuration = peersOf(raft.DecodeConfiguration(entry.Data).Servers)
			}
		}
		if index > c.report.LastIndex {
			c.report.LastIndex, c.report.LastTerm = entry.Index, entry.Term
		}
	}
	return nil
}

// storedSnapshot is meta.json of raft's file snapshot store.
type storedSnapshot struct {
	raft.SnapshotMeta
	CRC []byte
}

// checkSnapshots verifies every snapshot. The library uses the newest one that it can list, so each
// damaged snapshot is one fallback less.
func (c *checker) checkSnapshots() {
	names, err := pathsBelow(c.File(SnapsDir))
	if err != nil {
		c.problem(SnapsDir, err, c.RejoinRemedy())
	}
	for _, name := range names {
		rel := SnapsDir + "/" + name
		found := CheckedSnapshot{ID: name}
		err := c.Guard(rel, c.snapshotRemedy(), func() error {
			meta, err := c.checkSnapshot(rel)
			found.Index, found.Term, found.Bytes = meta.Index, meta.Term, meta.Size
			if err == nil && meta.Index >= c.report.LastIndex {
				c.report.LastIndex, c.report.LastTerm = meta.Index, meta.Term
				c.report.Configuration = peersOf(meta.Configuration.Servers)
			}
			return err
		})
		if err != nil {
			c.problem(rel, err, c.snapshotRemedy())
		}
		found.Whole = err == nil
		c.report.Snapshots = append(c.report.Snapshots, found)
	}
}

func (d *Dir) snapshotRemedy() string {
	return "if the node still starts, create a new snapshot: oprc-pm cluster compact; otherwise " + d.RejoinRemedy()
}

func (d *Dir) checkSnapshot(rel string) (meta storedSnapshot, err error) {
	found, err := ReadJSON(d.File(rel, "meta.json"), &meta)
	if err == nil && !found {
		err = fmt.Errorf("meta.json: %w", fs.ErrNotExist)
	}
	if err == nil {
		err = d.checkSnapshotSum(rel)
	}
	if err != nil {
		return meta, err
	}
	file, err := os.Open(d.File(rel, "state.bin"))
	if err != nil {
		return meta, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	dir, remove, err := d.scratch(fileSize(d.File(rel, "state.bin")))
	if err != nil {
		return meta, err
	}
	defer remove()
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	content, err := fsm.CheckSnapshot(io.TeeReader(file, sum), filepath.Join(dir, "state.db"))
	if err != nil {
		return meta, err
	}
	switch {
	case !bytes.Equal(sum.Sum(nil), meta.CRC):
		return meta, errors.New("its checksum differs from that in meta.json")
	case content.Index > meta.Index || meta.Index == 0 || meta.Term == 0 || content.Term > meta.Term:
		return meta, fmt.Errorf("meta.json says index %d of term %d, and the content index %d of term %d", meta.Index, meta.Term, content.Index, content.Term)
	}
	return meta, nil
}
