package classes

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// This file is the way from a deployment to the data grid that serves it.

// gridLimits limit the concurrent requests of one kind to data grids through one node. A request
// beyond them is refused at once, so a class that hangs holds only its own slots (I8, I10).
type gridLimits struct {
	PerDeployment, perProject, perNode int
	// what names the requests, and advice tells a refused caller what to do.
	what, advice string
}

// Each kind has its own slots, so that exports delay no call, and an import no listing. A read can
// hold 13 MiB and an export 30 MiB, so all of them fit into half of the 2 GiB that the chart gives a node.
var (
	callLimits     = gridLimits{8, 64, 128, "calls", "try again, or send them to the platform's gateway"}
	readLimits     = gridLimits{8, 16, 32, "listings and reads of objects", "try again"}
	TransferLimits = gridLimits{4, 8, 16, "exports and imports", "try again when one has ended"}
)

// gridSlots counts the running requests of one kind to data grids.
type gridSlots struct {
	gridLimits

	// mu guards the other fields. The maps have no zero entries.
	mu                      sync.Mutex
	byDeployment, byProject map[string]int
	all                     int
}

func (s *gridSlots) taken() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// take takes a slot. If it succeeds, leave must be called.
func (s *gridSlots) take(project, key string) (leave func(), _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	const full = "%s already has %d %s in progress; %s"
	switch {
	case s.byDeployment[key] >= s.PerDeployment:
		return nil, model.Errorf(model.CodeThrottled, full, "deployment "+key, s.PerDeployment, s.what, s.advice)
	case s.byProject[project] >= s.perProject:
		return nil, model.Errorf(model.CodeThrottled, full, "project "+project, s.perProject, s.what, s.advice)
	case s.all >= s.perNode:
		return nil, model.Errorf(model.CodeThrottled, full, "this node", s.perNode, s.what, s.advice)
	case s.byDeployment == nil:
		s.byDeployment, s.byProject = map[string]int{}, map[string]int{}
	}
	s.byDeployment[key]++
	s.byProject[project]++
	s.all++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all--
		if s.byDeployment[key]--; s.byDeployment[key] == 0 {
			delete(s.byDeployment, key)
		}
		if s.byProject[project]--; s.byProject[project] == 0 {
			delete(s.byProject, project)
		}
	}, nil
}

// servingGrid is a data grid that the caller may use.
type servingGrid struct {
	model.RunningGrid
	deployment model.Deployment
	unit       model.UnitStatus
}

// reachGrid finds the data grid of the deployment in the path, if the caller is a developer in its
// project. cluster may be "" if there is only one. If it succeeds, leave must be called. Before a
// collection is used, plans.CheckCollections must accept it.
func (room *Room) reachGrid(ctx context.Context, rq web.Request, cluster string) (g servingGrid, leave func(), err error) {
	var units []model.UnitStatus
	if g.deployment, units, err = rq.DeveloperDeploymentIn(cluster); err != nil {
		return g, nil, err
	}
	if err = requireSite(&g.deployment, cluster); err != nil {
		return g, nil, err
	}
	if g.unit, err = servingUnit(g.deployment.Key, units, cluster); err != nil {
		return g, nil, err
	}
	if !hasRun(g.unit) {
		// The dispatcher would replace this data grid without asking, with all that was written to it.
		return g, nil, g.explain(model.GridNotReady("the deployment does not run in cluster %s yet", g.unit.Cluster))
	}
	if leave, err = room.callSlots.take(cmp.Or(g.deployment.Project, model.DefaultProject), slotOf(&g.deployment, cluster)); err != nil {
		rq.Node.Counters.Throttled.Inc()
		return g, nil, err
	}
	if g.RunningGrid, err = rq.Node.Kubernetes.RunningGrid(ctx, g.unit); err != nil {
		leave()
		return g, nil, g.explain(err)
	}
	return g, leave, nil
}

// slotOf returns the name under which a call is counted. Each site counts by itself, so that sites that hang keep no
// call from the others.
func slotOf(d *model.Deployment, cluster string) string {
	if d.SiteSelection != "" {
		return d.Key + " in " + cluster
	}
	return d.Key
}

// hasRun reports whether a unit runs or has run, so that its data grid may hold objects.
func hasRun(u model.UnitStatus) bool { return u.Phase == model.UnitRunning || u.Served }

// servingUnits returns the unit that serves in each cluster. While one unit replaces another, that is
// the old one, until the new one runs or has taken over the volume.
func servingUnits(units []model.UnitStatus) map[string]model.UnitStatus {
	rank := func(u model.UnitStatus) int {
		switch {
		case u.Phase == model.UnitRunning:
			return 2
		case u.Served:
			return 1
		}
		return 0
	}
	better := func(a, b model.UnitStatus) bool {
		if a.Volume != nil && a.Served && b.Volume != nil && b.Served && a.Revision != b.Revision {
			return a.Revision > b.Revision
		}
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Generation, b.Generation)) > 0
	}
	best := map[string]model.UnitStatus{}
	for _, u := range units {
		if other, there := best[u.Cluster]; u.Phase != model.UnitDeleting && (!there || better(u, other)) {
			best[u.Cluster] = u
		}
	}
	return best
}

// servingUnit picks the unit that serves in a cluster, which may be "" if there is only one.
func servingUnit(key string, units []model.UnitStatus, cluster string) (model.UnitStatus, error) {
	best := servingUnits(units)
	clusters := slices.Sorted(maps.Keys(best))
	switch unit, there := best[cluster]; {
	case there:
		return unit, nil
	case len(clusters) == 0:
		return unit, model.Errorf(model.CodeConflict, "the deployment runs in no cluster; see oprc-pm describe deployment %s", shell.Quote(key))
	case cluster != "":
		return unit, model.Errorf(model.CodeNotFound, "the deployment has no unit in cluster %q, only in %s", cluster, model.NameList(clusters))
	case len(clusters) > 1:
		return unit, model.Errorf(model.CodeInvalid, "the deployment runs in %s: choose one with --cluster (the query parameter cluster)", model.NameList(clusters)).Because(model.ReasonChooseCluster)
	}
	return best[clusters[0]], nil
}

// explain adds the unit's state and the remedy to an error that says that a data grid is not ready.
func (g *servingGrid) explain(err error) error {
	known, is := errors.AsType[*model.Error](err)
	if !is || !errors.Is(err, model.ErrGridNotReady) {
		return err
	}
	text := known.Message
	if why := cmp.Or(g.unit.LastError, g.unit.Message); why != "" && g.unit.Phase != model.UnitRunning {
		text += " (" + why + ")"
	}
	if g.unit.Phase == model.UnitRunning {
		return model.Errorf(model.CodeConflict, "%s; try again, or see oprc-pm logs --data-grid %s", text, shell.Quote(g.deployment.Key))
	}
	return model.Errorf(model.CodeConflict, "%s; to wait for it, run oprc-pm rollout status %s --wait", text, shell.Quote(g.deployment.Key))
}

// checkPartition refuses a partition that the data grid does not hold.
func checkPartition(g *servingGrid, c model.GridCollection, partition uint32) error {
	switch {
	case partition >= c.Partitions:
		return noPartition(c.Name, c.Partitions, partition)
	case !slices.Contains(c.Held, partition):
		return model.Errorf(model.CodeConflict, "cluster %s does not hold partition %d: choose another one with --cluster (the query parameter cluster)", g.Cluster, partition).Because(model.ReasonChooseCluster)
	}
	return nil
}

// noPartition is the error for a partition beyond those of a collection.
func noPartition(collection string, partitions, asked uint32) error {
	return model.Errorf(model.CodeInvalid, "there is no partition %d: collection %s has %s, numbered from 0", asked, collection, model.Counted(int(partitions), "partition"))
}

// requireSite makes the caller name the site, even while there is only one: a script must not break when the
// second site joins.
func requireSite(d *model.Deployment, cluster string) error {
	if d.SiteSelection == "" || cluster != "" {
		return nil
	}
	return model.Errorf(model.CodeInvalid, "each site of the deployment has its own objects: choose one with --cluster (the query parameter cluster)").Because(model.ReasonChooseCluster)
}
