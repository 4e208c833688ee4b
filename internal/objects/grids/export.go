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
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// exportFlushEvery is how often a slow export sends what it has.
const exportFlushEvery = 250 * time.Millisecond

// ShardName names a partition of a collection.
type ShardName struct {
	Collection string
	Partition  uint32
}

// ShardsOf returns the shards of collections, in order. If only is not nil, it returns only the shards with that
// partition number.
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

// OpenAll prepares each named shard for use in all data grids that hold a copy of it.
func (m *Map) OpenAll(ctx context.Context, names []ShardName) (all []*ShardHandle, _ error) {
	for _, name := range names {
		holders, err := m.holders(name.Collection, name.Partition)
		if err != nil {
			return nil, err
		}
		held, err := m.openIn(ctx, name, holders)
		if err != nil {
			return nil, err
		}
		all = append(all, held)
	}
	return all, nil
}

// ownShards returns the shards that a backup covers. A backup of one cluster covers only the partitions that this
// cluster holds, so that losing them shows up as a drop in the backup's object count.
func (m *Map) ownShards() []ShardName {
	return slices.DeleteFunc(ShardsOf(m.Collections, nil), func(name ShardName) bool { return m.Cluster != "" && !m.grids[0].holds(name) })
}

// OmittedClustersWarning returns a warning if the caller chose one cluster, and the export therefore omits other data
// grids that may hold objects. Otherwise it returns "". A data grid that holds only other partitions is read anyway,
// and causes no warning.
func (m *Map) OmittedClustersWarning() string {
	if m.Cluster == "" {
		return ""
	}
	own := m.grids[0].Collections[0]
	var others []string
	copies := m.copies(own, m.Cluster)
	for _, u := range m.units[1:] {
		read := slices.ContainsFunc(m.UsedGrids, func(g *Grid) bool {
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

// WriteExport writes the objects of shards to file, but not the export's final line with the object count. The callback
// before is called ahead of each object. WriteExport returns nil only if it has written every object whose id begins
// with file.Prefix().
func (m *Map) WriteExport(ctx context.Context, shards []*ShardHandle, file *objects.Writer, before func() error) error {
	flushed, progress := time.Now(), wait.Progress(ctx)
	add := func(write func() error) error {
		defer m.LargePermit.Release()
		if err := before(); err != nil {
			return err
		}
		if err := write(); err != nil || time.Since(flushed) < exportFlushEvery {
			return err
		}
		flushed = time.Now()
		progress()
		return file.Flush()
	}
	exporter := objects.NewExporter(func(o model.Object) error { return add(func() error { return file.Write(o) }) })
	exporter.Prefix = file.Prefix()
	differences := m.guardedExport(ctx, shards)
	differences.Prefix, differences.OnUnreadable = file.Prefix(), exporter.RecordUnreadable
	differences.WriteLine = func(line func(io.Writer) error) error { return add(func() error { return file.WriteLine(line) }) }
	for i, h := range shards {
		// Flush the output now, because the first page of a large shard takes long to arrive.
		if err := file.Flush(); err != nil {
			return err
		}
		if err := h.viaGuardOrAPI(ctx, func(guard *guarded.Client, _ guarded.Shard) error {
			count, err := file.Count(), guard.Export(ctx, differences, i)
			if known, is := errors.AsType[*model.Error](err); is && errors.Is(err, guarded.ErrUnreadable) && file.Count() > count {
				return model.Errorf(known.Code, "%s", known.Message) // the other way would repeat those lines
			}
			return err
		}, func() error { return exporter.ExportPartition(ctx, h.Collection, h.Partition, h.opened) }); err != nil {
			return err
		}
	}
	if m.output.OnPosition != nil {
		m.output.OnPosition(differences.Position())
	}
	return cmp.Or(m.CheckNotRestarted(ctx), exporter.Err())
}

// guardedExport prepares an export of shards through their guards (sidecars in the data grids' pods). Such an export
// can copy unchanged lines from earlier exports. guardedExport fetches those only if at least one shard has a guard.
func (m *Map) guardedExport(ctx context.Context, shards []*ShardHandle) *guarded.Export {
	e := &guarded.Export{Spool: m.output.Spool, ReserveMemory: m.LargePermit.admit}
	for _, h := range shards {
		e.Shards, e.DefaultCollection = append(e.Shards, h.grids[0].locate(h.ShardName)), m.Collections[0].Name
		if h.grids[0].guard != nil && e.Base == nil && m.output.FetchBase != nil {
			e.Base = m.output.FetchBase(ctx)
		}
	}
	return e
}

// ExportAll writes a whole export, and returns the number of its objects. It calls before for each object.
func (m *Map) ExportAll(ctx context.Context, to objects.Output, before func() error) (int, error) {
	m.output = to
	file := objects.NewWriter(to, m.Deployment.Key, CollectionNames(m.Collections))
	shards, err := m.OpenAll(ctx, m.ownShards())
	if err == nil {
		err = m.WriteExport(ctx, shards, file, before)
	}
	if left, is := errors.AsType[*objects.UnreadableObjectsError](err); is && to.OnUnreadable != nil {
		to.OnUnreadable(left)
	} else if err != nil {
		_ = file.Flush() // the next attempt can use these lines
		return 0, WithoutClusterHint(m.ExplainError(ctx, err))
	}
	if id := m.VolumeID(); id != "" && to.OnVolumeID != nil {
		to.OnVolumeID(id)
	}
	return file.Count(), file.Finish()
}

// VolumeID returns the id that the guard of the chosen cluster has reported for its volume, or "".
func (m *Map) VolumeID() string { return m.grids[0].volumeID }

// ExportScheduled exports objects for a scheduled backup, and returns their number. It does not count against the
// concurrency limits of API requests. If the site has no guard, the export is canceled as soon as an API request needs
// the site for a transfer.
func (s *Service) ExportScheduled(ctx context.Context, d *model.Deployment, all []model.UnitStatus, cluster string, to objects.Output) (int, error) {
	units, err := holdingUnits(d, UnitsToBackUp(all, cluster), cluster, false)
	if err != nil {
		return 0, err
	}
	ctx, yield := context.WithCancelCause(ctx)
	defer yield(nil)
	m := &Map{
		service: s, Deployment: *d, Cluster: cluster, units: units,
		LargePermit: &LargeObjectPermit{semaphores: []chan struct{}{s.largeBackup}}, leave: func() {},
	}
	defer m.Close()
	if err = m.find(ctx); err == nil {
		err = s.beginTransfer(ctx, m, &siteHolder{yield})
	}
	if err == nil {
		// This work runs for no API caller whose permissions could be checked, so the error must not name another
		// project.
		err = CheckCollections(ctx, s.store, func(string) bool { return false }, d, CollectionNames(m.Collections))
	}
	if err != nil {
		return 0, WithoutClusterHint(err)
	}
	return m.ExportAll(ctx, to, func() error { return nil })
}

// UnitsToBackUp returns the units in a cluster. If cluster is "", it returns the units that hold the objects which all
// clusters share; a unit that has never run holds no objects, and is left out.
func UnitsToBackUp(all []model.UnitStatus, cluster string) (units []model.UnitStatus) {
	for i := range all { // this runs for each site of a fleet, so it copies no other unit
		if all[i].Cluster == cluster || cluster == "" && HasRun(all[i]) {
			units = append(units, all[i])
		}
	}
	return units
}

// WithoutClusterHint removes from err the suggestion to choose another cluster, which Map.offerOther adds. The
// suggestion does not apply to a backup, which must have the objects of all clusters.
func WithoutClusterHint(err error) error {
	if offer, is := errors.AsType[*model.Error](err); is && offer.Reason == model.ReasonChooseCluster && offer.Err != nil {
		return offer.Err
	}
	return err
}
