package grids

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// exportFlushEvery is how often a slow export sends what it has.
const exportFlushEvery = 250 * time.Millisecond

// ShardName names a partition of a collection.
type ShardName struct {
	Collection string
	Partition  uint32
}

// ShardsOf returns the shards of collections in order, or only those with one number.
func ShardsOf(collections []model.ObjectCollection, only *uint32) (shards []ShardName) {
	for _, c := range collections {
		for partition := range c.Partitions {
			if only == nil || *only == partition {
				shards = append(shards, ShardName{c.Name, partition})
			}
		}
	}
	return shards
}

// HeldShard is a shard in all its holders.
type HeldShard struct {
	ShardName
	holders []objects.Shard
}

// OpenAll opens shards in all their holders.
func (m *Map) OpenAll(ctx context.Context, names []ShardName) ([]HeldShard, error) {
	var all []HeldShard
	for _, name := range names {
		grids, err := m.holders(name.Collection, name.Partition)
		if err != nil {
			return nil, err
		}
		held := HeldShard{ShardName: name}
		for _, g := range grids {
			shard, err := m.open(ctx, g, name.Collection, name.Partition)
			if err != nil {
				return nil, err
			}
			held.holders = append(held.holders, shard)
		}
		all = append(all, held)
	}
	return all, nil
}

// LeftOut returns a warning if the caller's choice of a cluster leaves out data grids that have run.
// One that holds only other partitions is read anyway.
func (m *Map) LeftOut() string {
	if m.Cluster == "" {
		return ""
	}
	own := m.grids[0].Collections[0]
	var others []string
	copies := m.copies(own, m.Cluster)
	for _, u := range m.units[1:] {
		read := slices.ContainsFunc(m.Used, func(g *Grid) bool {
			return g.Unit.Cluster == u.Cluster && !slices.ContainsFunc(g.Collections[0].Held, func(p uint32) bool { return slices.Contains(own.Held, p) })
		})
		if HasRun(u) && !read {
			others, copies = append(others, u.Cluster), copies && m.copies(own, u.Cluster)
		}
	}
	switch {
	case len(others) == 0:
		return ""
	case copies:
		return fmt.Sprintf("the export has only the copies in cluster %s. It lacks what has not been copied from %s yet, which may be everything if the data grid has just started",
			m.Cluster, model.NameList(others))
	}
	return fmt.Sprintf("the export lacks the objects in %s, because each cluster has its own: export each with --cluster, to a file of its own", model.NameList(others))
}

// WriteExport writes all lines but the last, and calls before for each object. It returns nil only if the lines
// hold every object.
func (m *Map) WriteExport(ctx context.Context, shards []HeldShard, file *objects.Writer, before func() error) error {
	flushed := time.Now()
	exporter := objects.NewExporter(func(o model.Object) error {
		defer m.Large.End()
		if err := before(); err != nil {
			return err
		}
		if err := file.Write(o); err != nil || time.Since(flushed) < exportFlushEvery {
			return err
		}
		flushed = time.Now()
		return file.Flush()
	})
	for _, shard := range shards {
		// The first page of a large shard takes long.
		if err := file.Flush(); err != nil {
			return err
		}
		if err := exporter.Partition(ctx, shard.Collection, shard.Partition, shard.holders); err != nil {
			return err
		}
	}
	return cmp.Or(m.Confirm(ctx), exporter.Err())
}

// ExportAll writes a whole export, and returns the number of its objects. It calls before for each object.
func (m *Map) ExportAll(ctx context.Context, w io.Writer, before func() error) (int, error) {
	file := objects.NewWriter(w, m.Deployment.Key, CollectionNames(m.Collections))
	// The backup of a cluster has only the partitions that it holds, so that their loss is a fall in the count.
	shards, err := m.OpenAll(ctx, slices.DeleteFunc(ShardsOf(m.Collections, nil), func(name ShardName) bool {
		return m.Cluster != "" && !slices.ContainsFunc(m.grids[0].Collections, func(c model.GridCollection) bool {
			return c.Name == name.Collection && slices.Contains(c.Held, name.Partition)
		})
	}))
	if err == nil {
		err = m.WriteExport(ctx, shards, file, before)
	}
	if err != nil {
		return 0, WithoutOffer(m.Cause(ctx, err))
	}
	return file.Count(), file.Finish()
}

// ExportScheduled exports objects for a scheduled backup, and returns their number. It uses none of the requests'
// slots and turns, and gives up a site when a request wants it.
func (s *Service) ExportScheduled(ctx context.Context, d *model.Deployment, all []model.UnitStatus, cluster string, w io.Writer) (int, error) {
	units, err := holdingUnits(d, UnitsToBackUp(all, cluster), cluster, false)
	if err != nil {
		return 0, err
	}
	ctx, yield := context.WithCancelCause(ctx)
	defer yield(nil)
	m := &Map{
		kubernetes: s.kubernetes, Deployment: *d, Cluster: cluster, units: units,
		Large: &LargeTurn{places: []chan struct{}{s.largeBackup}}, leave: func() {},
	}
	defer m.Close()
	if err = m.find(ctx); err == nil {
		err = s.takeSites(m, &siteHolder{yield})
	}
	if err == nil {
		// No caller is known, so the error names no other project.
		err = CheckCollections(ctx, s.store, func(string) bool { return false }, d, CollectionNames(m.Collections))
	}
	if err != nil {
		return 0, WithoutOffer(err)
	}
	return m.ExportAll(ctx, w, func() error { return nil })
}

// UnitsToBackUp returns the units of a cluster, or for "" those with the shared objects. One that has never run holds none.
func UnitsToBackUp(all []model.UnitStatus, cluster string) []model.UnitStatus {
	return slices.DeleteFunc(slices.Clone(all), func(u model.UnitStatus) bool { return u.Cluster != cluster && (cluster != "" || !HasRun(u)) })
}

// WithoutOffer undoes Map.offerOther, because a backup must have the objects of all clusters.
func WithoutOffer(err error) error {
	if offer, is := errors.AsType[*model.Error](err); is && offer.Reason == model.ReasonChooseCluster && offer.Err != nil {
		return offer.Err
	}
	return err
}
