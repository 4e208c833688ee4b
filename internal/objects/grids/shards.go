package grids

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file finds the data grids that hold the shards of a deployment. It relies on the unit records and the running
// pods, because the deployment's document may describe a change that has not been rolled out yet.

// Map records which data grids hold the shards of a deployment, and keeps the connections to them for one request. It
// must be closed.
type Map struct {
	service    *Service
	Deployment model.Deployment
	// Cluster is the cluster that the caller has chosen, or "" if the caller has not chosen one.
	Cluster string
	toWrite bool
	// resumes is true if the request is a transfer that reconnects and continues when a site's tunnel is interrupted.
	resumes bool
	// isIsolated is true if the Map is for the separate data grid that a restore fills. A restart of that data grid is
	// tolerated, because the restore verifies all objects at the end.
	isIsolated bool
	// needsGuard is set by RequireGuard. It means that objects must be accessed through the guard (a sidecar in the
	// data grid's pod), and forbids falling back to the data grid's API.
	needsGuard bool
	// readsChanges is true if the Map is for a read of a site's changed objects. A fleet causes many such short reads,
	// so their sessions with the guards are set up to use little memory.
	readsChanges bool
	// output holds the callbacks of the backup that uses this Map, if any.
	output objects.Output
	// units lists the units that may hold shards, one for each cluster.
	units []model.UnitStatus
	// grids lists the data grids that have answered, the preferred ones first. silent is the error of the first data
	// grid that has not answered, or nil.
	grids  []*Grid
	silent error
	// Collections is the union of the collections of all data grids. The data grids differ in their collections only
	// during a rollout.
	Collections []model.ObjectCollection

	// opened lists the shards that Close must close. UsedGrids lists the data grids that the request has accessed.
	opened    []objects.Shard
	UsedGrids []*Grid
	// LargePermit is the permit that the request must acquire before it holds a large object in memory.
	LargePermit *LargeObjectPermit
	leave       func()
}

// find looks up the data grids of the units. If the chosen cluster holds all partitions, it contacts no other cluster.
func (m *Map) find(ctx context.Context) error {
	units := m.units
	if m.Cluster != "" {
		if m.ask(ctx, units[:1]); m.silent != nil {
			return m.silent
		}
		if units = units[1:]; m.grids[0].holdsAll() {
			return nil
		}
	}
	if m.ask(ctx, units); m.silent != nil && m.Cluster == "" {
		return m.offerOther(m.silent, nil)
	}
	return nil
}

// ask looks up the data grids of units in parallel, and adds them and their collections to the Map.
func (m *Map) ask(ctx context.Context, units []model.UnitStatus) {
	grids, failures := make([]Grid, len(units)), make([]error, len(units))
	var asking sync.WaitGroup
	for i, unit := range units {
		grids[i] = Grid{Deployment: m.Deployment, Unit: unit}
		asking.Go(func() { grids[i].RunningGrid, failures[i] = m.service.kubernetes.RunningGrid(ctx, unit) })
	}
	asking.Wait()
	for i := range grids {
		if failures[i] != nil {
			m.silent = cmp.Or(m.silent, grids[i].failure(failures[i]))
			continue
		}
		m.add(&grids[i])
	}
}

func (m *Map) add(g *Grid) {
	m.grids = append(m.grids, g)
	for _, c := range g.Collections {
		if at := slices.IndexFunc(m.Collections, func(known model.ObjectCollection) bool { return known.Name == c.Name }); at >= 0 {
			m.Collections[at].Partitions = max(m.Collections[at].Partitions, c.Partitions)
		} else {
			m.Collections = append(m.Collections, model.ObjectCollection{Name: c.Name, Partitions: c.Partitions})
		}
	}
}

func (g *Grid) holds(name ShardName) bool {
	return slices.ContainsFunc(g.Collections, func(c model.GridCollection) bool {
		return c.Name == name.Collection && slices.Contains(c.Held, name.Partition)
	})
}

// holdsAll reports whether a data grid holds every partition of its collections.
func (g *Grid) holdsAll() bool {
	return !slices.ContainsFunc(g.Collections, func(c model.GridCollection) bool { return len(c.Held) < int(c.Partitions) })
}

// failure explains an error of a data grid, and names its cluster.
func (g *Grid) failure(err error) error {
	err = g.ExplainNotReady(err)
	known, is := errors.AsType[*model.Error](err)
	if !is || known.Document == "cluster/"+g.Unit.Cluster || errors.As(err, new(*model.ClusterFailure)) {
		return err
	}
	return &model.Error{Code: known.Code, Reason: known.Reason, Message: "cluster " + g.Unit.Cluster + ": " + known.Message, Err: err}
}

// offerOther adds to err the suggestion to choose another cluster with --cluster, if a data grid other than failed
// holds every partition.
func (m *Map) offerOther(err error, failed *Grid) error {
	at := slices.IndexFunc(m.grids, func(g *Grid) bool {
		return g != failed && HasRun(g.Unit) && g.holdsAll() && (!m.toWrite || placedIn(&m.Deployment, g.Unit.Cluster))
	})
	known, is := errors.AsType[*model.Error](err)
	if at < 0 || !is || m.Cluster != "" {
		return err
	}
	return &model.Error{Code: known.Code, Reason: model.ReasonChooseCluster, Err: err, Message: fmt.Sprintf("%s; to use only the data grid in another cluster, add --cluster %s (the query parameter cluster)",
		known.Message, shell.Quote(m.grids[at].Unit.Cluster))}
}

// CollectionNames returns the names of collections, in their order.
func CollectionNames(collections []model.ObjectCollection) []string {
	names := make([]string, len(collections))
	for i, c := range collections {
		names[i] = c.Name
	}
	return names
}

// holders returns the data grids to use for a partition: a single one, or several that replicate to each other.
func (m *Map) holders(collection string, partition uint32) ([]*Grid, error) {
	var holders []*Grid
	var clusters []string
	copies := true
	for _, g := range m.grids {
		at := slices.IndexFunc(g.Collections, func(c model.GridCollection) bool { return c.Name == collection })
		if at < 0 {
			continue
		}
		c := g.Collections[at]
		if _, held := slices.BinarySearch(c.Held, partition); !held {
			continue
		}
		if g.Unit.Cluster == m.Cluster {
			return []*Grid{g}, nil
		}
		holders, clusters = append(holders, g), append(clusters, g.Unit.Cluster)
		copies = copies && m.copies(c, g.Unit.Cluster)
	}
	switch {
	case m.silent != nil && (len(holders) == 0 || !copies):
		return nil, m.silent
	case len(holders) == 0:
		return nil, model.Errorf(model.CodeConflict, "no data grid holds partition %d of collection %s; see oprc-pm describe deployment %s", partition, collection, shell.Quote(m.Deployment.Key))
	case len(holders) > 1 && !copies:
		return nil, model.Errorf(model.CodeInvalid, "the data grids in %s each have their own objects in partition %d of collection %s: choose one with --cluster (the query parameter cluster); "+
			"each needs an export of its own",
			model.NameList(clusters), partition, collection).Because(model.ReasonChooseCluster)
	}
	return holders, nil
}

// copies reports whether the data grid in a cluster replicates a collection's objects with other data grids. A Raft
// collection does not replicate between a data grid that is being replaced and its replacement.
func (m *Map) copies(c model.GridCollection, cluster string) bool {
	return c.Copies() && (c.ShardType != model.ShardTypeRaft || placedIn(&m.Deployment, cluster))
}

// open opens a shard in the data grid g.
func (m *Map) open(ctx context.Context, g *Grid, collection string, partition uint32) (objects.Shard, error) {
	var shard objects.Shard
	err := m.retryIfResumable(ctx, func() (err error) {
		shard, err = m.service.kubernetes.OpenShard(ctx, g.RunningGrid, collection, partition)
		return err
	})
	if err != nil {
		return nil, m.offerOther(g.failure(err), g)
	}
	if m.resumes {
		shard = objects.NewReconnectingShard(shard, func(ctx context.Context) (objects.Shard, error) { return m.reopen(ctx, g, collection, partition) })
	}
	m.opened = append(m.opened, shard)
	m.use(g)
	return boundedShard{shard, m.LargePermit}, nil
}

func (m *Map) use(g *Grid) {
	if !slices.Contains(m.UsedGrids, g) {
		m.UsedGrids = append(m.UsedGrids, g)
	}
}

// reopen opens a shard again, in the same process of the data grid.
func (m *Map) reopen(ctx context.Context, g *Grid, collection string, partition uint32) (objects.Shard, error) {
	shard, err := m.service.kubernetes.OpenShard(ctx, g.RunningGrid, collection, partition)
	if err != nil {
		return nil, cmp.Or(m.confirmGrid(ctx, g), g.failure(err))
	}
	if err := m.confirmGrid(ctx, g); err != nil {
		shard.Close()
		return nil, err
	}
	return shard, nil
}

// retryIfResumable runs call. If the Map is for a resumable transfer, it retries the call while the site's tunnel
// reconnects.
func (m *Map) retryIfResumable(ctx context.Context, call func() error) error {
	if m.resumes {
		return objects.RetryWhileDisconnected(ctx, call)
	}
	return call()
}

// CheckNotRestarted checks that the data grid processes that the request has used are still the serving ones. A
// successful call does not prove that, because a replaced pod keeps answering for half a minute.
func (m *Map) CheckNotRestarted(ctx context.Context) error {
	return m.retryIfResumable(ctx, func() error { return m.confirmNow(ctx) })
}

func (m *Map) confirmNow(ctx context.Context) error {
	for _, g := range m.UsedGrids {
		if err := m.confirmGrid(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (m *Map) confirmGrid(ctx context.Context, g *Grid) error {
	if m.isIsolated {
		return nil
	}
	now, err := m.service.kubernetes.RunningGrid(ctx, g.Unit)
	if err == nil && now.Process != g.Process {
		err = model.Errorf(model.CodeConflict, "the data grid has restarted meanwhile; try again")
	}
	if err != nil {
		return m.offerOther(g.failure(err), g)
	}
	return nil
}

// ExplainError returns the most helpful cause for an error of a shard. A shard sees only that its connection failed, so
// ExplainError checks whether the data grid has restarted or ctx has ended.
func (m *Map) ExplainError(ctx context.Context, err error) error {
	if code := model.CodeOf(err); ctx.Err() == nil && (code == model.CodeClusterUnavailable || code == model.CodeClusterTimeout) {
		err = cmp.Or(m.confirmNow(ctx), err)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// Close closes the shards and the sessions with guards. It releases the large-object permit, the sites that the
// transfer has reserved, and the request's slot in the concurrency limits.
func (m *Map) Close() {
	for _, shard := range m.opened {
		shard.Close()
	}
	for _, g := range m.grids {
		m.closeGuard(g)
	}
	m.LargePermit.Release()
	m.leave()
}

// ProcessHash returns a short hash that identifies the running processes of the data grids. It changes when one of them
// restarts.
func (m *Map) ProcessHash() string {
	all := make([]string, len(m.grids))
	for i, g := range m.grids {
		all[i] = g.Unit.Cluster + " " + g.Process
	}
	slices.Sort(all)
	sum := sha256.Sum256(fmt.Append(nil, all))
	return hex.EncodeToString(sum[:6])
}
