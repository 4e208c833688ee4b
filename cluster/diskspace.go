package cluster

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
)

// DiskSpace is the space on a disk, in bytes.
type DiskSpace = datadir.Space

// diskState classifies a disk by its free space.
type diskState int32

const (
	diskOK diskState = iota
	diskAlarm
	diskFull // too little to write
)

func (s diskState) String() string { return [...]string{"ok", "short", "full"}[s] }

// peerDisk is the disk status that a node reports to the leader.
type peerDisk struct {
	DiskSpace
	State diskState
	// Stalled is true while a write hangs.
	Stalled bool `json:",omitempty"`
	// Vanished is the path that was deleted while the node was running. State is diskFull then.
	Vanished string `json:",omitempty"`
}

// diskGuard tracks the free space on the data directory's disk.
type diskGuard struct {
	cfg     atomic.Pointer[config.Disk]
	dir     *datadir.Dir
	look    func(path string) (DiskSpace, error)
	logger  *slog.Logger
	refused *metrics.Counter

	// reserveSpace reserves the space that the log needs next; short reports that this failed.
	reserveSpace func() error
	short        func() bool

	state atomic.Int32
	space atomic.Pointer[DiskSpace]
	// vanished is the path of required data that has disappeared, or nil.
	vanished atomic.Pointer[string]
	// refusal is why the leader refuses writes, nil while it does not.
	refusal atomic.Pointer[string]
	// stall says why writes hang, if the disks of most voters have stalled. Only the leader sets it.
	stall atomic.Pointer[string]

	mu      sync.Mutex // guards reserve, and allows one check at a time
	reserve bool
}

func newDiskGuard(cfg config.Disk, dir *datadir.Dir, look func(string) (DiskSpace, error), set *metrics.Set, logger *slog.Logger) *diskGuard {
	if look == nil {
		look = datadir.SpaceOf
	}
	g := &diskGuard{dir: dir, look: look, logger: logger, reserveSpace: func() error { return nil }, short: func() bool { return false },
		refused: set.GetOrCreateCounter("oprc_disk_writes_refused_total")}
	g.cfg.Store(&cfg)
	g.space.Store(&DiskSpace{})
	set.GetOrCreateGauge("oprc_disk_available_bytes", func() float64 { return float64(g.space.Load().Free) })
	set.GetOrCreateGauge("oprc_disk_total_bytes", func() float64 { return float64(g.space.Load().Total) })
	set.GetOrCreateGauge("oprc_disk_state", func() float64 { return float64(g.state.Load()) })
	return g
}

// watch makes the guard manage the log's reserved space.
func (g *diskGuard) watch(stores *datadir.Stores) {
	g.reserveSpace, g.short = stores.ReserveSpace, stores.Short
}

// shortInterval is the check interval for a disk with little space. Such a disk may fill up in
// seconds, and an operator who frees space is waiting for writes to resume.
const shortInterval = time.Second

func (g *diskGuard) interval() time.Duration {
	const near = 4 // multiple of the alarm threshold
	space := g.space.Load()
	if space.Free >= near*g.alarm(*space) {
		return g.cfg.Load().Interval
	}
	return min(g.cfg.Load().Interval, shortInterval)
}

// full reports whether this node cannot write.
func (g *diskGuard) full() bool { return g.short() || diskState(g.state.Load()) == diskFull }

// run checks the disk until ctx is done.
func (g *diskGuard) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		g.check()
		timer.Reset(g.interval())
	}
}

// check checks the disk once.
func (g *diskGuard) check() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if path := g.dir.Vanished(); path != "" {
		// Writes would go to open files that no restart can find. The node keeps running, because
		// it may hold the last copy of the data.
		if g.vanished.Swap(&path) == nil {
			g.logger.Error("data was deleted or moved while this node was running, so it counts as unable to write. "+
				"If it is the only node, run oprc-pm export before you stop it", "missing", path)
		}
		g.state.Store(int32(diskFull))
		return
	}
	g.vanished.Store(nil)
	space, err := g.look(g.dir.Path)
	if err != nil {
		g.logger.Warn("free space is unknown", "err", err)
		return
	}
	g.space.Store(&space)
	before := diskState(g.state.Load())
	now := g.evaluate(space, before)
	if err := g.reserveSpace(); err != nil {
		now = diskFull
		g.logger.Debug("the log has no room for what comes next", "err", err)
	}
	g.state.Store(int32(now))
	if now != before {
		g.tell(now, space)
	}
	switch {
	case now == diskFull:
		g.release()
	case now == diskOK && g.fits(space):
		g.allocateReserve()
	}
}

func limit(total uint64, percent float64, size uint64) uint64 {
	return min(uint64(float64(total)*percent/100), size)
}

// alarm and refuse return the free space below which a disk is short and full, respectively.
func (g *diskGuard) alarm(space DiskSpace) uint64 {
	cfg := g.cfg.Load()
	return limit(space.Total, cfg.AlarmPercent, cfg.AlarmBytes)
}

func (g *diskGuard) refuse(space DiskSpace) uint64 {
	cfg := g.cfg.Load()
	return limit(space.Total, cfg.RefusePercent, cfg.RefuseBytes)
}

// evaluate keeps a bad state until there is clearly more space, so that releasing the reserve does not
// count as recovery.
func (g *diskGuard) evaluate(space DiskSpace, before diskState) diskState {
	alarm := g.alarm(space)
	refuse := g.refuse(space)
	if before == diskFull {
		refuse += g.reserveSize(space)
	}
	if before != diskOK {
		alarm += alarm / 16
		refuse += refuse / 16
	}
	switch {
	case space.Free < refuse:
		return diskFull
	case space.Free < max(alarm, refuse):
		return diskAlarm
	}
	return diskOK
}

func (g *diskGuard) tell(now diskState, space DiskSpace) {
	switch now {
	case diskFull:
		g.logger.Error("disk is full, this node counts as unable to write", "free_bytes", space.Free, "total_bytes", space.Total, "dir", g.dir.Path)
	case diskAlarm:
		g.logger.Warn("disk is short of space", "free_bytes", space.Free, "total_bytes", space.Total, "dir", g.dir.Path)
	default:
		g.logger.Info("disk has space again", "free_bytes", space.Free, "total_bytes", space.Total)
	}
}

// reserveSize returns the size of the reserve, which is 1% of a small disk.
func (g *diskGuard) reserveSize(space DiskSpace) uint64 {
	return min(g.cfg.Load().ReserveBytes, space.Total/100)
}

// fits reports whether the reserve can be allocated without triggering the alarm.
func (g *diskGuard) fits(space DiskSpace) bool {
	size := g.reserveSize(space)
	return size > 0 && !g.reserve && space.Free > size+g.alarm(space)
}

func (g *diskGuard) allocateReserve() {
	path := g.dir.File(datadir.ReserveName)
	if err := allocate(path, g.reserveSize(*g.space.Load())); err != nil {
		g.logger.Warn("no space was reserved", "err", err)
		_ = os.Remove(path) // retried at the next check
		return
	}
	g.reserve = true
}

func (g *diskGuard) release() {
	err := os.Remove(g.dir.File(datadir.ReserveName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.logger.Warn("reserved space was not released", "err", err)
		return
	}
	if err == nil {
		g.logger.Warn("reserved space was released")
	}
	g.reserve = false
}

// allocate creates a file with all its blocks allocated.
func allocate(path string, size uint64) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	err = datadir.Fallocate(file, 0, 0, int64(size)) //nolint:gosec // far below 2^63
	if errors.Is(err, syscall.ENOTSUP) {
		err = fill(file, int64(size)) //nolint:gosec // far below 2^63
	}
	return errors.Join(err, file.Close())
}

// fill allocates a file's blocks by writing zeros, for file systems without preallocation.
func fill(file *os.File, size int64) error {
	zeros := make([]byte, 1<<20)
	for at := int64(0); at < size; at += int64(len(zeros)) {
		if _, err := file.WriteAt(zeros[:min(int64(len(zeros)), size-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// own returns this node's disk status. If the log has just run out of space, that overrides the
// result of the last check.
func (g *diskGuard) own() peerDisk {
	if path := g.vanished.Load(); path != nil {
		return peerDisk{State: diskFull, Vanished: *path}
	}
	if !g.short() {
		return peerDisk{DiskSpace: *g.space.Load(), State: diskState(g.state.Load())}
	}
	if space, err := g.look(g.dir.Path); err == nil {
		g.space.Store(&space)
	}
	return peerDisk{DiskSpace: *g.space.Load(), State: diskFull}
}
