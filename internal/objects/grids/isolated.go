package grids

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/model"
)

// OpenIsolated returns the Map of an isolated data grid: the separate data grid that a restore fills, and to which
// nothing else writes. Its transfer has the same priority for the site's link as an API request. slow is called when
// the transfer spends most of its time waiting for the site.
func (s *Service) OpenIsolated(ctx context.Context, key string, grid model.RunningGrid, slow func()) (*Map, error) {
	m := &Map{
		service: s, Deployment: model.Deployment{Key: key}, Cluster: grid.Cluster, isIsolated: true, resumes: true,
		LargePermit: &LargeObjectPermit{semaphores: []chan struct{}{s.largeBackup}}, leave: func() {}, output: objects.Output{OnSlow: slow},
	}
	m.add(&Grid{RunningGrid: grid, Deployment: m.Deployment, Unit: model.UnitStatus{Cluster: grid.Cluster}})
	if err := s.beginTransfer(ctx, m, &siteHolder{}); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// LoadExport writes the objects of an export to the isolated data grid of a restore, and returns their digest. It calls
// written with the number of objects in each batch. If it is repeated after an interruption and the data grid has a
// guard (a sidecar in its pod), only the batches that differ are sent. The error code invalid means that the export
// does not fit the data grid. spools is true if the guard has put some objects in a temporary area of the volume,
// because the data grid's API cannot write them.
func (m *Map) LoadExport(ctx context.Context, export io.Reader, written func(count int)) (_ objects.Digest, spools bool, _ error) {
	var h *ShardHandle
	mayHave := false
	all, err := objects.WriteInBatches(export, func(batch []model.Object, want objects.Digest) (result model.ImportResult, err error) {
		defer m.LargePermit.Release()
		if name := (ShardName{batch[0].Collection, batch[0].Partition}); h == nil || h.ShardName != name {
			if !m.grids[0].holds(name) {
				return result, model.Errorf(model.CodeInvalid, "the backup has objects in partition %d of collection %.200s, which the data grid lacks", name.Partition, name.Collection)
			}
			if h, err = m.OpenPreferred(ctx, name); err != nil {
				return result, err
			}
			mayHave = true
		}
		needsSpool := slices.ContainsFunc(batch, objects.IsUnwritableViaAPI)
		if needsSpool {
			if err := m.RequireGuard(ctx); err != nil {
				return result, err
			}
		}
		err = h.viaGuardOrAPI(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
			if mayHave { // an earlier attempt has written the batches in the same order
				has, err := guard.Digest(ctx, shard, guarded.Span{First: batch[0].ID, Last: batch[len(batch)-1].ID}, func(int) {})
				if mayHave = has.Count > 0 || needsSpool; err != nil || has == want {
					return err
				}
			}
			result, err = guard.ImportUnverified(ctx, shard, batch)
			return err
		}, func() (err error) {
			result, err = objects.Import(ctx, h.opened[0], batch, true)
			return err
		})
		if err == nil {
			written(len(batch) - len(result.Failed))
		}
		return result, err
	})
	return all, m.needsGuard, err
}

// RequireGuard makes the Map reach the isolated data grid only through its guard sidecar, and fails if no suitable
// guard runs. This is needed for objects that the data grid's API cannot read or write, which the guard keeps in a
// temporary area of the volume.
func (m *Map) RequireGuard(ctx context.Context) error {
	g := m.grids[0]
	m.needsGuard = true
	switch err := m.chooseWay(ctx, g); {
	case err != nil, g.guard != nil:
		return err
	case g.GuardIsDown, g.servesObjects:
		return model.Errorf(model.CodeClusterUnavailable, "the guard of the isolated data grid does not serve its objects")
	}
	return errNoSpool
}

var errNoSpool = model.Errorf(model.CodeInvalid, "the backup has ids or large entries that only a guard can write, and none serves this volume; "+
	"upgrade the agent and run oprc-pm rollout restart, or bring the other objects back with oprc-pm objects import --from-backup")

// Digest returns the digest of all objects in the isolated data grid of a restore. It reports progress by calling
// counted with the number of objects since the previous call.
func (m *Map) Digest(ctx context.Context, counted func(count int)) (all objects.Digest, _ error) {
	exporter := objects.NewExporter(func(o model.Object) error {
		defer m.LargePermit.Release()
		all.Add(o)
		counted(1)
		return nil
	})
	shards, err := m.OpenAll(ctx, m.ownShards())
	for i := 0; err == nil && i < len(shards); i++ {
		h := shards[i]
		err = h.viaGuardOrAPI(ctx, func(guard *guarded.Client, shard guarded.Shard) error {
			digest, err := guard.Digest(ctx, shard, guarded.Span{}, counted)
			all.Combine(digest)
			return err
		}, func() error { return exporter.ExportPartition(ctx, h.Collection, h.Partition, h.opened) })
	}
	return all, cmp.Or(err, exporter.Err())
}
