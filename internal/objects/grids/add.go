package grids

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// Add writes those entries of some objects that a cluster lacks, and changes none that it has. It passes over the objects
// that no call can write, and tells written of the others. each passes the objects to its argument, sorted by shard.
func (s *Service) Add(ctx context.Context, t Target, each func(visit func(model.Object) error) error, written func(count int)) error {
	t.ToWrite, t.Transfer = true, true
	m, err := s.Reach(ctx, t, func(string) (func(), error) { return func() {}, nil })
	if err != nil {
		return err
	}
	defer m.Close()
	// No caller is known, so the error names no other project.
	if err := CheckCollections(ctx, s.store, func(string) bool { return false }, &t.Deployment, CollectionNames(m.Collections)); err != nil {
		return err
	}
	var h *HeldShard
	batches := objects.Batcher{Write: func(batch []model.Object) (err error) {
		defer m.Large.End()
		if name := (ShardName{batch[0].Collection, batch[0].Partition}); h == nil || h.ShardName != name {
			if h, err = m.Hold(ctx, name); err != nil {
				return err
			}
		}
		count, err := h.add(ctx, batch)
		written(count)
		return err
	}}
	if err = each(batches.Add); err == nil {
		err = batches.Flush()
	}
	if err != nil {
		return m.Cause(ctx, err)
	}
	return nil
}

// add lets the guard write the objects that the site lacks wholly. No guard can leave the other entries of an object
// alone, so the data grid's calls complete the rest.
func (h *HeldShard) add(ctx context.Context, batch []model.Object) (written int, _ error) {
	whole, err := h.Import(ctx, slices.Clone(batch), false)
	differs := map[string]bool{}
	for _, f := range whole.Failed {
		differs[f.ID] = f.Reason == model.ImportDiffers
	}
	batch = slices.DeleteFunc(batch, func(o model.Object) bool { return !differs[o.ID] })
	if err != nil || len(batch) == 0 {
		return whole.Written, err
	}
	if len(h.opened) == 0 {
		shard, err := h.m.open(ctx, h.grids[0], h.Collection, h.Partition)
		if err != nil {
			return whole.Written, err
		}
		h.opened = append(h.opened, shard)
	}
	rest, err := objects.Add(ctx, h.opened[0], batch)
	return whole.Written + rest.Written, err
}
