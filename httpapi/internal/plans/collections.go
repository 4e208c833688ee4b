package plans

import (
	"bytes"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// CheckCollections refuses a deployment's collections if using them could reach the objects of another project. It
// calls grids.CheckCollections with the projects that the request's caller may see.
func CheckCollections(rq web.Request, d *model.Deployment, names ...string) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return grids.CheckCollections(ctx, rq.Node.Store, seenBy(rq), d, names)
}

// seenBy returns a function that reports whether the caller may see a project.
func seenBy(rq web.Request) func(project string) bool {
	caller := web.CallerOf(rq.Ctx)
	return func(project string) bool {
		return !rq.Node.IsTenant(caller) || web.SeesProject(caller.Projects, project)
	}
}

// CollectionWarnings returns a warning for each collection of the given deployments that CheckCollections would refuse.
// That check needs a scan of the store, so it covers only collections that a deployment names explicitly, and not
// default names. On an error, the warnings are left out.
func CollectionWarnings(rq web.Request, index uint64, stored []storage.PutDeployment) (warnings []string) {
	projects := map[string]string{}
	for _, put := range stored {
		if !bytes.Contains(put.Document, grids.CollectionsJSONPrefix) {
			continue
		}
		project, _ := rq.ProjectLimit(put) // in a dry run, the package may not exist yet
		_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := r.Get(storage.PackageKey(put.Package))
			if pkg != nil {
				project = storage.ProjectOf(pkg)
			}
			return err
		})
		names, unreadable := grids.StoredCollections(slices.Concat([]byte("{"), put.Document, []byte("}")))
		if err != nil || unreadable != nil {
			return nil
		}
		for _, name := range names {
			projects[name] = project
		}
	}
	if len(projects) == 0 {
		return nil
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	problems, _ := grids.CollectionProblems(ctx, rq.Node.Store, seenBy(rq), projects, nil)
	for _, problem := range slices.Sorted(maps.Values(problems))[:min(len(problems), web.MaxWarnings)] {
		warnings = append(warnings, problem+"; oprc-pm invoke and oprc-pm objects refuse such a collection, at least for the deployment that took it later")
	}
	return warnings
}
