package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// initialPause is how often a node looks whether the first start is over.
const initialPause = 100 * time.Millisecond

// FirstStart tells whether nothing ever happened in a cluster: no documents, no restore, and no
// event but of what became of its nodes meanwhile. One of them may well be lost, or short of disk,
// before the newest backup is there.
func FirstStart(r storage.Reader) (bool, error) {
	if what, err := storage.HoldsDocuments(r); err != nil || what != "" {
		return false, err
	}
	if value, err := r.Get(storage.RestoredKey); err != nil || value != nil {
		return false, err
	}
	first := true
	err := storage.ListEvents(r, storage.EventQuery{}, func(e model.Event, _ []byte) (bool, error) {
		// Behind so many there were others, which are not kept any more.
		first = e.Kind == model.EventAboutNode && e.Sequence <= storage.MaxEvents && !slices.Contains(afterStart, e.Reason)
		return first, nil
	})
	return first && err == nil, err
}

// afterStart are the reasons of events about nodes that there are once the first start is over.
var afterStart = []string{ReasonNoBackup, ReasonRestored, ReasonFailed, ReasonRecovered}

// Undecided says why this node is not ready: its cluster starts for the first time and
// what it is to hold is not there yet. It is "" otherwise.
func (m *Manager) Undecided(ctx context.Context) string {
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
	_, err = m.deps.Store.View(ctx, storage.ReadOptions{Consistency: consistency}, func(r storage.Reader) (err error) {
		first, err = FirstStart(r)
		return err
	})
	return first, err
}

// Hold returns when a leader may begin its work: once what the cluster is to hold at
// its first start is there. It reports false when ctx ended before.
func (m *Manager) Hold(ctx context.Context) bool {
	for m.Undecided(ctx) != "" {
		if !wait.For(ctx, initialPause) {
			return false
		}
	}
	return ctx.Err() == nil
}

// RunInitial restores the newest backup at the first start of the cluster, if this node
// leads it, and returns when the first start is over or ctx ends. It must not be part
// of a leader run: a restore ends those.
func (m *Manager) RunInitial(ctx context.Context) {
	var failed error
	for m.Undecided(ctx) != "" {
		pause := initialPause
		if st := m.deps.Store.Status(); st.Role == storage.RoleLeader && st.Ready {
			if err := m.restoreInitial(ctx); err != nil && ctx.Err() == nil {
				failed = err
				m.deps.Logger.Error("newest backup was not restored; it will be tried again. "+
					"Add a backup that is intact, or turn backup.restore_if_empty off to begin empty", "err", err)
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

// writtenFirst tells whether the cluster holds documents that no restore brought.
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
	left, err := m.candidates(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for len(left) > 0 {
		c := left[0]
		if !c.read {
			// It may bear the name of another one. What is wrong with it shows when it is restored.
			_ = left[0].readHeader(ctx)
			m.newestFirst(left)
			continue
		}
		h, err := m.restoreFrom(ctx, c)
		if err == nil {
			m.begun(ctx, ReasonRestored, fmt.Sprintf("the cluster began with %s of %s: cluster %s at index %d", c.file.Name, c.from, h.ClusterID, h.Index))
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", c.file.Name, err))
		var later *backup.VersionError
		if !backup.Refused(err) || errors.As(err, &later) {
			// Not the backup's fault: an older one would be the wrong one. A node of the release
			// that made it can read it.
			return errors.Join(errs...)
		}
		m.deps.Logger.Error("backup is damaged, the one before is tried", "name", c.file.Name, "err", err)
		left = left[1:]
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	m.begun(ctx, ReasonNoBackup, "the cluster began empty: there is no backup in "+strings.Join(m.Destinations(), " or ")+
		". A backup that comes later needs oprc-pm cluster snapshot restore FILE")
	return nil
}

// begun tells with what the cluster began.
func (m *Manager) begun(ctx context.Context, reason, message string) {
	m.deps.Logger.Info("first start of the cluster", "result", message)
	m.record(ctx, 0, model.Event{Type: model.EventNormal, Reason: reason, Message: message})
}

// candidate is a file that may be the backup to begin with.
type candidate struct {
	from Destination
	file File
	// read says that the file itself was asked, and not only its name.
	read bool
}

// readHeader asks the file what it is.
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

// candidates are all backups, the newest first, whatever their names.
func (m *Manager) candidates(ctx context.Context) ([]candidate, error) {
	var all []candidate
	for _, d := range m.deps.Destinations {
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
					m.deps.Logger.Warn("a file is passed over: it is not a backup", "destination", d.String(), "name", f.Name)
					continue
				case err != nil && !errors.As(err, &damage):
					// It may be the newest.
					return nil, fmt.Errorf("%s: %s: %w", d, f.Name, err)
				}
			}
			all = append(all, c)
		}
	}
	m.newestFirst(all)
	return all, nil
}

// newestFirst sorts backups. Those come last that a clock made which was ahead: they bear a time to
// come, and their cluster has made others since, of later changes.
func (m *Manager) newestFirst(all []candidate) {
	soon := m.deps.Now().Add(clockSkew)
	// How far each cluster was, as those tell that bear no time to come. Where this node's own
	// clock is behind, these are not the last ones.
	reached := map[string]uint64{}
	for _, c := range all {
		if !c.file.CreatedAt.After(soon) {
			reached[c.file.ClusterID] = max(reached[c.file.ClusterID], c.file.Index)
		}
	}
	ahead := func(f File) int {
		if f.CreatedAt.After(soon) && f.Index < reached[f.ClusterID] {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(ahead(a.file), ahead(b.file)), newer(a.file, b.file))
	})
}

// restoreFrom fetches a backup and restores it.
func (m *Manager) restoreFrom(ctx context.Context, c candidate) (backup.Header, error) {
	dir, err := m.cfg.TempDir()
	if err != nil {
		return backup.Header{}, err
	}
	spool, err := newSpool(dir)
	if err != nil {
		return backup.Header{}, err
	}
	defer spool.close()
	source, err := c.from.Open(ctx, c.file.Name)
	if err != nil {
		return backup.Header{}, err
	}
	if err := spool.fill(source); err != nil {
		return backup.Header{}, err
	}
	h, _, err := m.Restore(ctx, spool.file, backup.RestoreOptions{Access: true, AccessStays: func(why string) {
		m.deps.Logger.Warn("only documents were restored", "reason", why)
	}})
	return h, err
}
