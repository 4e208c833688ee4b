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

// At its first start, a control plane restores the newest backup, whichever control plane created that backup. A backup
// of a reinstalled, nearly empty control plane would therefore hide the valuable older backups from such a restore.
// This file decides when it is safe to create a backup that no operator has asked for.

const (
	// DefaultInterval is the time between two backups if no operator has configured a schedule.
	DefaultInterval = time.Hour
	// defaultScheduleCheckInterval is how often a node checks whether the backups of the default schedule may begin.
	defaultScheduleCheckInterval = 5 * time.Second
)

// awaitsDocuments reports whether the control plane has no documents to back up and no backup of its own at any
// destination. It also returns true if the store cannot be read.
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

// safeDestinations returns the wanted destinations at which a new backup would not hide another control plane's backup
// from a restore. If it leaves a destination out, it also returns the cause: either the other control plane's backup or
// an error.
//
// A destination that already has a backup of this control plane is never left out, so several control planes can share
// a destination. The remaining destinations are all allowed or all left out, because a restore takes the newest backup
// across all destinations.
func (m *Manager) safeDestinations(ctx context.Context, wanted []destination.Destination) (allowed []destination.Destination, foreign *candidate, _ error) {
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

// foreignNewest returns the newest backup at the given destinations if another control plane created it, unless this
// control plane was restored from that other control plane. Otherwise it returns nil.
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

// isOrigin reports whether the backup f was created by the control plane whose state was restored here. A node that
// keeps its state in memory has no cluster id, so in that case only the restored backup itself can be recognized, by
// its index.
func isOrigin(f destination.File, restored storage.Restored) bool {
	if restored.FromCluster == "" {
		return restored.ID != "" && f.Index == restored.FromIndex
	}
	return f.ClusterID == restored.FromCluster
}

// Warning returns a message that explains why the backups of the default schedule have not begun, or "" if there is
// nothing to report.
func (m *Manager) Warning() string {
	if warning := m.warning.Load(); warning != nil && m.times.Load().IsDefault {
		return *warning
	}
	return ""
}

// RunWarningUpdates keeps the result of Warning up to date, until ctx ends or nothing blocks the default schedule any
// more. Every node runs it, because any node may be asked for the health of the control plane.
func (m *Manager) RunWarningUpdates(ctx context.Context) {
	for len(m.deps.Destinations) > 0 && m.WaitForInitialState(ctx) {
		if !m.deps.Store.Status().Ready {
			wait.For(ctx, initialPause)
			continue
		}
		allowed, foreign, _ := m.safeDestinations(ctx, m.deps.Destinations) // the leader tells of a destination that fails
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
		wait.For(ctx, defaultScheduleCheckInterval)
	}
}
