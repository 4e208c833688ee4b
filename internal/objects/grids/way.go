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

// There are two ways to the objects of a data grid, and this file chooses between them. A guard reads the files, and
// writes on the pod's loopback address. Without one, the node calls the data grid for each object, and its listing
// gets slower with the square of their number.

// smallVolume is the size up to which a listing through the data grid does little harm: about 20,000 small objects.
const smallVolume = 16 << 20

// way is how a request reaches one data grid.
type way struct {
	isChosen bool
	// guard is nil if the calls go to the data grid. The rest is from the guard's report.
	guard                  *guarded.Client
	wasFull, servesObjects bool
	held                   int64
	ledger, written        string
	// volumeID is also set if the guard serves no objects.
	volumeID string
}

// chooseWay connects to the guard of a data grid, if that serves objects. A guard that is down or silent is an
// error, because the other way could stop the class.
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
	g.wasFull, g.servesObjects, g.held, g.ledger = report.Disk.Full != "", true, report.Held, report.Disk.Published
	g.written = report.Written
	g.guard = guarded.Connect(conn, guarded.Config{
		SendsLittle: m.readsChanges,
		Slow: func() {
			if m.output.Slow != nil {
				m.output.Slow()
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

// fallBack takes the result of a guard's read. If the guard can't read the files of a small volume, the data grid's
// calls take its place, and the error is dropped.
func (m *Map) fallBack(g *Grid, err error) error {
	switch unreadable, _ := errors.AsType[*model.Error](err); {
	case !errors.Is(err, guarded.ErrUnreadable), m.needsMarks:
		return err
	case g.held > smallVolume && !m.isIsolated: // an isolated data grid has no callers to hold up
		return model.Errorf(model.CodeClusterFailed, "%s; the volume is too large to list through the data grid, see Backups, changes and restores in docs/troubleshooting.md", unreadable.Message)
	case m.output.FellBack != nil:
		m.output.FellBack(err)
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
	shard := guarded.Shard{Collection: name.Collection, Partition: name.Partition, Port: g.Port, Process: g.Process, WasFull: g.wasFull, Marks: true}
	for _, c := range g.Collections {
		if c.Name == name.Collection {
			shard.Folder = c.Folders[name.Partition]
		}
	}
	return shard
}

// HeldShard is a shard that is ready for use, in either way.
type HeldShard struct {
	ShardName
	m *Map
	// grids hold it, the preferred one first. Only a single one can have a guard. opened is empty while that serves.
	grids  []*Grid
	opened []objects.Shard
}

// Hold prepares a shard in the preferred one of its holders.
func (m *Map) Hold(ctx context.Context, name ShardName) (*HeldShard, error) {
	holders, err := m.holders(name.Collection, name.Partition)
	if err != nil {
		return nil, err
	}
	return m.hold(ctx, name, holders[:1])
}

func (m *Map) hold(ctx context.Context, name ShardName, holders []*Grid) (*HeldShard, error) {
	h := &HeldShard{ShardName: name, m: m, grids: holders}
	if err := m.chooseWay(ctx, holders[0]); err != nil {
		return nil, err
	}
	m.use(holders[0])
	return h, h.either(ctx, func(*guarded.Client, guarded.Shard) error { return nil }, func() error { return nil })
}

// either does something through the guard, or else with the opened shards.
func (h *HeldShard) either(ctx context.Context, viaGuard func(*guarded.Client, guarded.Shard) error, viaGrid func() error) error {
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

// List is objects.List. Both ways take each other's cursors.
func (h *HeldShard) List(ctx context.Context, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, _ error) {
	err := h.either(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
		span := guarded.Span{Prefix: prefix}
		if after, _, has := bytes.Cut(cursor, []byte{0}); has {
			span.First = guarded.Following(string(after))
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

// Import is objects.Import for the objects without a mark. The others fail.
func (h *HeldShard) Import(ctx context.Context, batch []model.Object, overwrite bool) (result model.ImportResult, _ error) {
	batch, skipped := objects.SkipMarked(batch)
	err := h.either(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
		result, err = guard.Import(ctx, shard, batch, overwrite)
		return err
	}, func() (err error) {
		result, err = objects.Import(ctx, h.opened[0], batch, overwrite)
		return err
	})
	result.Failed = append(result.Failed, skipped...)
	return result, err
}
