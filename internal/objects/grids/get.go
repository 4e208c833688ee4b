package grids

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/model"
)

// Get reads one object from the preferred data grid that holds the shard. It returns the object with exactly this id,
// or else the object with the id in lower case. An id that the data grid's API accepts unchanged is read without the
// guard sidecar, so that works while the guard is down or a file is damaged.
func (m *Map) Get(ctx context.Context, name ShardName, id string) (o model.Object, found bool, err error) {
	holders, err := m.holders(name.Collection, name.Partition)
	if err != nil {
		return o, false, err
	}
	g := holders[0]
	shard, err := m.open(ctx, g, name.Collection, name.Partition)
	if err != nil {
		return o, false, err
	}
	normal, invalid := model.ObjectID(id)
	if normal != id {
		if o, found, err = m.getFromFiles(ctx, g, name, id); invalid != nil && !g.servesObjects {
			return o, false, cmp.Or(err, model.Invalid([]model.Problem{{Path: "id", Message: invalid.Error()}}))
		}
		if found || invalid != nil {
			return o, found, err
		}
	}
	if o, found, err := shard.Get(ctx, normal, model.MaxObjectBytes); found || err != nil {
		return o, found, err
	}
	if err == nil {
		o, found, _ = m.getFromFiles(ctx, g, name, normal) // after an error, the data grid's answer stands
	}
	return o, found, err
}

// getFromFiles reads the object with exactly this id from the data grid's files, by asking the guard (a sidecar in the
// data grid's pod). It finds nothing unless there is a guard that serves objects.
func (m *Map) getFromFiles(ctx context.Context, g *Grid, name ShardName, id string) (model.Object, bool, error) {
	if err := m.chooseWay(ctx, g); err != nil || !g.servesObjects {
		return model.Object{}, false, err
	}
	return g.guard.Get(ctx, g.locate(name), id, m.LargePermit.admit)
}
