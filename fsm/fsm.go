package fsm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Config of an FSM.
type Config struct {
	// Dir holds the state file; it is created when missing.
	Dir string
	// HistoryEntries and HistoryBytes bound the change events kept for
	// watchers.
	HistoryEntries, HistoryBytes int
	Logger                       *slog.Logger
	Metrics                      *metrics.Set
	// OnFault is called once when the state can no longer be trusted: the node
	// must stop. It must not block.
	OnFault func(error)
	// OnRestored is called when a backup has replaced the state. Work that started with the old
	// state must stop. It must not block.
	OnRestored func()
	// BootID identifies the running kernel; if empty, it is read from the system. Tests set it.
	BootID string
	// Fault is for tests: a disk that fails.
	Fault bolt.Fault
}

// DefaultConfig keeps a few minutes of changes.
func DefaultConfig(dir string) Config {
	return Config{Dir: dir, HistoryEntries: 100_000, HistoryBytes: 64 << 20}
}

// stateFile is the name of the bbolt file in Config.Dir.
const stateFile = "state.db"

// FSM is the replicated state: a bbolt file, the machine that applies commands
// to it, and the history of its changes. It implements raft.FSM and
// raft.BatchingFSM; the response to a log entry is a []storage.Result, one per
// packed proposal, or an error after a fault.
type FSM struct {
	cfg     Config
	db      *bolt.DB
	machine *Machine
	history *storage.History
	applied appliedIndex
	mark    bootMark
	metrics fsmMetrics

	// clusterID never changes once it is minted; "" before.
	clusterID atomic.Pointer[string]
	rights    settledRights

	faultMu sync.Mutex
	fault   error

	closeOnce sync.Once
	closeErr  error
}

var _ raft.BatchingFSM = (*FSM)(nil)

// Open opens the state in cfg.Dir. A file that may have lost writes with the
// power is discarded: PrepareForStart and the log rebuild it.
func Open(cfg Config) (*FSM, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.OnFault == nil {
		cfg.OnFault = func(error) {}
	}
	if cfg.OnRestored == nil {
		cfg.OnRestored = func() {}
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("open state: %w", err)
	}
	path := filepath.Join(cfg.Dir, stateFile)
	mark, err := openBootMark(cfg.Dir, cfg.BootID)
	if err != nil {
		return nil, err
	}
	mark.fault = cfg.Fault
	if err := discardUntrusted(path, mark, cfg.Logger); err != nil {
		return nil, err
	}
	if err := mark.setRunning(); err != nil {
		return nil, err
	}
	f := &FSM{cfg: cfg, machine: NewMachine(), mark: mark}
	f.db, err = bolt.Open(bolt.Config{
		Path: path, InitialMmapSize: bolt.DefaultInitialMmapSize, Fault: cfg.Fault,
		OnFailure: func(err error) { _ = f.fail(err) },
	})
	if err != nil {
		return nil, err
	}
	index, err := f.reload()
	if err != nil {
		return nil, errors.Join(err, f.db.Close())
	}
	f.history = storage.NewHistory(cfg.HistoryEntries, cfg.HistoryBytes, index)
	f.applied.advance(index)
	f.metrics.register(cfg.Metrics, f)
	return f, nil
}

// reload rebuilds the applier's in-memory data from the file, and returns the file's index.
func (f *FSM) reload() (index uint64, err error) {
	err = f.db.View(func(r storage.Reader, m bolt.Meta) error {
		if err := f.machine.Load(r); err != nil {
			return err
		}
		if err := f.learnClusterID(r); err != nil {
			return err
		}
		rights, err := storage.AccessIndex(r)
		if err != nil {
			return err
		}
		f.rights.settle(rights)
		index = m.Index
		return nil
	})
	return index, err
}

func (f *FSM) learnClusterID(r storage.Reader) error {
	value, err := r.Get(storage.ClusterIDKey)
	id := string(value)
	f.clusterID.Store(&id)
	return err
}

// AppliedIndex is the index applied last.
func (f *FSM) AppliedIndex() uint64 { return f.applied.load() }

// WaitApplied blocks until index is applied. It fails with ctx's cause, or with
// storage.ErrClosed.
func (f *FSM) WaitApplied(ctx context.Context, index uint64) error {
	return f.applied.wait(ctx, index)
}

// Digest returns the digest of all replicated keys, and its index; "" and 0 when the state is
// closed. It first hashes what was written since the last call.
func (f *FSM) Digest() (digest string, index uint64) {
	d, index, err := f.db.Digest()
	if err != nil {
		if !errors.Is(err, storage.ErrClosed) {
			_ = f.fail(fmt.Errorf("count the digest: %w", err))
		}
		return "", 0
	}
	return d.String(), index
}

// ClusterID is the id that the cluster's first entry minted; "" before.
func (f *FSM) ClusterID() string { return *f.clusterID.Load() }

// EndWaits makes current and future calls of WaitApplied fail with storage.ErrClosed, unless their
// index is already applied. Call it when nothing will be applied anymore.
func (f *FSM) EndWaits() { f.applied.close() }

// View calls fn with a consistent view and returns the index that it shows.
func (f *FSM) View(fn func(storage.Reader) error) (index uint64, err error) {
	err = f.db.View(func(r storage.Reader, m bolt.Meta) error {
		index = m.Index
		return fn(r)
	})
	return index, err
}

// Watch opens a stream of changes.
func (f *FSM) Watch(opts storage.WatchOptions) (storage.Watcher, error) {
	return f.history.Watch(opts)
}

// Close stops watchers and waiters, syncs the file and marks it clean, so that the next Open may
// trust it. After a fault, or if the sync fails, it marks the file as suspect. Raft must be shut
// down first.
func (f *FSM) Close() error { return f.CloseWithin(context.Background()) }

// CloseWithin is like Close, but gives up syncing when ctx is done. The mark then stays as it was
// while the file was open: the next Open continues from the file, or rebuilds it after a power
// loss.
func (f *FSM) CloseWithin(ctx context.Context) error {
	f.closeOnce.Do(func() {
		f.history.Close()
		f.applied.close()
		f.metrics.unregister()
		var synced bool
		synced, f.closeErr = f.db.CloseWithin(ctx)
		switch {
		case f.closeErr != nil || f.faulted() != nil:
			f.closeErr = errors.Join(f.closeErr, f.mark.setSuspect())
		case synced:
			f.closeErr = f.mark.setClean()
		default:
			f.cfg.Logger.Warn("state file not synced in time; after a reboot it is rebuilt from snapshot and log")
		}
	})
	return f.closeErr
}

// fail records the first fault and announces it.
func (f *FSM) fail(err error) error {
	f.faultMu.Lock()
	first := f.fault == nil
	if first {
		f.fault = err
	}
	f.faultMu.Unlock()
	if first {
		f.cfg.Logger.Error("state machine stopped", "err", err)
		f.cfg.OnFault(err)
	}
	return err
}

func (f *FSM) faulted() error {
	f.faultMu.Lock()
	defer f.faultMu.Unlock()
	return f.fault
}
