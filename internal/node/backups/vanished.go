package backups

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// noticeLoss warns if the files of a destination lack the last backup that this node has seen there, and any later
// one. If a share is unmounted, the next backup would otherwise go to the disk below it in silence.
func (m *Manager) noticeLoss(ctx context.Context, d Destination, files []File) {
	seen, known := m.lastSeen.Load(d.String())
	if !known {
		return
	}
	last := seen.(File)
	if slices.ContainsFunc(files, func(f File) bool { return f.ClusterID == last.ClusterID && newer(f, last) <= 0 }) {
		return
	}
	m.lastSeen.Delete(d.String())
	m.deps.Logger.Warn("the last backup is gone", "destination", d.String(), "name", last.Name)
	m.record(ctx, 0, model.Event{Type: model.EventWarning, Reason: ReasonVanished,
		Message: "the last backup, " + last.Name + ", is gone from " + d.String() + "; was a share unmounted, or were files removed?"})
}
