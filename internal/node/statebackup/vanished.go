package statebackup

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
)

// If a network share is unmounted, the next backup is written to the local disk under the mount point, and succeeds.
// The only sign of the problem is that the previous backup is missing, so this file checks for that.

// lastBackups remembers the name of the newest backup that this node has created or listed at each destination. The
// names are also saved in a file, because a network share is most likely to be missing after a reboot. If that file is
// lost, the only consequence is a missed warning.
type lastBackups struct {
	// path is the file in which the names are saved. If it is empty, they are not saved.
	path string

	// mu guards the file and names, which is nil until the file was read.
	mu    sync.Mutex
	names map[string]string
}

// at returns the last backup at a destination, if one is known.
func (l *lastBackups) at(d destination.Destination) (_ destination.File, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read()
	return destination.ParseName(l.names[d.String()], 0)
}

// note sets the name of the last backup at a destination; "" forgets it.
func (l *lastBackups) note(d destination.Destination, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.read(); l.names[d.String()] == name {
		return
	}
	l.names[d.String()] = name
	if content, err := json.Marshal(l.names); err == nil && l.path != "" {
		_ = namedfile.Write(l.path, 0o600, namedfile.Bytes(content))
	}
}

func (l *lastBackups) read() {
	if l.names != nil {
		return
	}
	content, _ := os.ReadFile(l.path)
	if json.Unmarshal(content, &l.names) != nil || l.names == nil {
		l.names = map[string]string{}
	}
}

// warnIfVanished logs a warning and records an event if files, the listing of d, has neither the last known backup nor
// a newer one.
func (m *Manager) warnIfVanished(ctx context.Context, d destination.Destination, files []destination.File) {
	last, known := m.last.at(d)
	if !known || slices.ContainsFunc(files, func(f destination.File) bool {
		return f.ClusterID == last.ClusterID && destination.NewestFirst(f, last) <= 0
	}) {
		return
	}
	m.last.note(d, "")
	m.deps.Logger.Warn("the last backup is gone", "destination", d.String(), "name", last.Name)
	m.record(ctx, 0, model.Event{Type: model.EventWarning, Reason: ReasonBackupVanished,
		Message: "the last backup, " + last.Name + ", is gone from " + d.String() + "; was a share unmounted, or were files removed?"})
}
