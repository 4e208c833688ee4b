package guard

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A write that fails for lack of room can leave half a record in the journal. The data grid then either refuses all
// writes, or appends to the torn record, and its next start cuts the journal there. So it must restart as soon as room
// returns, and must not restart later.

const (
	// freshFor is how long after the volume was last full a restart may cost acknowledged writes.
	freshFor = 2 * time.Second
	// The kubelet delays the third restart within backoffPeriod by 20 s, and doubles that for each further one.
	mostRestarts, backoffPeriod = 3, 10 * time.Minute
	// memoryFile outlives the guard's container, ends with its pod, and needs no room on a disk.
	memoryFile = "/dev/shm/oprc-pm-guard"
)

// incident is a process of the data grid that has seen its volume full.
type incident struct {
	Process process
	// Journals is the journalBytes when the volume was last full. Missed means that the journals have taken writes
	// since then, which a restart may delete.
	Journals int64
	Missed   bool
}

// roomWatch restarts a data grid when its full volume has room again. One goroutine uses it.
type roomWatch struct {
	Config
	// These are the pod and its disk, which tests replace.
	memory string
	isLow  func() bool
	isFull func(process) bool
	find   func() process
	kill   func(process) error

	incident incident
	fullAt   time.Time
	restarts []time.Time
}

func newRoomWatch(cfg Config) *roomWatch {
	w := &roomWatch{
		Config: cfg, memory: memoryFile, kill: process.kill,
		isLow:  func() bool { return isLow(cfg.Dir) },
		isFull: func(p process) bool { return isFullFor(cfg.Dir, p.User) },
		find:   func() process { return findGrid("/proc", cfg.Dir) },
	}
	w.recall()
	return w
}

// look takes one sample, and acts on it.
func (w *roomWatch) look() model.Fullness {
	isFresh, low := time.Since(w.fullAt) < freshFor, w.isLow()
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

// restart ends the data grid, unless the kubelet would then keep it down for long.
func (w *roomWatch) restart(grid process) bool {
	w.restarts = slices.DeleteFunc(w.restarts, func(at time.Time) bool { return time.Since(at) > backoffPeriod })
	if len(w.restarts) >= mostRestarts {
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

func (w *roomWatch) remember(now incident) {
	if now == w.incident {
		return
	}
	w.incident = now
	text, _ := json.Marshal(now) // numbers always encode
	if err := os.WriteFile(w.memory, text, 0o600); err != nil {
		w.Logger.Warn("a restart of the guard would forget the full volume", "err", err)
	}
}

func (w *roomWatch) recall() {
	if text, err := os.ReadFile(w.memory); err == nil {
		_ = json.Unmarshal(text, &w.incident) // a damaged file says nothing
	}
}
