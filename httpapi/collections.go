package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Data grids find each other by the names of their collections, and know no projects. So a name that
// matches a collection of another project could reach that project's objects.

// checkCollections refuses collections of a deployment if one could reach another project.
func (rq request) checkCollections(d *model.Deployment, names ...string) error {
	projects := map[string]string{}
	for _, name := range names {
		projects[name] = d.Project
	}
	problems, err := rq.collectionProblems(projects)
	if err == nil && len(problems) > 0 {
		err = model.Errorf(model.CodeConflict, "%s; give it another name in odgm.collections", slices.Min(slices.Collect(maps.Values(problems))))
	}
	return err
}

// collectionProblems returns why collections could reach another project, by name. projects has the
// project of each collection. It scans all deployments once, and decodes none.
func (rq request) collectionProblems(projects map[string]string) (map[string]string, error) {
	problems := map[string]string{}
	for name := range projects {
		if strings.ContainsAny(name, "*$") {
			problems[name] = fmt.Sprintf("collection %s has * or $ in its name, so it matches the collections of other classes", name)
		}
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	// The request's own view would hide other projects from a tenant.
	_, err := rq.s.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		several := false
		if err := storage.ScanPrefix(r, []byte(storage.AccessPrefix+storage.ProjectRecord("")), func(_, _ []byte) (bool, error) {
			several = true
			return false, nil
		}); err != nil || !several {
			return err // there is only the default project
		}
		return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(key, document []byte) (bool, error) {
			names, err := storedCollections(document)
			for _, name := range names {
				ours, wanted := projects[name]
				if !wanted || problems[name] != "" {
					continue
				}
				theirs := cmp.Or(storage.ProjectOf(document), model.DefaultProject)
				if theirs == cmp.Or(ours, model.DefaultProject) {
					continue
				}
				who := "a deployment of another project"
				if caller := callerOf(rq.ctx); !rq.s.isTenant(caller) || seesProject(caller.Projects, theirs) {
					who = fmt.Sprintf("deployment %s of project %s", key[len(storage.DeploymentPrefix):], theirs)
				}
				problems[name] = fmt.Sprintf("collection %s also belongs to %s, so their objects can mix", name, who)
			}
			return true, err
		})
	})
	return problems, err
}

// collectionsMark is in a stored deployment that names its collections.
var collectionsMark = []byte(`{"collections":["`)

// storedCollections is model.Deployment.Collections for a stored document. It decodes the document
// only if a name has an escape sequence, because decoding 10,000 takes longer than a call may.
func storedCollections(document []byte) ([]string, error) {
	user := document[bytes.IndexByte(document, '\n')+1:]
	escaped := false
	// next moves behind a mark, and returns the string that begins there.
	next := func(mark []byte) []byte {
		_, rest, _ := bytes.Cut(user, mark)
		text, rest, _ := bytes.Cut(rest, []byte(`"`))
		user, escaped = rest, escaped || bytes.IndexByte(text, '\\') >= 0
		return text
	}
	names := []string{string(next([]byte(`"package_name":"`))) + "." + string(next([]byte(`"class_key":"`)))}
	if at := bytes.Index(user, collectionsMark); at >= 0 {
		user = user[at:]
		names[0] = string(next(collectionsMark))
		for more := []byte(`,"`); bytes.HasPrefix(user, more); {
			names = append(names, string(next(more)))
		}
	}
	if !escaped {
		return names, nil
	}
	d, err := model.ParseDeployment(document)
	return d.Collections(), err
}

// warnCollections warns about the collections that checkCollections would refuse. That costs a scan,
// so it checks only names that users chose. On an error, only the warning is lost.
func (rq request) warnCollections(index uint64, stored []storage.PutDeployment) {
	projects := map[string]string{}
	for _, put := range stored {
		if !bytes.Contains(put.Document, collectionsMark) {
			continue
		}
		project, _ := rq.projects(put) // in a dry run, the package may not exist yet
		_, err := rq.look(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := r.Get(storage.PackageKey(put.Package))
			if pkg != nil {
				project = storage.ProjectOf(pkg)
			}
			return err
		})
		names, unreadable := storedCollections(slices.Concat([]byte("{"), put.Document, []byte("}")))
		if err != nil || unreadable != nil {
			return
		}
		for _, name := range names {
			projects[name] = project
		}
	}
	if len(projects) == 0 {
		return
	}
	problems, _ := rq.collectionProblems(projects)
	for _, problem := range slices.Sorted(maps.Values(problems))[:min(len(problems), maxWarnings)] {
		rq.warn(problem + "; oprc-pm invoke and oprc-pm objects refuse such a collection")
	}
}
