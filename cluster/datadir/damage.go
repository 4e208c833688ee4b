package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// DamageError explains why a node does not start with its files. Nothing was changed: the operator
// decides what happens to them.
type DamageError struct {
	// File is the damaged file or directory.
	File string
	Err  error
	// Remedy is what to do, with the command that does it.
	Remedy string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s: %v; %s", e.File, e.Err, e.Remedy)
}

// Unwrap returns the underlying error.
func (e *DamageError) Unwrap() error { return e.Err }

const remedyNewer = "start the release that wrote it, or a later one"

// RejoinRemedy is the remedy for damage that only the other nodes can repair.
func (d *Dir) RejoinRemedy() string {
	return "move the node's data aside and let it rejoin empty: oprc-pm cluster rejoin --data-dir " + shell.Quote(d.Path)
}

// RebuildRemedy is the remedy for a damaged state file, which can be rebuilt from the snapshot and
// the log.
func (d *Dir) RebuildRemedy() string {
	return "move it aside and have it rebuilt from snapshot and log: oprc-pm cluster rebuild --data-dir " + shell.Quote(d.Path)
}

// Damaged wraps err as damage of a file. An error that is not about the file's content is no damage, because moving
// data aside does not fix it.
func (d *Dir) Damaged(name string, err error, remedy string) error {
	var refused *bolt.DiskError
	var known *DamageError
	switch {
	case errors.As(err, &refused) || errors.As(err, &known) || isOfTheMachine(err):
		return err
	case bolt.Full(err): // only a write can fail this way
		return bolt.Refused("write", d.File(filepath.FromSlash(name)), err)
	}
	return d.damage(name, err, remedy)
}

// isOfTheMachine reports whether err comes from missing rights, or from a lack of memory or of file handles.
func isOfTheMachine(err error) bool {
	return slices.ContainsFunc([]error{os.ErrPermission, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE}, func(cause error) bool { return errors.Is(err, cause) })
}

func (d *Dir) damage(name string, err error, remedy string) *DamageError {
	if errors.Is(err, bolt.ErrNewerFormat) {
		remedy = remedyNewer
	}
	return &DamageError{File: d.File(filepath.FromSlash(name)), Err: err, Remedy: remedy}
}

// The files that a node requires, relative to its data directory.
const (
	stableFile = "raft/stable.db"
	logFile    = "raft/log.db"
	walDir     = "raft/wal"
	walMeta    = "raft/wal/wal-meta.db"
	SnapsDir   = "raft/snapshots"
	StateDir   = "fsm"
	StateFile  = "fsm/state.db"
)

// ReserveName is the file that reserves space for an emergency.
const ReserveName = "reserve"

// LogName is where the log is kept.
func (d *Dir) LogName() string {
	if d.record.LogStore == LogStoreWAL {
		return walDir
	}
	return logFile
}

// Verify checks the files before anything opens them. The libraries return no error for a damaged
// file: they crash the process. And they silently create a new file if one is missing.
func (d *Dir) Verify() error {
	if err := d.readable(); err != nil {
		return err
	}
	if d.ClusterID() != "" {
		for _, name := range []string{stableFile, d.LogName()} {
			if _, err := os.Stat(d.File(name)); errors.Is(err, os.ErrNotExist) {
				return d.Damaged(name, errors.New("it is missing"), d.RejoinRemedy())
			}
		}
	}
	for _, name := range []string{stableFile, logFile, walMeta} {
		if err := d.verifyFile(name); err != nil {
			return d.Damaged(name, err, d.RejoinRemedy())
		}
	}
	if err := d.Guard(stableFile, d.RejoinRemedy(), func() error { _, err := d.readStable(); return err }); err != nil {
		return err
	}
	if err := d.Guard(walDir, d.RejoinRemedy(), d.verifyWAL); err != nil {
		return err
	}
	if !fsm.Trusted(d.File(StateDir)) {
		return nil // it is rebuilt
	}
	return d.Guard(StateFile, d.RebuildRemedy(), d.verifyState)
}

// verifyState checks the state file the way it will be opened.
func (d *Dir) verifyState() error {
	if fileSize(d.File(StateFile)) == 0 {
		return nil // it will be recreated
	}
	if err := d.verifyFile(StateFile); err != nil {
		return err
	}
	in, err := stateClusterID(d.File(StateFile))
	if own := d.ClusterID(); err == nil && in != "" && own != "" && in != own {
		return d.Damaged(StateFile, fmt.Errorf("it is of cluster %s, and the node of cluster %s: files of two nodes were mixed", in, own), d.RejoinRemedy())
	}
	return err
}

// readStable checks the term and the vote, and that they belong to this node. A node that uses
// another node's vote may elect two leaders. Raft itself panics on damage here.
func (d *Dir) readStable() (term uint64, err error) {
	if fileSize(d.File(stableFile)) == 0 {
		return 0, nil
	}
	store, err := d.openBoltReadOnly(stableFile)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	stable := &sealedStable{inner: store, file: d.File(stableFile), disk: &diskWatch{}}
	owner, err := stable.Get(ownerKey)
	if err == nil && string(owner) != d.ServerID() {
		return 0, fmt.Errorf("it is of server %s, and the directory of server %s: files of two nodes were mixed", owner, d.ServerID())
	}
	_, voteErr := stable.Get([]byte("LastVoteCand"))
	_, voteTermErr := stable.GetUint64([]byte("LastVoteTerm"))
	term, termErr := stable.GetUint64([]byte("CurrentTerm"))
	for _, err := range []error{err, voteErr, voteTermErr, termErr} {
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return 0, err
		}
	}
	return term, nil
}

// verifyFile verifies a bbolt file that may be missing. An empty file is left over from an
// interrupted creation.
func (d *Dir) verifyFile(name string) error {
	info, err := os.Stat(d.File(name))
	if errors.Is(err, os.ErrNotExist) || err == nil && info.Size() == 0 && (d.ClusterID() == "" || name == StateFile) {
		return nil
	}
	if err != nil {
		return err
	}
	return bolt.VerifyFile(d.File(name))
}

// Guard returns an error if damage makes a library panic, or causes a fault in a mapped file. It
// covers only the calling goroutine, so each goroutine that touches a file needs its own Guard.
func (d *Dir) Guard(name string, remedy string, open func() error) error {
	if err := survive(open); err != nil {
		return d.Damaged(name, err, remedy)
	}
	return nil
}

// survive turns a panic in part, or a fault in a mapped file, into an error. Otherwise an
// unreadable page would crash the process.
func survive(part func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("it is damaged, or cannot be read: %v", cause)
		}
	}()
	return part()
}
