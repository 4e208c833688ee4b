package httpapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// viewMethods is the view of a deployment that tells how to call it.
const viewMethods = "methods"

// answerMethods responds with the methods of a deployment's class, as its package declares them. While a
// change waits, it adds those that run, and marks those that do not.
func (rq request) answerMethods(key string) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var d model.Deployment
	var p model.Package
	var found bool
	var units []model.UnitStatus
	if _, err := rq.view(opts, func(r storage.Reader) (err error) {
		if d, found, err = readDeployment(r, key); err != nil || !found {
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
		return deploymentMissing(key)
	}
	gateway := ""
	if g := rq.s.gateway; g != nil {
		if len(d.PlacedOn) > 0 {
			gateway = g.URLs[d.PlacedOn[0].Cluster]
		}
		gateway = strings.TrimRight(cmp.Or(gateway, g.URL), "/")
	}
	answer := model.Methods{Methods: []model.Method{}}
	running, known := rq.runningMethods(d, units)
	add := func(name string, stateless, waits bool) {
		m := model.Method{Name: name, Stateless: stateless, Waits: waits, GatewayPath: model.GatewayPath(d.Collections()[0], name, stateless)}
		if gateway != "" {
			m.GatewayURL = gateway + m.GatewayPath
		}
		answer.Methods = append(answer.Methods, m)
	}
	for _, class := range p.Classes {
		if class.Key != d.ClassKey {
			continue
		}
		for _, b := range class.FunctionBindings {
			_, runs := running[b.Name]
			add(b.Name, b.Stateless, known && !runs)
			delete(running, b.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(running)) {
		add(name, running[name].Stateless, false)
	}
	return rq.answerValue(answer)
}

// runningMethods asks the data grid of the first running unit for its methods. known is false if there is
// none, or if its cluster does not answer soon.
func (rq request) runningMethods(d model.Deployment, units []model.UnitStatus) (methods map[string]model.GridMethod, known bool) {
	at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Phase == model.UnitRunning })
	if at < 0 || rq.s.deps.Kubernetes == nil {
		return nil, false
	}
	ctx := rq.deadline(sideLookTime)
	defer ctx.release()
	grid, err := rq.s.deps.Kubernetes.RunningGrid(ctx, units[at])
	if err != nil {
		return nil, false
	}
	methods = map[string]model.GridMethod{}
	for _, name := range rq.methodsOf(&servingGrid{deployment: d, unit: units[at]}, grid.Collections[0]) {
		methods[name] = grid.Collections[0].Methods[name]
	}
	return methods, true
}
