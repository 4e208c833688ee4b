package classes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/classes/objects"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file finds the data grids that hold the shards of a deployment. It goes by the unit records
// and the pods that run, because the document may describe a change that still waits.

// shardMap knows where the shards of a deployment are, for one request. It must be closed.
type shardMap struct {
	kubernetes Kubernetes
	deployment model.Deployment
	// cluster is the caller's choice, or "".
	cluster string
	toWrite bool
	// resumes means that the request is a transfer that outlasts the end of a site's tunnel.
	resumes bool
	// units are those that may hold shards, one in each cluster.
	units []model.UnitStatus
	// grids have answered, and the preferred ones come first. silent is why another one has not.
	grids  []*servingGrid
	silent error
	// collections are those of all grids. They differ between grids only during a rollout.
	collections []model.ObjectCollection

	// opened are the shards to close, and used are their grids.
	opened []objects.Shard
	used   []*servingGrid
	large  *largeTurn
	leave  func()
}

// reachShards finds the data grids of the deployment in the path, if the caller is a developer in its
// project. Before a collection is used, plans.CheckCollections must accept it.
func (room *Room) reachShards(ctx context.Context, rq web.Request, slots *gridSlots, cluster string, toWrite bool) (*shardMap, error) {
	d, units, err := rq.DeveloperDeployment()
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // it says nothing about objects
	if err != nil {
		return nil, err
	}
	return room.reachUnits(ctx, rq, slots, d, units, cluster, toWrite)
}

// reachUnits is reachShards for the results of Request.DeveloperDeployment.
func (room *Room) reachUnits(ctx context.Context, rq web.Request, slots *gridSlots, d model.Deployment, units []model.UnitStatus, cluster string, toWrite bool) (*shardMap, error) {
	target := Target{Deployment: d, Units: units, Cluster: cluster, ToWrite: toWrite, Transfer: slots == &room.transferSlots}
	return room.grids.Reach(ctx, target, func(project string) (leave func(), err error) {
		if leave, err = slots.take(project, d.Key); err != nil {
			rq.Node.Counters.Throttled.Inc()
		}
		return leave, err
	})
}

// Kubernetes reaches the data grids of units.
type Kubernetes interface {
	RunningGrid(ctx context.Context, unit model.UnitStatus) (model.RunningGrid, error)
	OpenShard(ctx context.Context, grid model.RunningGrid, collection string, partition uint32) (objects.Shard, error)
}

// Service is a node's way to the objects of deployments. Requests, backups and restores must use the same one,
// because they share the links of sites.
type Service struct {
	store      storage.Store
	kubernetes Kubernetes
	spec       func(cluster string) (model.Cluster, bool)

	// busySites has a *siteHolder for each site that carries an export, an import or a backup.
	busySites sync.Map
	// LargeObjects holds the turns with large objects.
	LargeObjects largePlaces
	// largeBackup is the one such turn that the scheduled backups share.
	largeBackup chan struct{}
}

// NewService returns a Service with all sites and turns free. spec returns a cluster as it is stored.
func NewService(store storage.Store, kubernetes Kubernetes, spec func(cluster string) (model.Cluster, bool)) *Service {
	return &Service{
		store: store, kubernetes: kubernetes, spec: spec,
		LargeObjects: largePlaces{node: make(chan struct{}, LargeObjectsPerNode)}, largeBackup: make(chan struct{}, 1),
	}
}

// Target names the objects that a request wants.
type Target struct {
	Deployment model.Deployment
	Units      []model.UnitStatus
	// Cluster is the caller's choice, or "".
	Cluster string
	// Transfer marks an export or an import, which reserves its sites.
	ToWrite, Transfer bool
}

// Reach finds the data grids of a target. It calls admit before it asks any cluster, and the map calls leave
// when it is closed.
func (s *Service) Reach(ctx context.Context, t Target, admit func(project string) (leave func(), _ error)) (*shardMap, error) {
	units, err := holdingUnits(&t.Deployment, t.Units, t.Cluster, t.ToWrite)
	if err != nil {
		return nil, err
	}
	project := cmp.Or(t.Deployment.Project, model.DefaultProject)
	m := &shardMap{kubernetes: s.kubernetes, deployment: t.Deployment, cluster: t.Cluster, toWrite: t.ToWrite, units: units, large: s.LargeObjects.Turn(project)}
	if m.leave, err = admit(project); err != nil {
		return nil, err
	}
	if err = m.find(ctx); err == nil && t.Transfer {
		err = s.takeSites(m, &siteHolder{})
	}
	if err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

// siteHolder is a transfer that has reserved sites. yield ends a scheduled backup, and is nil for a request.
type siteHolder struct{ yield context.CancelCauseFunc }

// takeSites reserves the sites of an export or import. A second one would fill a slow link, and starve the probes.
func (s *Service) takeSites(m *shardMap, holder *siteHolder) error {
	for _, g := range m.grids {
		if !s.isSite(g.unit.Cluster) {
			continue
		}
		release, err := s.takeSite(g.unit.Cluster, holder)
		if err != nil {
			return err
		}
		leave := m.leave
		m.resumes = true
		m.leave = func() {
			release()
			leave()
		}
	}
	return nil
}

func (s *Service) isSite(cluster string) bool {
	spec, _ := s.spec(cluster)
	return model.IsSiteURL(spec.BaseURL)
}

func (s *Service) takeSite(cluster string, holder *siteHolder) (release func(), _ error) {
	if other, busy := s.busySites.LoadOrStore(cluster, holder); busy {
		refusal := model.Errorf(model.CodeThrottled, "the agent of cluster %s carries another export or import; try again", cluster)
		yield := other.(*siteHolder).yield
		if holder.yield != nil || yield == nil || !s.busySites.CompareAndSwap(cluster, other, holder) {
			return nil, refusal
		}
		yield(refusal)
	}
	return func() { s.busySites.CompareAndDelete(cluster, holder) }, nil
}

// ReserveSite keeps exports and imports off the link of a site, until release is called. It is for the transfer of
// a restore, which counts as a request.
func (s *Service) ReserveSite(cluster string) (release func(), _ error) {
	if !s.isSite(cluster) {
		return func() {}, nil
	}
	return s.takeSite(cluster, &siteHolder{})
}

// holdingUnits returns the unit that serves in each cluster. First comes the chosen one, then those
// that have run, then those that stay.
func holdingUnits(d *model.Deployment, all []model.UnitStatus, cluster string, toWrite bool) ([]model.UnitStatus, error) {
	if d.SiteSelection != "" { // the objects of other sites are no copies
		unit, err := servingUnit(d.Key, all, cluster)
		return []model.UnitStatus{unit}, cmp.Or(requireSite(d, cluster), err)
	}
	units := slices.Collect(maps.Values(servingUnits(all)))
	if cluster != "" || len(units) == 0 {
		if _, err := servingUnit(d.Key, all, cluster); err != nil {
			return nil, err
		}
	}
	rank := func(u model.UnitStatus) int {
		return slices.Index([]bool{u.Cluster == cluster, hasRun(u) && placedIn(d, u.Cluster), hasRun(u), true}, true)
	}
	slices.SortFunc(units, func(a, b model.UnitStatus) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a.Cluster, b.Cluster)) })
	if toWrite && d.Condition == model.DeploymentRunning && slices.ContainsFunc(units, func(u model.UnitStatus) bool { return placedIn(d, u.Cluster) }) {
		// All planned units run, so the others are about to end.
		units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != cluster && !placedIn(d, u.Cluster) })
	}
	return units, nil
}

func placedIn(d *model.Deployment, cluster string) bool {
	return slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}

// find asks for the data grids of the units. If the chosen cluster holds everything, it asks no other.
func (m *shardMap) find(ctx context.Context) error {
	units := m.units
	if m.cluster != "" {
		if m.ask(ctx, units[:1]); m.silent != nil {
			return m.silent
		}
		if units = units[1:]; m.grids[0].holdsAll() {
			return nil
		}
	}
	if m.ask(ctx, units); m.silent != nil && m.cluster == "" {
		return m.offerOther(m.silent, nil)
	}
	return nil
}

// ask adds the data grids of units, and their collections.
func (m *shardMap) ask(ctx context.Context, units []model.UnitStatus) {
	grids, failures := make([]servingGrid, len(units)), make([]error, len(units))
	var asking sync.WaitGroup
	for i, unit := range units {
		grids[i] = servingGrid{deployment: m.deployment, unit: unit}
		asking.Go(func() { grids[i].RunningGrid, failures[i] = m.kubernetes.RunningGrid(ctx, unit) })
	}
	asking.Wait()
	for i := range grids {
		if failures[i] != nil {
			m.silent = cmp.Or(m.silent, grids[i].failure(failures[i]))
			continue
		}
		m.grids = append(m.grids, &grids[i])
		for _, c := range grids[i].Collections {
			if at := slices.IndexFunc(m.collections, func(known model.ObjectCollection) bool { return known.Name == c.Name }); at >= 0 {
				m.collections[at].Partitions = max(m.collections[at].Partitions, c.Partitions)
			} else {
				m.collections = append(m.collections, model.ObjectCollection{Name: c.Name, Partitions: c.Partitions})
			}
		}
	}
}

// holdsAll reports whether a data grid holds every partition of its collections.
func (g *servingGrid) holdsAll() bool {
	return !slices.ContainsFunc(g.Collections, func(c model.GridCollection) bool { return len(c.Held) < int(c.Partitions) })
}

// failure explains an error of a data grid, and names its cluster.
func (g *servingGrid) failure(err error) error {
	err = g.explain(err)
	name := "cluster " + g.unit.Cluster
	if known, is := errors.AsType[*model.Error](err); is && !strings.Contains(known.Message, name) {
		return &model.Error{Code: known.Code, Reason: known.Reason, Message: name + ": " + known.Message, Err: err}
	}
	return err
}

// offerOther adds the way around a data grid that has failed, if another one holds every partition.
func (m *shardMap) offerOther(err error, failed *servingGrid) error {
	at := slices.IndexFunc(m.grids, func(g *servingGrid) bool {
		return g != failed && hasRun(g.unit) && g.holdsAll() && (!m.toWrite || placedIn(&m.deployment, g.unit.Cluster))
	})
	known, is := errors.AsType[*model.Error](err)
	if at < 0 || !is || m.cluster != "" {
		return err
	}
	return &model.Error{Code: known.Code, Reason: model.ReasonChooseCluster, Err: err, Message: fmt.Sprintf("%s; to use only the data grid in another cluster, add --cluster %s (the query parameter cluster)",
		known.Message, shell.Quote(m.grids[at].unit.Cluster))}
}

// findCollection returns the collection with a name; "" means the first.
func findCollection(m *shardMap, name string) (model.ObjectCollection, error) {
	for _, c := range m.collections {
		if c.Name == name || name == "" {
			return c, nil
		}
	}
	return model.ObjectCollection{}, model.Errorf(model.CodeNotFound, "the deployment runs no collection %q, only %s", web.Printable([]byte(name)), model.NameList(collectionNames(m.collections)))
}

func collectionNames(collections []model.ObjectCollection) []string {
	names := make([]string, len(collections))
	for i, c := range collections {
		names[i] = c.Name
	}
	return names
}

// holders returns the data grids to use for a partition: one, or several that copy to each other.
func (m *shardMap) holders(collection string, partition uint32) ([]*servingGrid, error) {
	var holders []*servingGrid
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
		if g.unit.Cluster == m.cluster {
			return []*servingGrid{g}, nil
		}
		holders, clusters = append(holders, g), append(clusters, g.unit.Cluster)
		copies = copies && m.copies(c, g.unit.Cluster)
	}
	switch {
	case m.silent != nil && (len(holders) == 0 || !copies):
		return nil, m.silent
	case len(holders) == 0:
		return nil, model.Errorf(model.CodeConflict, "no data grid holds partition %d of collection %s; see oprc-pm describe deployment %s", partition, collection, shell.Quote(m.deployment.Key))
	case len(holders) > 1 && !copies:
		return nil, model.Errorf(model.CodeInvalid, "the data grids in %s each have their own objects in partition %d of collection %s: choose one with --cluster (the query parameter cluster); "+
			"each needs an export of its own",
			model.NameList(clusters), partition, collection).Because(model.ReasonChooseCluster)
	}
	return holders, nil
}

// copies reports whether the data grid in a cluster exchanges the objects of a collection with others.
// Raft copies nothing between a data grid and the one that replaces it.
func (m *shardMap) copies(c model.GridCollection, cluster string) bool {
	return c.Copies() && (c.ShardType != model.ShardTypeRaft || placedIn(&m.deployment, cluster))
}

// open opens a shard in one of its holders.
func (m *shardMap) open(ctx context.Context, g *servingGrid, collection string, partition uint32) (objects.Shard, error) {
	var shard objects.Shard
	err := m.outlast(ctx, func() (err error) {
		shard, err = m.kubernetes.OpenShard(ctx, g.RunningGrid, collection, partition)
		return err
	})
	if err != nil {
		return nil, m.offerOther(g.failure(err), g)
	}
	if m.resumes {
		shard = objects.Resuming(shard, func(ctx context.Context) (objects.Shard, error) { return m.reopen(ctx, g, collection, partition) })
	}
	if m.opened = append(m.opened, shard); !slices.Contains(m.used, g) {
		m.used = append(m.used, g)
	}
	return boundedShard{shard, m.large}, nil
}

// reopen opens a shard again, in the same process of the data grid.
func (m *shardMap) reopen(ctx context.Context, g *servingGrid, collection string, partition uint32) (objects.Shard, error) {
	shard, err := m.kubernetes.OpenShard(ctx, g.RunningGrid, collection, partition)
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
func (m *shardMap) outlast(ctx context.Context, call func() error) error {
	if m.resumes {
		return objects.Outlast(ctx, call)
	}
	return call()
}

// openOne opens a shard in the preferred one of its holders.
func (m *shardMap) openOne(ctx context.Context, collection string, partition uint32) (objects.Shard, error) {
	holders, err := m.holders(collection, partition)
	if err != nil {
		return nil, err
	}
	return m.open(ctx, holders[0], collection, partition)
}

// confirm checks that the data grids that were used are still the ones that serve. A pod that was
// replaced goes on answering for half a minute.
func (m *shardMap) confirm(ctx context.Context) error {
	return m.outlast(ctx, func() error { return m.confirmNow(ctx) })
}

func (m *shardMap) confirmNow(ctx context.Context) error {
	for _, g := range m.used {
		if err := m.confirmGrid(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (m *shardMap) confirmGrid(ctx context.Context, g *servingGrid) error {
	now, err := m.kubernetes.RunningGrid(ctx, g.unit)
	if err == nil && now.Process != g.Process {
		err = model.Errorf(model.CodeConflict, "the data grid has restarted meanwhile; try again")
	}
	if err != nil {
		return m.offerOther(g.failure(err), g)
	}
	return nil
}

// cause returns the best explanation for an error of a shard, which knows only its connection.
func (m *shardMap) cause(ctx context.Context, err error) error {
	if code := model.CodeOf(err); ctx.Err() == nil && (code == model.CodeClusterUnavailable || code == model.CodeClusterTimeout) {
		err = cmp.Or(m.confirmNow(ctx), err)
	}
	return cmp.Or(context.Cause(ctx), err)
}

func (m *shardMap) close() {
	for _, shard := range m.opened {
		shard.Close()
	}
	m.large.End()
	m.leave()
}
