package grids

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// Grid is a running data grid, together with its deployment and unit.
type Grid struct {
	model.RunningGrid
	Deployment model.Deployment
	Unit       model.UnitStatus
	way
}

// HasRun reports whether a unit runs or has run, so that its data grid may hold objects.
func HasRun(u model.UnitStatus) bool { return u.Phase == model.UnitRunning || u.Served }

// ServingUnits returns the unit that serves in each cluster. While one unit replaces another, that is
// the old one, until the new one runs or has taken over the volume.
func ServingUnits(units []model.UnitStatus) map[string]model.UnitStatus {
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

// ServingUnit picks the unit that serves in a cluster, which may be "" if there is only one.
func ServingUnit(key string, units []model.UnitStatus, cluster string) (model.UnitStatus, error) {
	best := ServingUnits(units)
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

// ExplainNotReady adds the unit's state and the remedy to an error that says that a data grid is not ready.
func (g *Grid) ExplainNotReady(err error) error {
	known, is := errors.AsType[*model.Error](err)
	if !is || !errors.Is(err, model.ErrGridNotReady) {
		return err
	}
	text := known.Message
	if why := cmp.Or(g.Unit.LastError, g.Unit.Message); why != "" && g.Unit.Phase != model.UnitRunning {
		text += " (" + why + ")"
	}
	if g.Unit.Phase == model.UnitRunning {
		return model.Errorf(model.CodeConflict, "%s; try again, or see oprc-pm logs --data-grid %s", text, shell.Quote(g.Deployment.Key))
	}
	return model.Errorf(model.CodeConflict, "%s; to wait for it, run oprc-pm rollout status %s --wait", text, shell.Quote(g.Deployment.Key))
}

// RequireSite returns an error if a deployment selects sites and the caller has not named one. This applies even while
// there is only one site, so that a script does not break when a second site joins.
func RequireSite(d *model.Deployment, cluster string) error {
	if d.SiteSelection == "" || cluster != "" {
		return nil
	}
	return model.Errorf(model.CodeInvalid, "each site of the deployment has its own objects: choose one with --cluster (the query parameter cluster)").Because(model.ReasonChooseCluster)
}

// holdingUnits returns the unit that serves in each cluster, in order of preference: the unit in the chosen cluster,
// then units that have run in clusters where the deployment stays, then other units that have run, then the rest.
func holdingUnits(d *model.Deployment, all []model.UnitStatus, cluster string, toWrite bool) ([]model.UnitStatus, error) {
	if d.SiteSelection != "" { // the objects of other sites are no copies
		unit, err := ServingUnit(d.Key, all, cluster)
		return []model.UnitStatus{unit}, cmp.Or(RequireSite(d, cluster), err)
	}
	units := slices.Collect(maps.Values(ServingUnits(all)))
	if cluster != "" || len(units) == 0 {
		if _, err := ServingUnit(d.Key, all, cluster); err != nil {
			return nil, err
		}
	}
	rank := func(u model.UnitStatus) int {
		return slices.Index([]bool{u.Cluster == cluster, HasRun(u) && placedIn(d, u.Cluster), HasRun(u), true}, true)
	}
	slices.SortFunc(units, func(a, b model.UnitStatus) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a.Cluster, b.Cluster)) })
	if toWrite && d.Condition == model.DeploymentRunning && slices.ContainsFunc(units, func(u model.UnitStatus) bool { return placedIn(d, u.Cluster) }) {
		// All planned units run, so the units in other clusters are about to be deleted, and must not get writes.
		units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != cluster && !placedIn(d, u.Cluster) })
	}
	return units, nil
}

func placedIn(d *model.Deployment, cluster string) bool {
	return slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}
