package datadir

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Dir is the data directory of a node:
//
//	LOCK            held (flock) while a process has it open
//	node.json       the node's identity (written once), cluster id (added once), whether it left
//	promise.json    the bootstrap promise given, while there is one
//	peers.json      newest known addresses of the other servers
//	last-backups.json  the last backup at each destination; package backups owns it
//	heard.json      left by release 0.6; not read
//	raft/           stable.db, the log (log.db or wal/), snapshots/; wal/spare reserves space
//	                for the next segment, and earlier releases ignore it
//	fsm/            the applied state
//	wasm-modules/   modules, unless scripts.artifact_dir is set; this package leaves them alone
//
// Directories are 0700 and files 0600.
type Dir struct {
	Files
	Path string
	lock *os.File
	// segmentBytes is the size of new log segments; 0 picks a size that suits the disk.
	segmentBytes int
	// stable is the file of the stable store as Vanished first saw it.
	stable atomic.Pointer[fs.FileInfo]

	mu     sync.Mutex // guards record
	record nodeRecord
}

// Log stores that a data directory may have.
const (
	LogStoreAuto = "auto"
	LogStoreBolt = "boltdb"
	LogStoreWAL  = "wal"
)

// DefaultSnapshotRetain is how many snapshots are kept by default.
const DefaultSnapshotRetain = 2

// nodeFormat is the layout of the data directory. A newer one is refused.
const nodeFormat = storage.DataDirFormat

// nodeRecord is node.json.
type nodeRecord struct {
	// Format is nodeFormat; directories made before it was recorded have none.
	Format    int    `json:"format,omitempty"`
	ServerID  string `json:"server_id"`
	LogStore  string `json:"log_store"`
	ClusterID string `json:"cluster_id,omitempty"`
	// Away: the node left its cluster, and rejoins only on request. Earlier releases ignore this
	// field and rejoin.
	Away bool `json:"away,omitempty"`
	// Encrypts: at its last start, the node encrypted what it sent to its peers.
	Encrypts bool `json:"encrypts,omitempty"`
}

// Options control how a node opens its directory.
type Options struct {
	// LogStore is the desired log store. LogStoreAuto selects the store that the directory already
	// uses, or LogStoreWAL for a new directory.
	LogStore string
	// Patience is how long to wait for a previous process that is about to exit and still locks the
	// directory.
	Patience time.Duration
	// SegmentBytes is the size of new log segments; 0 picks a size that suits the disk.
	SegmentBytes int
	// Logger may be nil.
	Logger *slog.Logger
	// Fault is nil except in tests.
	Fault bolt.Fault
}

// Open locks dir and reads or creates node.json.
func Open(ctx context.Context, dir string, o Options) (_ *Dir, err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	logStore, fs := o.LogStore, Files{fault: o.Fault}
	for _, d := range []string{dir, filepath.Join(dir, "raft"), filepath.Join(dir, "fsm")} {
		if err := fs.makeDir(d); err != nil {
			return nil, fmt.Errorf("make data directory: %w", err)
		}
	}
	d := &Dir{Path: dir, Files: fs, segmentBytes: o.SegmentBytes}
	if err := d.await(ctx, o.Patience, o.Logger); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			d.Close()
		}
	}()
	if err := d.finishSetAside(o.Logger); err != nil {
		return nil, err
	}
	found, err := d.readRecord()
	if err != nil {
		return nil, err
	}
	if logStore == LogStoreAuto {
		if logStore = d.record.LogStore; !found {
			logStore = LogStoreWAL
		}
	}
	if !found {
		d.record = nodeRecord{Format: nodeFormat, ServerID: RandomID(), LogStore: logStore}
		if err := d.WriteJSON(d.File("node.json"), d.record); err != nil {
			return nil, err
		}
	}
	if d.record.LogStore != logStore {
		return nil, fmt.Errorf("data directory %s was created with log store %q and cannot be opened with %q: "+
			"set the log store back to %q, or let this node rejoin with an empty data directory after it was removed from the cluster",
			dir, d.record.LogStore, logStore, d.record.LogStore)
	}
	return d, nil
}

// readRecord reads node.json. If it is missing, the directory must hold no other node data, because
// a new identity must never inherit another node's log.
func (d *Dir) readRecord() (found bool, err error) {
	found, err = ReadJSON(d.File("node.json"), &d.record)
	if err == nil && found && len(d.record.ServerID) != 32 {
		err = fmt.Errorf("server id %q must have 32 hexadecimal digits", d.record.ServerID)
	}
	if err != nil {
		return found, d.Damaged("node.json", err, d.RejoinRemedy())
	}
	if d.record.Format > nodeFormat {
		return found, d.Damaged("node.json", fmt.Errorf("the directory has format %d, this program understands %d", d.record.Format, nodeFormat), remedyNewer)
	}
	if found && d.record.LogStore != LogStoreBolt && d.record.LogStore != LogStoreWAL {
		return true, d.Damaged("node.json", fmt.Errorf("log store %q is neither %s nor %s", d.record.LogStore, LogStoreBolt, LogStoreWAL), d.RejoinRemedy())
	}
	if found {
		return true, nil
	}
	for _, name := range []string{"raft/stable.db", "raft/log.db", "raft/wal", "fsm/state.db"} {
		if _, err := os.Stat(d.File(name)); err == nil {
			return false, d.Damaged("node.json", fmt.Errorf("it is missing, but %s of a node is there", name), d.RejoinRemedy())
		}
	}
	return false, nil
}

// Vanished returns a path that the running node needs for its next start, and that was deleted or
// replaced since the first call. It returns "" if there is none.
func (d *Dir) Vanished() string {
	if _, err := os.Stat(d.File("node.json")); errors.Is(err, fs.ErrNotExist) {
		return d.File("node.json")
	}
	stable, err := os.Stat(d.File(stableFile))
	if err == nil {
		d.stable.CompareAndSwap(nil, &stable)
	}
	// A copy that replaced the file does not receive the writes to the open file.
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(stable, *d.stable.Load()) || d.lacksLog() {
		return "the log in " + d.File("raft")
	}
	return ""
}

// lacksLog reports whether neither log store has a file of entries.
func (d *Dir) lacksLog() bool {
	if _, err := os.Stat(d.File(logFile)); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	files, err := os.ReadDir(d.File(walDir))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return filepath.Ext(f.Name()) == ".wal" })
}

// File returns the path of a file in the directory.
func (d *Dir) File(elem ...string) string {
	return filepath.Join(append([]string{d.Path}, elem...)...)
}

// LogStore returns the log store that the directory uses.
func (d *Dir) LogStore() string { return d.record.LogStore }

// ServerID is the node's identity, for the life of the directory.
func (d *Dir) ServerID() string { return d.record.ServerID }

// ClusterID is the cluster that the node belongs to, "" for none.
func (d *Dir) ClusterID() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record.ClusterID
}

// SaveClusterID records the cluster this node belongs to, once and for all.
func (d *Dir) SaveClusterID(id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.record.ClusterID == id {
		return nil
	}
	if d.record.ClusterID != "" {
		return fmt.Errorf("this node belongs to cluster %s, not to %s", d.record.ClusterID, id)
	}
	record := d.record
	record.ClusterID = id
	if err := d.WriteJSON(d.File("node.json"), record); err != nil {
		return err
	}
	d.record = record
	return nil
}

// Away reports whether the node left its cluster and was not asked to rejoin.
func (d *Dir) Away() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record.Away
}

// SaveAway records that the node left its cluster, or was asked to rejoin.
func (d *Dir) SaveAway(away bool) error {
	return d.update(func(r *nodeRecord) { r.Away = away })
}

// Encrypts reports whether the node encrypted what it sent to its peers when it last ran.
func (d *Dir) Encrypts() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record.Encrypts
}

// SaveEncrypts records whether the node encrypts what it sends to its peers.
func (d *Dir) SaveEncrypts(encrypts bool) error {
	return d.update(func(r *nodeRecord) { r.Encrypts = encrypts })
}

// update writes node.json, if change alters it.
func (d *Dir) update(change func(*nodeRecord)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	record := d.record
	change(&record)
	if record == d.record {
		return nil
	}
	if err := d.WriteJSON(d.File("node.json"), record); err != nil {
		return err
	}
	d.record = record
	return nil
}

// RandomID returns 128 random bits, in hexadecimal.
func RandomID() string {
	var b [16]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// ReadJSON reports whether path exists; it fails when it cannot be decoded.
func ReadJSON(path string, v any) (bool, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil {
		return true, fmt.Errorf("read %s: %w", filepath.Base(path), err)
	}
	return true, nil
}
