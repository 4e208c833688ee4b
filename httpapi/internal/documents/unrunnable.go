package documents

import (
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// allowStored accepts values that no cluster can run, with a warning, if force is set or the stored
// document already has them. Earlier releases accepted such values, and their users must not be
// locked out. err comes from web.DecodeBody; prefix and name identify the document.
func allowStored(rq web.Request, err error, force bool, prefix, name string) error {
	found := model.Unrunnable(err)
	if found == nil {
		return err
	}
	if !force {
		stored, failed := unrunnableIn(rq, prefix, name)
		if failed != nil {
			return failed
		}
		if err := model.Invalid(model.AddedUnrunnable(found, stored)); err != nil {
			return err
		}
	}
	for i, p := range found {
		if i == web.MaxWarnings {
			break
		}
		rq.Ctx.Response.Header.Add(web.HeaderWarning, `299 - "no cluster can run this: `+web.HeaderSafe(strings.ReplaceAll(p.String(), `"`, "'"))+`"`)
	}
	return nil
}

// unrunnableIn returns the values in a stored document that no cluster can run.
func unrunnableIn(rq web.Request, prefix, name string) ([]model.Problem, error) {
	var problems []model.Problem
	_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		problems = nil
		doc, err := r.Get([]byte(prefix + name))
		if err != nil || doc == nil {
			return err
		}
		if prefix == storage.PackagePrefix {
			p, err := model.ParsePackage(doc)
			problems = p.Validate()
			return err
		}
		d, err := model.ParseDeployment(doc)
		problems = d.Validate()
		return err
	})
	return problems, err
}
