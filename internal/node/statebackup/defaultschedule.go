package statebackup

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// The first start of a control plane restores the newest backup, whoever has made it. So a backup of a reinstalled,
// nearly empty control plane would hide the real ones. This file says when a backup that nobody has asked for may
// be made.

const (
	// DefaultInterval is the time between two backups of the default schedule.
	DefaultInterval = time.Hour
	// beginLook is how often a node looks whether the default schedule may begin.
	beginLook = 5 * time.Second
)

// awaitsDocuments reports whether the control plane has nothing to back up, and has never had a backup. It also
// does that if it can't tell.
func (m *Manager) awaitsDocuments(ctx context.Context) bool {
	what, err := storage.Query(ctx, m.deps.Store, storage.ReadOptions{Consistency: storage.Stale}, storage.HoldsDocuments)
	return err != nil || what == "" && !slices.ContainsFunc(m.deps.Destinations, func(d destination.Destination) bool {
		files, _ := d.List(ctx) // a failure matters only when there is something to back up
		return slices.ContainsFunc(files, m.isOwn)
	})
}

func (m *Manager) isOwn(f destination.File) bool {
	return f.ClusterID == m.deps.Store.Status().ClusterID
}

// hidingNothing returns those of the wanted destinations at which a new backup would hide no other. If it leaves one
// out, it returns either the backup of another control plane that is the cause, or an error.
//
// A destination that already has a backup of this control plane is never left out, so several control planes can
// share one. All others wait together, because a restore takes the newest backup of all destinations.
func (m *Manager) hidingNothing(ctx context.Context, wanted []destination.Destination) (allowed []destination.Destination, foreign *candidate, _ error) {
	var begun, fresh []destination.Destination
	for _, d := range m.deps.Destinations {
		files, _ := d.List(ctx) // foreignNewest tells of a failure
		if slices.ContainsFunc(files, m.isOwn) {
			begun = append(begun, d)
		} else {
			fresh = append(fresh, d)
		}
	}
	foreign, err := m.foreignNewest(ctx, fresh)
	if foreign == nil && err == nil {
		begun = append(begun, fresh...)
	}
	return slices.DeleteFunc(begun, func(d destination.Destination) bool { return !slices.Contains(wanted, d) }), foreign, err
}

// foreignNewest returns the newest backup at some destinations, if it is of another control plane, from which this
// one was not restored.
func (m *Manager) foreignNewest(ctx context.Context, destinations []destination.Destination) (*candidate, error) {
	all, err := m.candidates(ctx, destinations, slog.New(slog.DiscardHandler))
	if len(all) == 0 {
		return nil, err
	}
	var restored storage.Restored
	_, err = m.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		restored, _, err = storage.ReadRestored(r)
		return err
	})
	// A file without a time is damaged, and sorts last.
	if newest := all[0].file; err != nil || newest.CreatedAt.IsZero() || isOrigin(newest, restored) || m.isOwn(newest) {
		return nil, err
	}
	return &all[0], nil
}

// isOrigin reports whether a backup is of the control plane from which a restore came. The state of a node in memory
// has no id, so only the restored backup itself is known then.
func isOrigin(f destination.File, restored storage.Restored) bool {
	if restored.FromCluster == "" {
		return restored.ID != "" && f.Index == restored.FromIndex
	}
	return f.ClusterID == restored.FromCluster
}

// Warning says why the default schedule does not begin, or returns "".
func (m *Manager) Warning() string {
	if warning := m.warning.Load(); warning != nil && m.times.Load().IsDefault {
		return *warning
	}
	return ""
}

// KeepWarning keeps Warning up to date, until ctx ends or nothing holds the default schedule back. Every node runs
// it, because any of them may be asked for the health of the control plane.
func (m *Manager) KeepWarning(ctx context.Context) {
	for len(m.deps.Destinations) > 0 && m.Hold(ctx) {
		if !m.deps.Store.Status().Ready {
			wait.For(ctx, initialPause)
			continue
		}
		allowed, foreign, _ := m.hidingNothing(ctx, m.deps.Destinations) // the leader tells of a destination that fails
		switch {
		case foreign != nil:
			m.warning.Store(new(fmt.Sprintf("the state is not backed up each hour, because the newest backup in %s, %s, is of another control plane, "+
				"and new ones would hide it from a restore. Restore it, or begin the backups with oprc-pm cluster snapshot run", foreign.from, foreign.file.Name)))
		case len(allowed) == len(m.deps.Destinations):
			m.warning.Store(nil)
			if !m.awaitsDocuments(ctx) { // until then, somebody may still copy a backup there
				return
			}
		}
		wait.For(ctx, beginLook)
	}
}
