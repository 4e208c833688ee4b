package guard

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// This file is the part of the guard (a sidecar in the data grid's pod) that handles a full volume. A write that fails
// for lack of space can leave half a record in the data grid's journal (write-ahead log). The data grid then either
// refuses all writes, or appends them after the torn record, and its next start truncates the journal at that record.
// So the guard restarts the data grid as soon as space is free again. A later restart would delete the writes that were
// appended in the meantime.

const (
	// restartWindow is a short time after the volume was last seen full. Within it, the guard restarts the data grid
	// even if the journals have grown, although that may lose acknowledged writes.
	restartWindow = 2 * time.Second
	// The guard restarts the data grid at most maxRestarts times within backoffPeriod. The kubelet delays the third
	// restart within that period by 20 s, and doubles the delay for each further one.
	maxRestarts, backoffPeriod = 3, 10 * time.Minute
	// memoryFile is where the current incident is saved. A file in /dev/shm survives a restart of the guard's
	// container, disappears with the pod, and needs no disk space.
	memoryFile = "/dev/shm/oprc-pm-guard"
)

// incident records that the volume was full while a given process of the data grid ran.
type incident struct {
	Process process
	// Journals is the disk space that the journals occupied when the volume was last full. Missed means that the moment
	// for a safe restart has passed: the journals have taken writes since then, which a restart may delete.
	Journals int64
	Missed   bool
}

// spaceWatch restarts a data grid when its full volume has free space again. It is not safe for concurrent use.
type spaceWatch struct {
	Config
	// These fields give access to the pod's processes and its disk. Tests replace them.
	memory string
	isLow  func() bool
	isFull func(process) bool
	find   func() process
	kill   func(process) error

	incident incident
	fullAt   time.Time
	restarts []time.Time
}

func newSpaceWatch(cfg Config) *spaceWatch {
	w := &spaceWatch{
		Config: cfg, memory: memoryFile, kill: process.kill,
		isLow:  func() bool { return isLow(cfg.Dir) },
		isFull: func(p process) bool { return isFullFor(cfg.Dir, p.User) },
		find:   func() process { return findGrid("/proc", cfg.Dir) },
	}
	w.recall()
	return w
}

// check samples the free space once, restarts the data grid if that is needed and safe, and returns whether the volume
// is or was full.
func (w *spaceWatch) check() model.Fullness {
	isFresh, low := time.Since(w.fullAt) < restartWindow, w.isLow()
	if !low && w.incident == (incident{}) {
		return ""
	}
	grid := w.find()
	if grid != w.incident.Process {
		w.remember(incident{})
	}
	switch {
	case grid.PID == 0:
		return ""
	case w.incident.Missed:
		return model.FullEarlier
	case w.incident.Process == grid && !isFresh && journalBytes(w.Dir) != w.incident.Journals:
		w.Logger.Warn("the data grid has taken writes since its volume was full, and a restart may delete them")
		w.remember(incident{Process: grid, Missed: true})
		return model.FullEarlier
	case low && w.isFull(grid):
		w.remember(incident{Process: grid, Journals: journalBytes(w.Dir)})
		w.fullAt = time.Now()
		return model.FullNow
	case w.incident == incident{}:
		return ""
	case w.restart(grid):
		w.remember(incident{})
		return ""
	}
	return model.FullEarlier
}

// restart kills the data grid so that the kubelet restarts it, and reports whether it did. It does nothing after
// maxRestarts recent restarts, because the kubelet's backoff would keep the data grid down for long.
func (w *spaceWatch) restart(grid process) bool {
	w.restarts = slices.DeleteFunc(w.restarts, func(at time.Time) bool { return time.Since(at) > backoffPeriod })
	if len(w.restarts) >= maxRestarts {
		return false
	}
	w.restarts = append(w.restarts, time.Now())
	if err := w.kill(grid); err != nil {
		w.Logger.Warn("cannot restart the data grid", "err", err)
		return false
	}
	w.Logger.Info("restarted the data grid, because its full volume has room again")
	return true
}

func (w *spaceWatch) remember(now incident) {
	if now == w.incident {
		return
	}
	w.incident = now
	text, _ := json.Marshal(now) // numbers always encode
	if err := os.WriteFile(w.memory, text, 0o600); err != nil {
		w.Logger.Warn("a restart of the guard would forget the full volume", "err", err)
	}
}

func (w *spaceWatch) recall() {
	if text, err := os.ReadFile(w.memory); err == nil {
		_ = json.Unmarshal(text, &w.incident) // a damaged file says nothing
	}
}
