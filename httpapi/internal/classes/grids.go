package classes

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
)

// This file finds the data grids that serve a deployment, and limits the concurrent requests to them.

// gridLimits limits the concurrent requests of one kind that one node sends to data grids. A request beyond the limits
// is refused at once, so a class that hangs holds only its own slots (I8, I10).
type gridLimits struct {
	PerDeployment, perProject, perNode int
	// what names this kind of request in the error message, and advice tells a refused caller what to do.
	what, advice string
}

// Each kind of request has its own slots, so that exports do not delay method calls, and imports do not delay listings.
// A read can use 13 MiB of memory and an export 30 MiB, so at these limits all requests together fit into half of the 2
// GiB that the Helm chart gives a node.
var (
	callLimits = gridLimits{8, 64, 128, "calls", "try again, or send them to the platform's gateway"}
	readLimits = gridLimits{8, 16, 32, "listings and reads of objects", "try again"}
	// TransferLimits limits the concurrent exports and imports of objects.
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

// take reserves a slot for a request to deployment key, or returns an error if a limit is reached. If it succeeds,
// leave must be called to release the slot.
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

// findGrid finds the data grid of the deployment in the request path, if the caller has the developer role in the
// deployment's project. cluster may be "" if the deployment runs in only one cluster. If findGrid succeeds, leave must
// be called to release the request's slot. Before using a collection of the data grid, check access to it with
// plans.CheckCollections.
func (h *Handlers) findGrid(ctx context.Context, rq web.Request, cluster string) (g grids.Grid, leave func(), err error) {
	var units []model.UnitStatus
	if g.Deployment, units, err = rq.AuthorizedDeploymentInCluster(cluster); err != nil {
		return g, nil, err
	}
	if err = grids.RequireSite(&g.Deployment, cluster); err != nil {
		return g, nil, err
	}
	if g.Unit, err = grids.ServingUnit(g.Deployment.Key, units, cluster); err != nil {
		return g, nil, err
	}
	if !grids.HasRun(g.Unit) {
		// The unit has never run, so the leader's dispatcher may replace its data grid without a user's confirmation,
		// and everything written to the data grid would be lost.
		return g, nil, g.ExplainNotReady(model.GridNotReady("the deployment does not run in cluster %s yet", g.Unit.Cluster))
	}
	if leave, err = h.callSlots.take(cmp.Or(g.Deployment.Project, model.DefaultProject), slotOf(&g.Deployment, cluster)); err != nil {
		rq.Node.Counters.Throttled.Inc()
		return g, nil, err
	}
	if g.RunningGrid, err = rq.Node.Kubernetes.RunningGrid(ctx, g.Unit); err != nil {
		leave()
		return g, nil, g.ExplainNotReady(err)
	}
	return g, leave, nil
}

// slotOf returns the key under which a call counts against the limit per deployment. Each site has its own key, so that
// sites that hang do not block calls to the other sites.
func slotOf(d *model.Deployment, cluster string) string {
	if d.SiteSelection != "" {
		return d.Key + " in " + cluster
	}
	return d.Key
}

// checkPartition refuses a partition that the data grid does not hold.
func checkPartition(g *grids.Grid, c model.GridCollection, partition uint32) error {
	switch {
	case partition >= c.Partitions:
		return noPartition(c.Name, c.Partitions, partition)
	case !slices.Contains(c.Held, partition):
		return model.Errorf(model.CodeConflict, "cluster %s does not hold partition %d: choose another one with --cluster (the query parameter cluster)", g.Cluster, partition).Because(model.ReasonChooseCluster)
	}
	return nil
}

// noPartition returns the error for a partition number that the collection does not have.
func noPartition(collection string, partitions, asked uint32) error {
	return model.Errorf(model.CodeInvalid, "there is no partition %d: collection %s has %s, numbered from 0", asked, collection, model.Counted(int(partitions), "partition"))
}

// findGrids finds the data grids of the deployment in the request path, if the caller has the developer role in the
// deployment's project. Before using a collection of these data grids, check access to it with plans.CheckCollections.
func (h *Handlers) findGrids(ctx context.Context, rq web.Request, slots *gridSlots, cluster string, toWrite bool) (*grids.Map, error) {
	d, units, err := rq.AuthorizedDeployment()
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // it says nothing about objects
	if err != nil {
		return nil, err
	}
	return h.findGridsOfUnits(ctx, rq, slots, d, units, cluster, toWrite)
}

// findGridsOfUnits is like findGrids, for a deployment and units that were already read and authorized.
func (h *Handlers) findGridsOfUnits(ctx context.Context, rq web.Request, slots *gridSlots, d model.Deployment, units []model.UnitStatus, cluster string, toWrite bool) (*grids.Map, error) {
	rq.SetAuditCluster(cmp.Or(cluster, onlyCluster(units)))
	target := grids.Target{Deployment: d, Units: units, Cluster: cluster, ForWriting: toWrite, IsTransfer: slots == &h.transferSlots}
	return h.grids.FindGrids(ctx, target, func(project string) (leave func(), err error) {
		if leave, err = slots.take(project, d.Key); err != nil {
			rq.Node.Counters.Throttled.Inc()
		}
		return leave, err
	})
}

// onlyCluster returns the cluster of the units, or "" if they are in several.
func onlyCluster(units []model.UnitStatus) string {
	if clusters := plan.ClustersOf(units); len(clusters) == 1 {
		return clusters[0]
	}
	return ""
}

// findCollection returns the collection with the given name. An empty name selects the first collection.
func findCollection(m *grids.Map, name string) (model.ObjectCollection, error) {
	for _, c := range m.Collections {
		if c.Name == name || name == "" {
			return c, nil
		}
	}
	return model.ObjectCollection{}, model.Errorf(model.CodeNotFound, "the deployment runs no collection %q, only %s", web.Printable([]byte(name)), model.NameList(grids.CollectionNames(m.Collections)))
}
