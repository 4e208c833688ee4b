package grids

import (
	"context"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// ReadChanges reads the changes of a cluster through its guard. It uses none of the requests' slots.
func (s *Service) ReadChanges(ctx context.Context, d *model.Deployment, all []model.UnitStatus, cluster string, read *objects.ChangeRead) (err error) {
	unit, err := ServingUnit(d.Key, UnitsToBackUp(all, cluster), cluster)
	if err != nil || unit.Volume == nil {
		return objects.ErrNoChanges
	}
	m := &Map{
		service: s, Deployment: *d, Cluster: cluster, units: []model.UnitStatus{unit}, output: objects.Output{Slow: read.Slow},
		Large: &LargeTurn{places: []chan struct{}{s.largeBackup}}, leave: func() {}, readsChanges: true,
	}
	defer m.Close()
	known := read.Grid
	read.Grid = objects.KnownGrid{}
	if known.GridPod != "" && known.GridPod == unit.GridPod {
		m.add(&Grid{RunningGrid: known.RunningGrid, Deployment: *d, Unit: unit})
	} else if err := m.find(ctx); err != nil {
		return err
	}
	// No caller is known, so the error names no other project.
	if err := CheckCollections(ctx, s.store, func(string) bool { return false }, d, CollectionNames(m.Collections)); err != nil {
		return err
	}
	g := m.grids[0]
	if err := m.chooseWay(ctx, g); err != nil {
		return err
	}
	if g.guard == nil {
		return objects.ErrNoChanges
	}
	each := read.Each
	if each != nil {
		read.Each = func(c objects.Change) error {
			defer m.Large.End()
			return each(c)
		}
	}
	read.Reached, read.Written = objects.Position{Epoch: read.From.Epoch, Shards: map[string]uint64{}}, g.written
	read.VolumeID = g.volumeID
	for _, name := range m.ownShards() {
		if read.Reached.Shards[objects.ShardKey(name.Collection, name.Partition)], err = g.guard.Changes(ctx, g.locate(name), read, m.Large.admit); err != nil {
			return err
		}
	}
	if !g.wasFull { // a torn journal makes the exact process matter
		read.Grid = objects.KnownGrid{RunningGrid: g.RunningGrid, GridPod: unit.GridPod}
	}
	return nil
}
