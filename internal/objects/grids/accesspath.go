package grids

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// A node can access the objects of a data grid in two ways, and this file chooses between them. The preferred way is
// through the guard, a sidecar in the data grid's pod. The guard reads the data grid's files, and writes by calling the
// data grid on the pod's loopback address. Without a guard, the node calls the data grid's API for each object, and the
// time for a listing grows with the square of the number of objects.

// smallVolume is the size of a volume's data, in bytes, up to which a listing through the data grid's API does little
// harm: about 20,000 small objects.
const smallVolume = 16 << 20

// way records how a request accesses one data grid: through its guard, or through its API.
type way struct {
	isChosen bool
	// guard is the session with the guard, or nil if the calls go to the data grid's API. The fields below come from
	// the guard's report.
	guard                  *guarded.Client
	wasFull, servesObjects bool
	held                   int64
	ledger, written        string
	// volumeID is the id of the data grid's volume. Unlike the fields above, it is set even if the guard serves no
	// objects.
	volumeID string
}

// chooseWay connects to the guard of a data grid, if it has a guard that serves objects. A guard that is down or
// unresponsive is an error, because falling back to the data grid's API could stall the class.
func (m *Map) chooseWay(ctx context.Context, g *Grid) error {
	if g.GuardIsDown && !m.isIsolated {
		return model.Errorf(model.CodeClusterUnavailable, "the guard of the data grid in %[1]s does not run; try again in a minute, or run oprc-pm rollout restart %[2]s --cluster %[1]s",
			g.Unit.Cluster, g.Deployment.Key)
	}
	if g.isChosen || !g.HasGuard {
		return nil
	}
	conn, report, err := m.service.kubernetes.DialGuard(ctx, g.RunningGrid)
	if err != nil {
		return m.offerOther(g.failure(err), g)
	}
	g.isChosen, g.volumeID = true, report.VolumeID
	if !report.Disk.ServesObjects {
		return conn.Close()
	}
	g.wasFull, g.servesObjects, g.held, g.ledger = report.Disk.Full != "", true, report.UsedBytes, report.Disk.Published
	g.written = report.WriteFingerprint
	g.guard = guarded.Connect(conn, guarded.Config{
		SmallRequestsOnly: m.readsChanges,
		OnSlow: func() {
			if m.output.OnSlow != nil {
				m.output.OnSlow()
			}
		},
		Redial: func(ctx context.Context) (io.ReadWriteCloser, error) {
			conn, _, err := m.service.kubernetes.DialGuard(ctx, g.RunningGrid)
			if err != nil {
				return nil, cmp.Or(m.confirmGrid(ctx, g), g.failure(err))
			}
			return conn, nil
		},
	})
	return nil
}

// fallBack handles the error of a read through the guard. If the guard can't read the files and the volume is small,
// fallBack closes the guard session and returns nil, so that the caller uses the data grid's API instead.
func (m *Map) fallBack(g *Grid, err error) error {
	switch unreadable, _ := errors.AsType[*model.Error](err); {
	case !errors.Is(err, guarded.ErrUnreadable), m.needsGuard:
		return err
	case g.held > smallVolume && !m.isIsolated: // an isolated data grid has no callers to hold up
		return model.Errorf(model.CodeClusterFailed, "%s; the volume is too large to list through the data grid, see Backups, changes and restores in docs/troubleshooting.md", unreadable.Message)
	case m.output.OnFallback != nil:
		m.output.OnFallback(err)
	}
	m.closeGuard(g)
	return nil
}

func (m *Map) closeGuard(g *Grid) {
	if g.guard != nil {
		sent, received := g.guard.Close()
		m.service.sent.AddInt64(int64(sent))
		m.service.received.AddInt64(int64(received))
		g.guard = nil
	}
}

// locate describes a shard to the guard.
func (g *Grid) locate(name ShardName) guarded.Shard {
	shard := guarded.Shard{Collection: name.Collection, Partition: name.Partition, Port: g.Port, Process: g.Process, VolumeWasFull: g.wasFull, Marks: true}
	for _, c := range g.Collections {
		if c.Name == name.Collection {
			shard.Folder = c.Folders[name.Partition]
		}
	}
	return shard
}

// ShardHandle is a shard that is ready for use, either through a guard or through the data grid's API.
type ShardHandle struct {
	ShardName
	m *Map
	// grids lists the data grids that hold the shard, the preferred one first. A shard with a guard is held by only one
	// data grid. opened holds the API connections, and is empty while the guard is used.
	grids  []*Grid
	opened []objects.Shard
}

// OpenPreferred prepares a shard for use in the preferred one of the data grids that hold it.
func (m *Map) OpenPreferred(ctx context.Context, name ShardName) (*ShardHandle, error) {
	holders, err := m.holders(name.Collection, name.Partition)
	if err != nil {
		return nil, err
	}
	return m.openIn(ctx, name, holders[:1])
}

func (m *Map) openIn(ctx context.Context, name ShardName, holders []*Grid) (*ShardHandle, error) {
	h := &ShardHandle{ShardName: name, m: m, grids: holders}
	if err := m.chooseWay(ctx, holders[0]); err != nil {
		return nil, err
	}
	m.use(holders[0])
	return h, h.viaGuardOrAPI(ctx, func(*guarded.Client, guarded.Shard) error { return nil }, func() error { return nil })
}

// viaGuardOrAPI calls viaGuard if the shard has a guard. If there is no guard, or if fallBack gives up on it,
// viaGuardOrAPI opens the shard in its data grids and calls viaGrid.
func (h *ShardHandle) viaGuardOrAPI(ctx context.Context, viaGuard func(*guarded.Client, guarded.Shard) error, viaGrid func() error) error {
	if g := h.grids[0]; g.guard != nil {
		if err := h.m.fallBack(g, viaGuard(g.guard, g.locate(h.ShardName))); g.guard != nil {
			return err
		}
	}
	for _, g := range h.grids[len(h.opened):] {
		shard, err := h.m.open(ctx, g, h.Collection, h.Partition)
		if err != nil {
			return err
		}
		h.opened = append(h.opened, shard)
	}
	return viaGrid()
}

// List lists a page of objects, like objects.List. A cursor from a listing through the guard also works with the data
// grid's API, and vice versa.
func (h *ShardHandle) List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, _ error) {
	err := h.viaGuardOrAPI(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
		span := guarded.Span{Prefix: prefix}
		if after, _, has := bytes.Cut(cursor, []byte{0}); has {
			span.First = guarded.NextID(string(after))
		}
		if page, err = guard.List(ctx, shard, span, limit+1); len(page) > limit {
			page, next = page[:limit], []byte(page[limit-1].ID+"\x00")
		}
		return err
	}, func() (err error) {
		page, next, err = objects.List(ctx, h.opened[0], prefix, cursor, limit)
		return err
	})
	return page, next, err
}

// Import imports objects, like objects.Import. Objects whose ids the data grid's API cannot write (see
// model.Object.IsMarked) are reported as failed.
func (h *ShardHandle) Import(ctx context.Context, batch []model.Object, overwrite bool) (result model.ImportResult, _ error) {
	batch, skipped := objects.SplitUnwritable(batch)
	err := h.viaGuardOrAPI(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
		result, err = guard.Import(ctx, shard, batch, overwrite)
		return err
	}, func() (err error) {
		result, err = objects.Import(ctx, h.opened[0], batch, overwrite)
		return err
	})
	result.Failed = append(result.Failed, skipped...)
	return result, err
}
