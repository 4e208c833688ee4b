package httpapi

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// viewMethods is the view of a deployment that tells how to call it.
const viewMethods = "methods"

// answerMethods responds with the methods of a deployment's class, as its package declares them.
func (rq request) answerMethods(key string) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var d model.Deployment
	var p model.Package
	var found bool
	if _, err := rq.view(opts, func(r storage.Reader) (err error) {
		if d, found, err = readDeployment(r, key); err != nil || !found {
			return err
		}
		part, err := storage.DecodePackageFor(r, &d)
		if part != nil {
			p = *part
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
	for _, class := range p.Classes {
		if class.Key != d.ClassKey {
			continue
		}
		for _, b := range class.FunctionBindings {
			m := model.Method{Name: b.Name, Stateless: b.Stateless, GatewayPath: model.GatewayPath(d.Collections()[0], b.Name, b.Stateless)}
			if gateway != "" {
				m.GatewayURL = gateway + m.GatewayPath
			}
			answer.Methods = append(answer.Methods, m)
		}
	}
	return rq.answerValue(answer)
}
