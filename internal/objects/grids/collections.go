package grids

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Data grids find each other by the names of their collections, and know no projects. So a name that
// matches a collection of another project could reach that project's objects.

// CheckCollections returns an error if one of a deployment's collection names could reach the objects of another
// project. The deployment that used a name first owns it, and passes the check unless the two deployments' data grids
// can replicate objects to each other. The error names another project only if sees returns true for it.
func CheckCollections(ctx context.Context, store storage.Store, sees func(project string) bool, d *model.Deployment, names []string) error {
	projects := map[string]string{}
	for _, name := range names {
		projects[name] = d.Project
	}
	advice := "give it another name in odgm.collections"
	problems, err := CollectionProblems(ctx, store, sees, projects, func(r storage.Reader, name, other string) (bool, error) {
		owns, mix, err := compareOwners(r, name, d.Key, other)
		if owns && mix {
			advice = "this deployment had the name first, so ask an admin to have the other one renamed or deleted"
		}
		return owns && !mix, err
	})
	if err == nil && len(problems) > 0 {
		err = model.Errorf(model.CodeConflict, "%s; %s", slices.Min(slices.Collect(maps.Values(problems))), advice)
	}
	return err
}

// compareOwners reports whether the deployment ours used a collection name before the deployment theirs (first), and
// whether both have in-memory data grids, so that their objects can mix (mix). A data grid on a volume does not
// replicate.
func compareOwners(r storage.Reader, collection, ours, theirs string) (first, mix bool, _ error) {
	var since [2]time.Time
	mix = true
	for i, key := range []string{ours, theirs} {
		document, err := r.Get(storage.DeploymentKey(key))
		if err != nil || document == nil {
			return false, false, err
		}
		d, err := model.ParseDeployment(document)
		if err != nil {
			return false, false, err
		}
		revisions, unread := storage.DecodeRevisions(r, key)
		units, err := storage.DecodeUnits(r, key)
		if err := errors.Join(unread, err); err != nil {
			return false, false, err
		}
		since[i], mix = namedSince(&d, revisions, collection), mix && slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Volume == nil })
	}
	return !since[0].IsZero() && since[0].Before(since[1]), mix, nil
}

// namedSince returns when a deployment most recently started to use a collection name, or the zero time if it never
// did. If its oldest stored revision already has the collection, the result is the deployment's creation time.
func namedSince(d *model.Deployment, revisions []model.Revision, collection string) (since time.Time) {
	had := false
	for i := range revisions {
		has := slices.Contains(revisions[i].Deployment.Collections(), collection)
		switch {
		case has && i == 0 && d.CreatedAt != nil:
			since = *d.CreatedAt
		case has && !had:
			since = revisions[i].CreatedAt
		}
		had = has
	}
	if !had && slices.Contains(d.Collections(), collection) && d.UpdatedAt != nil {
		return *d.UpdatedAt // it has no plan with the collection yet
	}
	return since
}

// CollectionProblems returns a message for each collection name that could reach the objects of another project.
// projects maps each name to check to its own project. If harmless is not nil, it is called for each conflicting
// deployment, and the conflict is ignored if it returns true. CollectionProblems scans the stored deployments once, and
// avoids decoding them.
func CollectionProblems(ctx context.Context, store storage.Store, sees func(project string) bool, projects map[string]string, harmless func(r storage.Reader, name, key string) (bool, error)) (map[string]string, error) {
	problems := map[string]string{}
	for name := range projects {
		if strings.ContainsAny(name, "*$") {
			problems[name] = fmt.Sprintf("collection %s has * or $ in its name, so it matches the collections of other classes", name)
		}
	}
	// Read through a new view of the store, because the request's own view hides other projects from a tenant.
	_, err := store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		several := false
		if err := storage.ScanPrefix(r, []byte(storage.AccessPrefix+storage.ProjectRecord("")), func(_, _ []byte) (bool, error) {
			several = true
			return false, nil
		}); err != nil || !several {
			return err // there is only the default project
		}
		return storage.ScanPrefix(r, []byte(storage.DeploymentPrefix), func(key, document []byte) (bool, error) {
			names, err := StoredCollections(document)
			for _, name := range names {
				ours, wanted := projects[name]
				if !wanted || problems[name] != "" {
					continue
				}
				theirs := cmp.Or(storage.ProjectOf(document), model.DefaultProject)
				if theirs == cmp.Or(ours, model.DefaultProject) {
					continue
				}
				if harmless != nil {
					if excused, err := harmless(r, name, string(key[len(storage.DeploymentPrefix):])); err != nil {
						return false, err
					} else if excused {
						continue
					}
				}
				who := "a deployment of another project"
				if sees(theirs) {
					who = fmt.Sprintf("deployment %s of project %s", key[len(storage.DeploymentPrefix):], theirs)
				}
				problems[name] = fmt.Sprintf("collection %s also belongs to %s, so their objects can mix", name, who)
			}
			return true, err
		})
	})
	return problems, err
}

// CollectionsJSONPrefix is the byte sequence that precedes the collection names in a stored deployment document, if the
// deployment lists any.
var CollectionsJSONPrefix = []byte(`{"collections":["`)

// StoredCollections returns the same as model.Deployment.Collections, but works on a stored document. It decodes the
// document only if a name has an escape sequence, because decoding 10,000 deployments takes too long for one API call.
func StoredCollections(document []byte) ([]string, error) {
	user := document[bytes.IndexByte(document, '\n')+1:]
	escaped := false
	// next advances past the next occurrence of mark, and returns the JSON string content that begins there.
	next := func(mark []byte) []byte {
		_, rest, _ := bytes.Cut(user, mark)
		text, rest, _ := bytes.Cut(rest, []byte(`"`))
		user, escaped = rest, escaped || bytes.IndexByte(text, '\\') >= 0
		return text
	}
	names := []string{string(next([]byte(`"package_name":"`))) + "." + string(next([]byte(`"class_key":"`)))}
	if at := bytes.Index(user, CollectionsJSONPrefix); at >= 0 {
		user = user[at:]
		names[0] = string(next(CollectionsJSONPrefix))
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
