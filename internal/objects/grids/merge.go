package grids

import (
	"context"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// MergeEntries writes the entries of o, keeps the object's others, and reads the result back. It uses the data grid's
// API, as Get does, because a guard merges only as a part of a delivery.
func (m *Map) MergeEntries(ctx context.Context, name ShardName, o model.Object) error {
	batch, failed := objects.SplitUnwritable([]model.Object{o})
	holders, err := m.holders(name.Collection, name.Partition)
	if err != nil {
		return err
	}
	shard, err := m.open(ctx, holders[0], name.Collection, name.Partition)
	if err != nil {
		return err
	}
	result, err := objects.MergeEntries(ctx, shard, batch)
	if failed = append(failed, result.Failed...); err == nil && len(failed) > 0 {
		return model.Errorf(model.CodeConflict, "object %q was not written: %s", o.ID, failed[0].Message)
	}
	return err
}
