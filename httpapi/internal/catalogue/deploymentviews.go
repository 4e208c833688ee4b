package catalogue

import (
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// viewMethods is the value of ?view= that lists a deployment's methods and how to call them.
const viewMethods = "methods"

// GetDeployment returns the handler of GET /api/v1/deployments/{key}. answerMethods serves ?view=methods, which package
// classes implements.
func GetDeployment(answerMethods func(web.Request, string) error) func(web.Request, string) error {
	return func(rq web.Request, key string) error { return answerDeployment(rq, key, answerMethods) }
}

func answerDeployment(rq web.Request, key string, answerMethods func(web.Request, string) error) error {
	view, err := rq.QueryView(web.ViewFull, web.ViewSummary, web.ViewYAML, viewMethods)
	if err != nil {
		return err
	}
	switch {
	case view == viewMethods:
		return answerMethods(rq, key)
	case view != web.ViewFull:
		return answerView(rq, key, view)
	case wantsDerivedValues(rq):
		return answerWithDerivedValues(rq, key)
	}
	return answerDocument(rq, "deployment", storage.DeploymentPrefix, key)
}

// answerView responds with a deployment's summary, or with its desired state as YAML that can be
// applied.
func answerView(rq web.Request, key, view string) error {
	var d model.Deployment
	found := false
	if err := rq.Read(func(r storage.Reader) (err error) {
		d, found, err = web.ReadDeployment(r, key)
		return err
	}); err != nil {
		return err
	}
	if !found {
		return web.DeploymentMissing(key)
	}
	rq.SetETag(d.ResourceVersion)
	if view == web.ViewSummary {
		return rq.AnswerValue(d.Summary())
	}
	return AnswerSpecYAML(rq, d)
}

// AnswerSpecYAML responds with a deployment's desired state, as YAML.
func AnswerSpecYAML(rq web.Request, d model.Deployment) error {
	text, err := SpecYAML(d)
	if err != nil {
		return err
	}
	return answerYAML(rq, text)
}

// SpecYAML returns the fields of a deployment that the user wrote, as YAML.
func SpecYAML(d model.Deployment) ([]byte, error) {
	members, err := model.EncodeDeployment(d)
	if err != nil {
		return nil, fmt.Errorf("encode deployment %q: %w", d.Key, err)
	}
	return yamlOf(members)
}
