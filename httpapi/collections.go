package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Data grids find each other by the names of their collections, and know no projects. So a name that
// matches a collection of another project could reach that project's objects.

// checkCollection refuses a collection of a deployment if it could reach another project.
func (rq request) checkCollection(d *model.Deployment, name string) error {
	problem, err := rq.collectionProblem(d.Project, name)
	if err == nil && problem != "" {
		err = model.Errorf(model.CodeConflict, "%s; give it another name in odgm.collections", problem)
	}
	return err
}

// collectionProblem returns why a collection of a project could reach another project, or "".
func (rq request) collectionProblem(project, name string) (problem string, err error) {
	if strings.ContainsAny(name, "*$") {
		return fmt.Sprintf("collection %s has * or $ in its name, so it matches the collections of other classes", name), nil
	}
	// A document with this collection contains the end of the name: in a list, or in its class key.
	end := []byte(name[len(strings.TrimRight(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")):])
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	// The request's own view would hide other projects from a tenant.
	_, err = rq.s.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		several := false
		if err := storage.ScanPrefix(r, []byte(storage.AccessPrefix+storage.ProjectRecord("")), func(_, _ []byte) (bool, error) {
			several = true
			return false, nil
		}); err != nil || !several {
			return err // there is only the default project
		}
		return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(_, document []byte) (bool, error) {
			theirs := cmp.Or(storage.ProjectOf(document), model.DefaultProject)
			if theirs == cmp.Or(project, model.DefaultProject) || !bytes.Contains(document, end) {
				return true, nil
			}
			other, err := model.ParseDeployment(document)
			if err != nil || !slices.Contains(other.Collections(), name) {
				return true, err
			}
			who := "a deployment of another project"
			if caller := callerOf(rq.ctx); !rq.s.isTenant(caller) || seesProject(caller.Projects, theirs) {
				who = fmt.Sprintf("deployment %s of project %s", other.Key, theirs)
			}
			problem = fmt.Sprintf("collection %s also belongs to %s, so their objects can mix", name, who)
			return false, nil
		})
	})
	return problem, err
}

var collectionsMark = []byte(`"collections":["`)

// warnCollections warns about the collections that checkCollection would refuse. Each name costs a
// scan, so it checks only some, and only those that users chose. On an error, only the warning is lost.
func (rq request) warnCollections(index uint64, stored []storage.PutDeployment) {
	checked := 0
	for _, put := range stored {
		if checked >= maxWarnings || !bytes.Contains(put.Document, collectionsMark) {
			continue
		}
		d, err := model.ParseDeployment(slices.Concat([]byte("{"), put.Document, []byte("}")))
		if err != nil || d.ODGM == nil {
			continue
		}
		project, _ := rq.projects(put) // in a dry run, the package may not exist yet
		if _, err := rq.look(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := r.Get(storage.PackageKey(put.Package))
			if pkg != nil {
				project = storage.ProjectOf(pkg)
			}
			return err
		}); err != nil {
			return
		}
		for _, name := range d.ODGM.Collections[:min(len(d.ODGM.Collections), maxWarnings-checked)] {
			checked++
			if problem, _ := rq.collectionProblem(project, name); problem != "" {
				rq.warn(problem + "; oprc-pm invoke refuses such a collection")
			}
		}
	}
}
