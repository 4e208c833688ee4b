// Package guard runs in the pod of a data grid on a volume, and protects the writes that the data grid has
// acknowledged. Prepare is its init container, and Run is its side container, which also serves the objects.
// DESIGN.md has the reasons.
//
// A guard must never cost availability, so it logs its errors and goes on. It needs no capability, no uplink and no
// access to Kubernetes.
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
	// syncInterval is the time between two looks at the journals, and roomInterval between two at the free space.
	syncInterval, roomInterval = time.Second, 500 * time.Millisecond
	// askTimeout is how long a caller may take to ask and to read the report.
	askTimeout = 10 * time.Second
)

// Config holds the settings of a guard. All are required.
type Config struct {
	// Dir is where the guard and the data grid both mount the volume.
	Dir    string
	Sync   model.VolumeSync
	Logger *slog.Logger
	// Worker is the command line that runs Work, with WorkerEnviron. Its standard input is the listener.
	Worker, WorkerEnviron []string
	// Probe returns when the data grid replies or refuses the connection, or when its context ends.
	Probe func(context.Context)
}

// Run watches the volume, and reports on addr, until ctx ends.
func Run(ctx context.Context, cfg Config, addr string) {
	var disk atomic.Pointer[model.UnitDisk]
	var full atomic.Pointer[model.Fullness]
	var loops sync.WaitGroup
	// A slow sync must not delay the look at the free space, so each has a loop of its own.
	// Waking costs more than looking, so the loops keep in step.
	start := time.Now()
	every := func(interval time.Duration, look func()) {
		look()
		loops.Go(func() {
			for began := time.Since(start); wait.For(ctx, began.Truncate(interval)+interval-time.Since(start)); look() {
				began = time.Since(start)
			}
		})
	}
	room := newRoomWatch(cfg)
	every(roomInterval, func() { full.Store(new(room.look())) })
	every(syncInterval, func() {
		now := syncJournals(cfg)
		if before := disk.Swap(&now); before == nil || *before != now {
			cfg.Logger.Info("checked how the writes reach the disk", "sync", now.Sync, "reason", now.Reason, "message", now.Message)
		}
	})
	var hangs atomic.Bool
	hang := hangWatch{Config: cfg}
	loops.Go(func() { every(probeInterval, func() { hangs.Store(hang.look(ctx)) }) })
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

// answer reports what the watch has found, and serves objects, until ctx ends.
func answer(ctx context.Context, cfg Config, addr string, watched func() tunnel.GuardReport) {
	objects := &worker{Config: cfg}
	defer objects.waiting.Wait()
	report := func() tunnel.GuardReport {
		r := watched()
		r.Held, r.Disk.ServesObjects, r.KnowsMarks = heldBytes(cfg.Dir), mayRead(cfg.Dir), true
		r.KnowsChanges, r.Written = true, written(cfg.Dir)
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
