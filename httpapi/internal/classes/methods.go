package classes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// AnswerMethods responds with the methods of a deployment's class. If a rollout is paused before any cluster was
// updated, the clusters still run the old class. The list then also has the old methods, and marks the new methods that
// do not run yet.
func (h *Handlers) AnswerMethods(rq web.Request, key string) error {
	var d model.Deployment
	var p model.Package
	var found bool
	var units []model.UnitStatus
	if err := rq.Read(func(r storage.Reader) (err error) {
		if d, found, err = web.ReadDeployment(r, key); err != nil || !found {
			return err
		}
		part, err := storage.DecodePackageFor(r, &d)
		if part != nil {
			p = *part
		}
		if s := d.RolloutStatus; err == nil && s != nil && s.Phase == model.RolloutPaused && s.Updated == 0 {
			units, err = storage.DecodeUnits(r, key)
		}
		return err
	}); err != nil {
		return err
	}
	if !found {
		return web.DeploymentMissing(key)
	}
	gateway := ""
	if g := h.gateway; g != nil {
		if len(d.PlacedOn) > 0 {
			gateway = g.URLs[d.PlacedOn[0].Cluster]
		}
		gateway = strings.TrimRight(cmp.Or(gateway, g.URL), "/")
	}
	answer := model.Methods{Methods: []model.Method{}}
	running, known := runningMethods(rq, d, units)
	add := func(name string, stateless, waits bool) {
		m := model.Method{Name: name, Stateless: stateless, Waits: waits, GatewayPath: model.GatewayPath(d.Collections()[0], name, stateless)}
		if gateway != "" {
			m.GatewayURL = gateway + m.GatewayPath
		}
		answer.Methods = append(answer.Methods, m)
	}
	class, _ := d.ClassIn(&p)
	for _, b := range class.FunctionBindings {
		_, runs := running[b.Name]
		add(b.Name, b.Stateless, known && !runs)
		delete(running, b.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(running)) {
		add(name, running[name].Stateless, false)
	}
	return rq.AnswerValue(answer)
}

// runningMethods asks the data grid of the first running unit for its methods. known is false if no unit runs, or if
// the unit's cluster does not answer soon.
func runningMethods(rq web.Request, d model.Deployment, units []model.UnitStatus) (methods map[string]model.GridMethod, known bool) {
	at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning })
	if at < 0 || rq.Node.Kubernetes == nil {
		return nil, false
	}
	ctx := rq.TimeoutContext(plans.OptionalQueryTimeout)
	defer ctx.Release()
	grid, err := rq.Node.Kubernetes.RunningGrid(ctx, units[at])
	if err != nil {
		return nil, false
	}
	methods = map[string]model.GridMethod{}
	for _, name := range methodsOf(rq, &grids.Grid{Deployment: d, Unit: units[at]}, grid.Collections[0]) {
		methods[name] = grid.Collections[0].Methods[name]
	}
	return methods, true
}
