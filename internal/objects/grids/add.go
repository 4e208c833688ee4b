package grids

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// AddMissingEntries writes the entries of the given objects that a cluster lacks, and never changes an existing entry.
// each iterates over the objects, sorted by shard. Objects that the data grid's API cannot write are skipped. written
// is called with the number of objects written in each batch.
func (s *Service) AddMissingEntries(ctx context.Context, t Target, each func(visit func(model.Object) error) error, written func(count int)) error {
	t.ForWriting, t.IsTransfer = true, true
	m, err := s.FindGrids(ctx, t, func(string) (func(), error) { return func() {}, nil })
	if err != nil {
		return err
	}
	defer m.Close()
	// This work runs for no API caller whose permissions could be checked, so the error must not name another project.
	if err := CheckCollections(ctx, s.store, func(string) bool { return false }, &t.Deployment, CollectionNames(m.Collections)); err != nil {
		return err
	}
	var h *ShardHandle
	batches := objects.Batcher{Write: func(batch []model.Object) (err error) {
		defer m.LargePermit.Release()
		if name := (ShardName{batch[0].Collection, batch[0].Partition}); h == nil || h.ShardName != name {
			if h, err = m.OpenPreferred(ctx, name); err != nil {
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
		return m.ExplainError(ctx, err)
	}
	return nil
}

// add first imports the objects that the site does not have at all, through the guard (a sidecar in the data grid's
// pod) if there is one. A guard cannot add entries to an existing object without replacing the object's other entries,
// so the remaining objects are completed through the data grid's API.
func (h *ShardHandle) add(ctx context.Context, batch []model.Object) (written int, _ error) {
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
	rest, err := objects.AddMissingEntries(ctx, h.opened[0], batch)
	return whole.Written + rest.Written, err
}
