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

// This file finds the data grids that hold the shards of a deployment. It goes by the unit records
// and the pods that run, because the document may describe a change that still waits.

// Map knows where the shards of a deployment are, for one request. It must be closed.
type Map struct {
	service    *Service
	Deployment model.Deployment
	// Cluster is the caller's choice, or "".
	Cluster string
	toWrite bool
	// resumes means that the request is a transfer that outlasts the end of a site's tunnel.
	resumes bool
	// isIsolated means that it has the data grid of a restore. That may restart, because its objects are compared in the end.
	isIsolated bool
	// needsMarks is set by RequireMarks.
	needsMarks bool
	// readsChanges means that it is one of the many short reads of a fleet.
	readsChanges bool
	// output is that of a backup.
	output objects.Output
	// units are those that may hold shards, one in each cluster.
	units []model.UnitStatus
	// grids have answered, and the preferred ones come first. silent is why another one has not.
	grids  []*Grid
	silent error
	// Collections are those of all grids. They differ between grids only during a rollout.
	Collections []model.ObjectCollection

	// opened are the shards to close, and Used are their grids.
	opened []objects.Shard
	Used   []*Grid
	// Large is the request's turn with large objects.
	Large *LargeTurn
	leave func()
}

// find asks for the data grids of the units. If the chosen cluster holds everything, it asks no other.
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

// ask adds the data grids of units, and their collections.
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
	err = g.Explain(err)
	known, is := errors.AsType[*model.Error](err)
	if !is || known.Document == "cluster/"+g.Unit.Cluster || errors.As(err, new(*model.ClusterFailure)) {
		return err
	}
	return &model.Error{Code: known.Code, Reason: known.Reason, Message: "cluster " + g.Unit.Cluster + ": " + known.Message, Err: err}
}

// offerOther adds the way around a data grid that has failed, if another one holds every partition.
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

// holders returns the data grids to use for a partition: one, or several that copy to each other.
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

// copies reports whether the data grid in a cluster exchanges the objects of a collection with others.
// Raft copies nothing between a data grid and the one that replaces it.
func (m *Map) copies(c model.GridCollection, cluster string) bool {
	return c.Copies() && (c.ShardType != model.ShardTypeRaft || placedIn(&m.Deployment, cluster))
}

// open opens a shard in one of its holders.
func (m *Map) open(ctx context.Context, g *Grid, collection string, partition uint32) (objects.Shard, error) {
	var shard objects.Shard
	err := m.outlast(ctx, func() (err error) {
		shard, err = m.service.kubernetes.OpenShard(ctx, g.RunningGrid, collection, partition)
		return err
	})
	if err != nil {
		return nil, m.offerOther(g.failure(err), g)
	}
	if m.resumes {
		shard = objects.Resuming(shard, func(ctx context.Context) (objects.Shard, error) { return m.reopen(ctx, g, collection, partition) })
	}
	m.opened = append(m.opened, shard)
	m.use(g)
	return boundedShard{shard, m.Large}, nil
}

func (m *Map) use(g *Grid) {
	if !slices.Contains(m.Used, g) {
		m.Used = append(m.Used, g)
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

// outlast makes a call, and repeats it while the tunnel of a transfer is being renewed.
func (m *Map) outlast(ctx context.Context, call func() error) error {
	if m.resumes {
		return objects.Outlast(ctx, call)
	}
	return call()
}

// Confirm checks that the data grids that were used are still the ones that serve. A pod that was
// replaced goes on answering for half a minute.
func (m *Map) Confirm(ctx context.Context) error {
	return m.outlast(ctx, func() error { return m.confirmNow(ctx) })
}

func (m *Map) confirmNow(ctx context.Context) error {
	for _, g := range m.Used {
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

// Cause returns the best explanation for an error of a shard, which knows only its connection.
func (m *Map) Cause(ctx context.Context, err error) error {
	if code := model.CodeOf(err); ctx.Err() == nil && (code == model.CodeClusterUnavailable || code == model.CodeClusterTimeout) {
		err = cmp.Or(m.confirmNow(ctx), err)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// Close closes the shards, and gives up the turn, the sites and the slot.
func (m *Map) Close() {
	for _, shard := range m.opened {
		shard.Close()
	}
	for _, g := range m.grids {
		m.closeGuard(g)
	}
	m.Large.End()
	m.leave()
}

// Processes returns a short hash of the processes of the data grids.
func (m *Map) Processes() string {
	all := make([]string, len(m.grids))
	for i, g := range m.grids {
		all[i] = g.Unit.Cluster + " " + g.Process
	}
	slices.Sort(all)
	sum := sha256.Sum256(fmt.Append(nil, all))
	return hex.EncodeToString(sum[:6])
}
