package statebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// initialPause is the interval at which a node checks whether the control plane's first start (see IsFirstStart) is
// over.
const initialPause = 100 * time.Millisecond

// IsFirstStart reports whether nothing has ever happened in a control plane: it has no documents, has never been
// restored, and has no events except those about its nodes. Node events are ignored because a node may fail or run low
// on disk before the newest backup is restored.
func IsFirstStart(r storage.Reader) (bool, error) {
	if what, err := storage.HoldsDocuments(r); err != nil || what != "" {
		return false, err
	}
	if value, err := r.Get(storage.RestoredKey); err != nil || value != nil {
		return false, err
	}
	first := true
	err := storage.ListEvents(r, storage.EventQuery{}, func(e model.Event, _ []byte) (bool, error) {
		// A sequence above MaxEvents means that earlier events have already been discarded, so this is not the first
		// start.
		first = e.Kind == model.EventAboutNode && e.Sequence <= storage.MaxEvents && !slices.Contains(afterStart, e.Reason)
		return first, nil
	})
	return first && err == nil, err
}

// afterStart lists the reasons of node events that show that the first start is over.
var afterStart = []string{ReasonNoBackup, ReasonRestored, ReasonBackupFailed, ReasonBackupRecovered}

// NotReadyReason returns the reason why this node is not ready, if its control plane is starting for the first time and
// still has to restore the newest backup. Otherwise it returns "".
func (m *Manager) NotReadyReason(ctx context.Context) string {
	if !m.cfg.RestoreIfEmpty {
		return ""
	}
	first, err := m.firstStart(ctx, storage.Stale)
	if err != nil || first {
		return "the newest backup is to be restored first"
	}
	return ""
}

func (m *Manager) firstStart(ctx context.Context, consistency storage.Consistency) (first bool, err error) {
	return storage.Query(ctx, m.deps.Store, storage.ReadOptions{Consistency: consistency}, IsFirstStart)
}

// WaitForInitialState blocks until a leader may start its work, which is once the control plane has its initial
// state. It returns false if ctx ends first.
func (m *Manager) WaitForInitialState(ctx context.Context) bool {
	for m.NotReadyReason(ctx) != "" {
		if !wait.For(ctx, initialPause) {
			return false
		}
	}
	return ctx.Err() == nil
}

// RunInitialRestore restores the newest backup at the control plane's first start, if this node is the leader. It
// returns when the first start is over or ctx ends. It must not be one of the goroutines that a leader starts for its
// term, because a restore cancels those goroutines.
func (m *Manager) RunInitialRestore(ctx context.Context) {
	var failed error
	for m.NotReadyReason(ctx) != "" {
		pause := initialPause
		if st := m.deps.Store.Status(); st.Role == storage.RoleLeader && st.Ready {
			if err := m.restoreInitial(ctx); err != nil && ctx.Err() == nil {
				failed = err
				m.deps.Logger.Error("newest backup was not restored; it will be tried again. "+
					"Add a backup that is intact, or turn backup.restore_if_empty off to start empty", "err", err)
				pause = wait.Jitter(min(m.cfg.Retry, 10*time.Second), 0.2)
			}
		}
		if !wait.For(ctx, pause) {
			return
		}
	}
	if failed != nil && m.writtenFirst(ctx) {
		m.deps.Logger.Warn("no backup was restored, and none will be: a client wrote to the cluster first. "+
			"To replace its state, run oprc-pm cluster snapshot restore FILE --force", "err", failed)
	}
}

// writtenFirst reports whether the control plane holds documents that did not come from a restore.
func (m *Manager) writtenFirst(ctx context.Context) (written bool) {
	_, err := m.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		if restored, err := r.Get(storage.RestoredKey); err != nil || restored != nil {
			return err
		}
		what, err := storage.HoldsDocuments(r)
		written = what != ""
		return err
	})
	return written && err == nil
}

func (m *Manager) restoreInitial(ctx context.Context) error {
	if first, err := m.firstStart(ctx, storage.Linearizable); err != nil || !first {
		return err
	}
	left, err := m.candidates(ctx, m.deps.Destinations, m.deps.Logger)
	if err != nil {
		return err
	}
	var errs []error
	for len(left) > 0 {
		c := left[0]
		if !c.read {
			// The file's name may not match its content, so read the header and sort again. A read error is ignored
			// here, because it recurs when the file is restored.
			_ = left[0].readHeader(ctx)
			m.newestFirst(left)
			continue
		}
		h, lacking, err := m.restoreFrom(ctx, c)
		if err == nil {
			m.reportFirstStart(ctx, ReasonRestored, fmt.Sprintf("the cluster began with %s of %s: cluster %s at index %d", c.file.Name, c.from, h.ClusterID, h.Index))
			if len(lacking) > 0 {
				m.deps.Logger.Warn("backup lacks modules: apply or build them again", "name", c.file.Name, "modules", lacking)
				m.record(ctx, 0, model.Event{Type: model.EventAlarm, Reason: ReasonRestored, Message: fmt.Sprintf(
					"%s came without %s, which you must apply or build again: %s", c.file.Name, model.Counted(len(lacking), "module"), strings.Join(lacking, ", "))})
			}
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", c.file.Name, err))
		if _, ok := errors.AsType[*backup.VersionError](err); !backup.Refused(err) || ok {
			// The backup is not damaged, so falling back to an older backup would be wrong. If its format version is
			// unsupported, a node of the release that created the backup can still read it.
			return errors.Join(errs...)
		}
		m.deps.Logger.Error("backup is damaged, trying the previous one", "name", c.file.Name, "err", err)
		left = left[1:]
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	m.reportFirstStart(ctx, ReasonNoBackup, "the cluster began empty: there is no backup in "+strings.Join(m.Destinations(), " or ")+
		". A backup that comes later needs oprc-pm cluster snapshot restore FILE")
	return nil
}

// reportFirstStart logs, and records as an event, whether the control plane started empty or from a backup.
func (m *Manager) reportFirstStart(ctx context.Context, reason, message string) {
	m.deps.Logger.Info("first start of the cluster", "result", message)
	m.record(ctx, 0, model.Event{Type: model.EventNormal, Reason: reason, Message: message})
}

// candidate is a file that may be the backup to start from.
type candidate struct {
	from destination.Destination
	file destination.File
	// read is true if the file's header was read, and not only its name.
	read bool
}

// readHeader reads the file's header.
func (c *candidate) readHeader(ctx context.Context) error {
	c.read = true
	source, err := c.from.Open(ctx, c.file.Name)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // only read
	h, err := backup.ReadHeader(source)
	if err == nil {
		c.file.ClusterID, c.file.CreatedAt, c.file.Index = h.ClusterID, h.CreatedAt, h.Index
	}
	return err
}

// candidates returns all backups at the destinations, regardless of their file names, newest first. It logs a warning
// for each file that is not a backup.
func (m *Manager) candidates(ctx context.Context, destinations []destination.Destination, logger *slog.Logger) ([]candidate, error) {
	var all []candidate
	for _, d := range destinations {
		files, err := d.ListAll(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", d, err)
		}
		for _, f := range files {
			c := candidate{from: d, file: f}
			if f.ClusterID == "" {
				var damage *backup.DamagedError
				switch err := c.readHeader(ctx); {
				case errors.Is(err, backup.ErrNoBackup):
					logger.Warn("skipping a file: it is not a backup", "destination", d.String(), "name", f.Name)
					continue
				case err != nil && !errors.As(err, &damage):
					// The unreadable file may be the newest backup, so it must not be skipped.
					return nil, fmt.Errorf("%s: %s: %w", d, f.Name, err)
				}
			}
			all = append(all, c)
		}
	}
	m.newestFirst(all)
	return all, nil
}

// newestFirst sorts backups, newest first. Backups made with a clock that was ahead come last:
// their time is in the future, and their control plane has since made other backups with later
// changes.
func (m *Manager) newestFirst(all []candidate) {
	soon := m.deps.Now().Add(clockSkew)
	// reached holds the highest log index of each control plane among the backups whose time is not in the future. If
	// this node's own clock is behind, good backups also seem to be in the future. Their indexes are not below reached,
	// so they are not moved to the end.
	reached := map[string]uint64{}
	for _, c := range all {
		if !c.file.CreatedAt.After(soon) {
			reached[c.file.ClusterID] = max(reached[c.file.ClusterID], c.file.Index)
		}
	}
	ahead := func(f destination.File) int {
		if f.CreatedAt.After(soon) && f.Index < reached[f.ClusterID] {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(ahead(a.file), ahead(b.file)), destination.NewestFirst(a.file, b.file))
	})
}

// restoreFrom fetches a backup and restores it. lacking lists the WebAssembly modules that the backup refers to, but
// that could not be restored with it.
func (m *Manager) restoreFrom(ctx context.Context, c candidate) (h backup.Header, lacking []string, err error) {
	dir, err := m.cfg.TempDir()
	if err != nil {
		return h, nil, err
	}
	spool, err := newSpool(dir)
	if err != nil {
		return h, nil, err
	}
	defer spool.close()
	source, err := c.from.Open(ctx, c.file.Name)
	if err != nil {
		return h, nil, err
	}
	if err := spool.fill(source); err != nil {
		return h, nil, err
	}
	// Restore the modules first, because nothing retries this restore once the documents are back.
	if lacking, err = m.restoreModules(ctx, c, spool); err != nil {
		return h, nil, err
	}
	h, _, err = m.Restore(ctx, spool.file, backup.RestoreOptions{Access: true, AccessStays: func(why string) {
		m.deps.Logger.Warn("only documents were restored", "reason", why)
	}})
	return h, lacking, err
}
