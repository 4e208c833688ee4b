package grids

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// ReadChanges reads the changed objects of a cluster through its guard (a sidecar in the data grid's pod). It does not
// count against the concurrency limits of API requests.
func (s *Service) ReadChanges(ctx context.Context, d *model.Deployment, all []model.UnitStatus, cluster string, read *objects.ChangeRead) (err error) {
	unit, err := ServingUnit(d.Key, UnitsToBackUp(all, cluster), cluster)
	if err != nil || unit.Volume == nil {
		return objects.ErrChangesUnsupported
	}
	m := &Map{
		service: s, Deployment: *d, Cluster: cluster, units: []model.UnitStatus{unit}, output: objects.Output{OnSlow: read.OnSlow},
		LargePermit: &LargeObjectPermit{semaphores: []chan struct{}{s.largeBackup}}, leave: func() {}, readsChanges: true,
	}
	defer m.Close()
	known := read.Grid
	read.Grid = objects.CachedGrid{}
	if known.GridPod != "" && known.GridPod == unit.GridPod {
		m.add(&Grid{RunningGrid: known.RunningGrid, Deployment: *d, Unit: unit})
	} else if err := m.find(ctx); err != nil {
		return err
	}
	// This work runs for no API caller whose permissions could be checked, so the error must not name another project.
	if err := CheckCollections(ctx, s.store, func(string) bool { return false }, d, CollectionNames(m.Collections)); err != nil {
		return err
	}
	g := m.grids[0]
	if err := m.chooseWay(ctx, g); err != nil {
		return err
	}
	if g.guard == nil {
		return objects.ErrChangesUnsupported
	}
	each := read.OnChange
	if each != nil {
		read.OnChange = func(c objects.Change) error {
			defer m.LargePermit.Release()
			return each(c)
		}
	}
	read.ReachedPosition, read.WriteMarker = objects.Position{Epoch: read.From.Epoch, Shards: map[string]uint64{}}, g.written
	read.VolumeID = g.volumeID
	if read.OnAwaitingEnd != nil {
		if err := g.guard.AwaitGridEnd(ctx, read.OnAwaitingEnd); err != nil {
			return err
		}
		read.GridEndedAt = time.Now()
	}
	for _, name := range m.ownShards() {
		if read.ReachedPosition.Shards[objects.ShardKey(name.Collection, name.Partition)], err = g.guard.ReadChanges(ctx, g.locate(name), read, m.LargePermit.admit); err != nil {
			return err
		}
	}
	if !g.wasFull { // a torn journal makes the exact process matter
		read.Grid = objects.CachedGrid{RunningGrid: g.RunningGrid, GridPod: unit.GridPod}
	}
	return nil
}
