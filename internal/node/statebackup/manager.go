package statebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// Config holds the settings of a Manager.
type Config struct {
	// Schedule can be changed later with Reschedule.
	Schedule
	// Retry is the pause after a failed backup.
	Retry time.Duration
	// RestoreIfEmpty restores the newest backup at a control plane's first start.
	RestoreIfEmpty bool
	// Node, Release, Driver and ModuleURL are recorded in the header of each backup. TempDir returns the directory for
	// temporary copies of backups.
	Node, Release, Driver, ModuleURL string
	TempDir                          func() (string, error)
	// LastBackupsFile is the path of a file that remembers the name of each destination's last backup across restarts.
	// If it is empty, the names are kept only in memory.
	LastBackupsFile string
}

// Schedule sets when backups are created and which ones are kept.
type Schedule struct {
	// Interval is the time between scheduled backups; 0 turns them off.
	Interval time.Duration
	// IsDefault is true for the default schedule, which applies if no operator has configured one. See
	// defaultschedule.go.
	IsDefault bool
	// Count and Age limit how many backups of this control plane are kept at a destination, and for
	// how long; 0 means no limit. The newest is always kept.
	Count int
	Age   time.Duration
}

// DefaultRetry is the default of Config.Retry.
const DefaultRetry = time.Minute

// Store is the subset of storage.Store that is needed to create and restore backups.
type Store interface {
	backup.Source
	backup.Target
}

// Deps holds the dependencies of a Manager. Now may be nil.
type Deps struct {
	Store        Store
	Modules      ModuleStore
	Destinations []destination.Destination
	Logger       *slog.Logger
	Metrics      *metrics.Set
	Now          func() time.Time
	// OnBackupStored, if not nil, is called for each backup stored at a destination.
	OnBackupStored func(model.StoredBackup)
}

// Manager creates and restores backups, and maintains the destinations. It is safe for concurrent
// use.
type Manager struct {
	cfg     Config
	times   atomic.Pointer[schedule]
	deps    Deps
	metrics *managerMetrics
	// running is a semaphore that is held while a backup is written to the destinations. It is not
	// a mutex, because a leader that is deposed while waiting for it must be able to stop waiting.
	running  chan struct{}
	progress progress
	// verified caches which copies of WebAssembly modules at the destinations have had their hash checked. It is
	// guarded by the running semaphore.
	verified map[string]verifiedCopy
	last     lastBackups
	// warning is the result of Warning.
	warning atomic.Pointer[string]
}

// New creates a manager. It does no I/O.
func New(cfg Config, deps Deps) *Manager {
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if cfg.Retry <= 0 {
		cfg.Retry = DefaultRetry
	}
	if cfg.TempDir == nil {
		cfg.TempDir = func() (string, error) { return "", nil }
	}
	m := &Manager{cfg: cfg, deps: deps, running: make(chan struct{}, 1), verified: map[string]verifiedCopy{}, last: lastBackups{path: cfg.LastBackupsFile}}
	m.Reschedule(cfg.Schedule)
	m.metrics = newManagerMetrics(deps.Metrics, func() time.Duration { return m.times.Load().Interval }, deps.Now)
	return m
}

// Close closes the connections to the destinations.
func (m *Manager) Close() {
	for _, d := range m.deps.Destinations {
		d.Close()
	}
}

// Save writes a backup to w. If begin is not nil, it is called with the backup's header before anything is written.
func (m *Manager) Save(ctx context.Context, w io.Writer, consistency storage.Consistency, begin func(backup.Header) error) error {
	_, err := m.save(ctx, w, consistency, begin)
	return err
}

func (m *Manager) save(ctx context.Context, w io.Writer, consistency storage.Consistency, begin func(backup.Header) error) (backup.Header, error) {
	dir, err := m.cfg.TempDir()
	if err != nil {
		return backup.Header{}, err
	}
	return backup.Save(ctx, m.deps.Store, w, backup.SaveOptions{
		Consistency: consistency, Node: m.cfg.Node, Release: m.cfg.Release, Driver: m.cfg.Driver, ModuleURL: m.cfg.ModuleURL,
		At: m.deps.Now().UTC().Truncate(time.Second), Dir: dir, Begin: begin,
	})
}

// Restore replaces the control plane's state with a backup.
func (m *Manager) Restore(ctx context.Context, file io.ReadSeeker, opts backup.RestoreOptions) (backup.Header, storage.Result, error) {
	h, result, err := backup.Restore(ctx, m.deps.Store, file, opts)
	if err == nil {
		m.deps.Logger.Info("backup was restored", "index", result.Index, "from_cluster", h.ClusterID, "from_index", h.Index, "keys", h.Keys)
	}
	return h, result, err
}

func (m *Manager) configured() error {
	if len(m.deps.Destinations) == 0 {
		return model.Errorf(model.CodeFailedPrecondition, "no destination for backups is configured (backup.directory, backup.s3)")
	}
	return nil
}

// Destinations returns the names of the destinations, without credentials.
func (m *Manager) Destinations() []string {
	names := make([]string, len(m.deps.Destinations))
	for i, d := range m.deps.Destinations {
		names[i] = d.String()
	}
	return names
}

// List returns the backups at the destinations, newest first.
func (m *Manager) List(ctx context.Context) ([]model.StoredBackup, error) {
	if err := m.configured(); err != nil {
		return nil, err
	}
	var list []model.StoredBackup
	for _, d := range m.deps.Destinations {
		files, err := d.List(ctx)
		if err != nil {
			return nil, &model.Error{Code: model.CodeUnavailable, Message: fmt.Sprintf("%s: %v", d, err), Err: err}
		}
		for _, f := range files {
			list = append(list, m.stored(d, f))
		}
	}
	slices.SortStableFunc(list, func(a, b model.StoredBackup) int { return b.CreatedAt.Compare(a.CreatedAt) })
	return list, nil
}

func (m *Manager) stored(d destination.Destination, f destination.File) model.StoredBackup {
	return model.StoredBackup{
		Name: f.Name, Destination: d.String(), CreatedAt: f.CreatedAt, Index: f.Index, Size: f.Size, ClusterID: f.ClusterID,
		OutsideSchedule: !m.times.Load().counts(f),
	}
}

// Run creates a backup now, at every destination.
func (m *Manager) Run(ctx context.Context) ([]model.StoredBackup, error) {
	if err := m.configured(); err != nil {
		return nil, err
	}
	for _, d := range m.deps.Destinations {
		if _, known := m.last.at(d); !known {
			continue
		}
		if files, err := d.List(ctx); err == nil { // the backup will tell of a destination that fails
			m.warnIfVanished(ctx, d, files)
		}
	}
	made, err := m.runAt(ctx, m.deps.Destinations, destination.TriggerExplicit, true)
	if err != nil {
		return nil, &model.Error{Code: model.CodeUnavailable, Message: err.Error(), Err: err}
	}
	m.warning.Store(nil) // the default schedule has begun
	return made, nil
}

// runAt creates a backup at each of the given destinations in turn. A failure at one destination does not affect the
// others. If thorough is true, runAt verifies the stored copies of modules again, even those that it verified recently.
func (m *Manager) runAt(ctx context.Context, destinations []destination.Destination, kind destination.Trigger, thorough bool) ([]model.StoredBackup, error) {
	select {
	case m.running <- struct{}{}:
		defer func() { <-m.running }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for the backup in progress: %w", context.Cause(ctx))
	}
	defer m.progress.end()
	maps.DeleteFunc(m.verified, func(_ string, c verifiedCopy) bool { return thorough || m.deps.Now().Sub(c.at) > verifyEvery })
	var made []model.StoredBackup
	var errs []error
	for _, d := range destinations {
		started := time.Now()
		file, err := m.runOne(ctx, d, kind)
		m.metrics.count(err, file.Size, m.deps.Now(), time.Since(started))
		if err != nil {
			m.deps.Logger.Error("backup failed", "destination", d.String(), "err", err)
			errs = append(errs, fmt.Errorf("%s: %w", d, err))
			continue
		}
		m.deps.Logger.Info("backup was made and read back", "destination", d.String(), "name", file.Name,
			"index", file.Index, "size", file.Size, "dur", time.Since(started))
		m.last.note(d, file.Name)
		made = append(made, m.stored(d, file))
		if m.deps.OnBackupStored != nil {
			m.deps.OnBackupStored(m.stored(d, file))
		}
	}
	return made, errors.Join(errs...)
}

// runOne creates one backup, reads it back, and removes the backups that exceed the retention
// limits.
func (m *Manager) runOne(ctx context.Context, to destination.Destination, kind destination.Trigger) (destination.File, error) {
	d := &watched{Destination: to, progress: &m.progress, since: m.deps.Now()}
	read := d.begin(model.BackupReads)
	dir, err := m.cfg.TempDir()
	if err != nil {
		return destination.File{}, err
	}
	spool, err := newSpool(dir)
	if err != nil {
		return destination.File{}, err
	}
	defer spool.close()
	// The file name depends on the backup's header, so write the backup to a temporary file first.
	h, err := m.save(ctx, io.MultiWriter(spool.file, read), storage.Linearizable, nil)
	if err != nil {
		return destination.File{}, err
	}
	id := m.deps.Store.Status().ClusterID
	file, ok := destination.ParseName(destination.FileName(id, h, kind), 0)
	if !ok {
		return destination.File{}, fmt.Errorf("cluster id %q cannot be part of a file name", id)
	}
	if file.Size, err = spool.size(); err != nil {
		return file, err
	}
	// Save the modules first, so that a backup is complete as soon as it is visible. If saving the modules fails, the
	// documents are still worth saving.
	unsaved := m.saveModules(ctx, to, spool)
	err = d.Put(ctx, file.Name, file.Size, func(w io.Writer) error {
		_, err := spool.copyTo(w)
		return err
	})
	if err != nil {
		return file, err
	}
	if bad, err := verify(ctx, d, file.Name, h); err != nil {
		if bad {
			// The file differs from what was written, and must not be mistaken for a backup.
			return file, errors.Join(err, d.Remove(ctx, file.Name))
		}
		return file, fmt.Errorf("%s was written and is kept, but could not be checked: %w", file.Name, err)
	}
	if err := m.prune(ctx, to, file, unsaved == nil); err != nil {
		// The backup succeeded, so a failure to remove old backups is only logged. Some destinations do not allow
		// deletes, and expire files by their own rules.
		m.metrics.unremoved.Inc()
		m.deps.Logger.Warn("old backups were not removed", "destination", d.String(), "err", err)
	}
	if unsaved != nil {
		return file, fmt.Errorf("%s was written and is kept, but lacks modules: %w", file.Name, unsaved)
	}
	return file, nil
}

// maxReadBackAttempts is the maximum number of attempts to read a backup back.
const maxReadBackAttempts = 3

// verify reads a whole backup and compares it with what was written. The backup counts as bad only
// after two complete reads that both differ. A read that was cut off, by either side or by the
// network, proves nothing about the backup.
func verify(ctx context.Context, d destination.Destination, name string, want backup.Header) (bad bool, err error) {
	wrong := 0
	for range maxReadBackAttempts {
		var cut bool
		if cut, err = readAgain(ctx, d, name, want); err == nil {
			return false, nil
		}
		if !cut {
			wrong++
		}
		if wrong == 2 || ctx.Err() != nil {
			break
		}
	}
	return wrong == 2, fmt.Errorf("read backup again: %w", err)
}

// readAgain reads a backup once. cut is true if the read did not reach the end.
func readAgain(ctx context.Context, d destination.Destination, name string, want backup.Header) (cut bool, err error) {
	source, err := d.Open(ctx, name)
	if err != nil {
		return true, err
	}
	watched := &watchedReader{Reader: source}
	got, err := backup.Inspect(watched)
	err = errors.Join(err, source.Close())
	if watched.err != nil {
		return true, errors.Join(watched.err, err)
	}
	if err == nil && (got.Digest != want.Digest || got.Index != want.Index || got.ClusterID != want.ClusterID) {
		err = fmt.Errorf("it is from cluster %s at index %d, not from %s at %d", got.ClusterID, got.Index, want.ClusterID, want.Index)
	}
	return false, err
}

// watchedReader remembers any error other than io.EOF.
type watchedReader struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// prune removes this control plane's backups that exceed the retention limits. It always keeps newest, which has just
// been read back. whole says whether newest has all its modules. If not, prune also keeps the most recent backup that
// has them.
//
// The count limit applies only to backups of the same kind (destination.Trigger) as newest. Hourly and revocation backups
// of another kind still expire by age, because no further backup of their kind may ever be created.
func (m *Manager) prune(ctx context.Context, d destination.Destination, newest destination.File, whole bool) error {
	files, err := d.List(ctx)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(f destination.File) bool {
		return f.ClusterID != newest.ClusterID || f.Name == newest.Name || destination.NewestFirst(f, newest) < 0 || f.Trigger == destination.TriggerExplicit && newest.Trigger != destination.TriggerExplicit
	})
	slices.SortFunc(files, destination.NewestFirst)
	times := m.times.Load()
	count := 1
	for _, f := range files {
		if f.Trigger == newest.Trigger {
			count++
		}
		tooMany := times.Count > 0 && f.Trigger == newest.Trigger && count > times.Count
		tooOld := times.Age > 0 && newest.CreatedAt.Sub(f.CreatedAt) > times.Age
		if !whole {
			if whole, err = m.isWhole(ctx, d, f); err != nil {
				return err
			} else if whole {
				continue
			}
		}
		if !tooMany && !tooOld {
			continue
		}
		if err := d.Remove(ctx, f.Name); err != nil {
			return err
		}
		m.metrics.removed.Inc()
		m.deps.Logger.Info("old backup was removed", "destination", d.String(), "name", f.Name)
	}
	return nil
}
