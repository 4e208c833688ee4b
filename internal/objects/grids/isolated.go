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

// Isolated returns the map of a restore's data grid, to which nothing else writes. Its transfer counts as a request.
// slow is objects.Output.Slow.
func (s *Service) Isolated(ctx context.Context, key string, grid model.RunningGrid, slow func()) (*Map, error) {
	m := &Map{
		service: s, Deployment: model.Deployment{Key: key}, Cluster: grid.Cluster, isIsolated: true, resumes: true,
		Large: &LargeTurn{places: []chan struct{}{s.largeBackup}}, leave: func() {}, output: objects.Output{Slow: slow},
	}
	m.add(&Grid{RunningGrid: grid, Deployment: m.Deployment, Unit: model.UnitStatus{Cluster: grid.Cluster}})
	if err := s.beginTransfer(ctx, m, &siteHolder{}); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// Fill writes the objects of an export to an isolated data grid, and returns their digest. It tells written of each
// batch. If it is repeated, a guard gets only the batches that differ. The code invalid means that the export does not
// fit the data grid. spools means that some objects wait in the guard's spool.
func (m *Map) Fill(ctx context.Context, export io.Reader, written func(count int)) (_ objects.Digest, spools bool, _ error) {
	var h *HeldShard
	mayHave := false
	all, err := objects.Fill(export, func(batch []model.Object, want objects.Digest) (result model.ImportResult, err error) {
		defer m.Large.End()
		if name := (ShardName{batch[0].Collection, batch[0].Partition}); h == nil || h.ShardName != name {
			if !m.grids[0].holds(name) {
				return result, model.Errorf(model.CodeInvalid, "the backup has objects in partition %d of collection %.200s, which the data grid lacks", name.Partition, name.Collection)
			}
			if h, err = m.Hold(ctx, name); err != nil {
				return result, err
			}
			mayHave = true
		}
		needsSpool := slices.ContainsFunc(batch, objects.NeedsSpool)
		if needsSpool {
			if err := m.RequireMarks(ctx); err != nil {
				return result, err
			}
		}
		err = h.either(ctx, func(guard *guarded.Client, shard guarded.Shard) (err error) {
			if mayHave { // an earlier attempt has written the batches in the same order
				has, err := guard.Digest(ctx, shard, guarded.Span{First: batch[0].ID, Last: batch[len(batch)-1].ID}, func(int) {})
				if mayHave = has.Count > 0 || needsSpool; err != nil || has == want {
					return err
				}
			}
			result, err = guard.Load(ctx, shard, batch)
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
	return all, m.needsMarks, err
}

// RequireMarks keeps an isolated data grid to the way through its guard, because no other way reaches spooled objects.
func (m *Map) RequireMarks(ctx context.Context) error {
	g := m.grids[0]
	m.needsMarks = true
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

// Digest returns the digest of all objects of an isolated data grid. It tells counted of its progress.
func (m *Map) Digest(ctx context.Context, counted func(count int)) (all objects.Digest, _ error) {
	exporter := objects.NewExporter(func(o model.Object) error {
		defer m.Large.End()
		all.Add(o)
		counted(1)
		return nil
	})
	shards, err := m.OpenAll(ctx, m.ownShards())
	for i := 0; err == nil && i < len(shards); i++ {
		h := shards[i]
		err = h.either(ctx, func(guard *guarded.Client, shard guarded.Shard) error {
			digest, err := guard.Digest(ctx, shard, guarded.Span{}, counted)
			all.Join(digest)
			return err
		}, func() error { return exporter.Partition(ctx, h.Collection, h.Partition, h.opened) })
	}
	return all, cmp.Or(err, exporter.Err())
}
