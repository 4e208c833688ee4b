// Package guard runs in the pod of a data grid that has a volume, and protects the writes that the data grid has
// acknowledged. Prepare is the pod's init container. Run is its sidecar, which also serves the objects. DESIGN.md has
// the reasons.
//
// A guard must never make the data grid unavailable, so it logs its errors and goes on. It needs no Linux capability,
// no connection to the control plane, and no access to Kubernetes.
package guard

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// syncInterval is how often the data grid's journal files are checked and synced. spaceInterval is how often the
	// free space is checked.
	syncInterval, spaceInterval = time.Second, 500 * time.Millisecond
	// askTimeout is how long a client of the guard may take to send its request and to read the guard's report about
	// the volume.
	askTimeout = 10 * time.Second
)

// Config holds the settings of a guard. All are required.
type Config struct {
	// Dir is where the guard and the data grid both mount the volume.
	Dir    string
	Sync   model.VolumeSync
	Logger *slog.Logger
	// WorkerCommand is the command line of the worker, a child process that serves the objects by calling RunWorker.
	// WorkerEnviron is its environment. The child gets its listening socket as standard input.
	WorkerCommand, WorkerEnviron []string
	// Probe calls the data grid. It returns when the data grid replies or refuses the connection, or when the context
	// ends.
	Probe func(context.Context)
}

// Run watches the volume, and serves reports about it on addr, until ctx ends.
func Run(ctx context.Context, cfg Config, addr string) {
	var disk atomic.Pointer[model.UnitDisk]
	var full atomic.Pointer[model.Fullness]
	var loops sync.WaitGroup
	// A slow sync must not delay the check of the free space, so each has its own loop. Waking the process costs more
	// than a check does, so all loops align their ticks to the same start time.
	start := time.Now()
	every := func(interval time.Duration, look func()) {
		look()
		loops.Go(func() {
			for began := time.Since(start); wait.For(ctx, began.Truncate(interval)+interval-time.Since(start)); look() {
				began = time.Since(start)
			}
		})
	}
	room := newSpaceWatch(cfg)
	every(spaceInterval, func() { full.Store(new(room.check())) })
	every(syncInterval, func() {
		now := syncJournals(cfg)
		if before := disk.Swap(&now); before == nil || *before != now {
			cfg.Logger.Info("checked how the writes reach the disk", "sync", now.Sync, "reason", now.Reason, "message", now.Message)
		}
	})
	var hangs atomic.Bool
	hang := hangWatch{Config: cfg}
	loops.Go(func() { every(probeInterval, func() { hangs.Store(hang.check(ctx)) }) })
	id, err := identify(cfg.Dir)
	if err != nil {
		cfg.Logger.Warn("cannot give the volume an id, so its loss may go unnoticed", "err", err)
	}
	answer(ctx, cfg, addr, func() tunnel.GuardReport {
		r := tunnel.GuardReport{Disk: *disk.Load(), VolumeID: id}
		r.Disk.Full, r.Disk.GridHangs, r.Disk.Published = *full.Load(), hangs.Load(), source{dir: cfg.Dir}.Ledger()
		return r
	})
	loops.Wait()
}

// answer serves the guard's reports and the data grid's objects on addr, until ctx ends. watched returns the current
// findings about the volume.
func answer(ctx context.Context, cfg Config, addr string, watched func() tunnel.GuardReport) {
	objects := &worker{Config: cfg}
	defer objects.waiting.Wait()
	report := func() tunnel.GuardReport {
		r := watched()
		r.UsedBytes, r.Disk.ServesObjects, r.KnowsMarks = allocatedBytes(cfg.Dir), mayRead(cfg.Dir), true
		r.KnowsChanges, r.WriteFingerprint = true, writeFingerprint(cfg.Dir)
		r.Space, _ = SpaceOf(cfg.Dir) // zero means unknown
		return r
	}
	for ctx.Err() == nil {
		if err := serve(ctx, addr, report, objects); ctx.Err() == nil {
			cfg.Logger.Warn("cannot report, will retry", "err", err)
			wait.For(ctx, time.Minute)
		}
	}
}

// serve answers callers until it fails, or ctx ends.
func serve(ctx context.Context, addr string, report func() tunnel.GuardReport, objects *worker) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	var answering sync.WaitGroup
	defer answering.Wait()
	defer listener.Close()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		answering.Go(func() {
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(askTimeout))
			question := make([]byte, 1)
			if _, err := conn.Read(question); err == nil && json.NewEncoder(conn).Encode(report()) == nil && question[0] == tunnel.AskObjects {
				conn.SetDeadline(time.Time{})
				objects.relay(ctx, conn)
			}
		})
	}
}
