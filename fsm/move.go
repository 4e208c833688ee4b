package fsm

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// movePackages moves packages to another project, with everything that belongs to them. Only the
// documents' system lines change. Their generations stay the same, so nothing is redeployed.
func (a *applier) movePackages(c storage.MovePackages) (storage.Result, error) {
	there, err := storage.HasProject(a.tx, c.Project)
	if err != nil {
		return storage.Result{}, err
	}
	if !there {
		return a.rejectField(model.CodeInvalid, "project", "project %q does not exist", c.Project)
	}
	to := c.Project
	if to == model.DefaultProject {
		to = ""
	}
	var moving []string
	for _, name := range c.Names {
		old, err := a.load(storage.PackageKey(name))
		if err != nil {
			return storage.Result{}, err
		}
		if !old.exists() {
			return a.reject(model.CodeNotFound, "%s does not exist", subject{"package", name})
		}
		if old.project != to {
			moving = append(moving, name)
		}
	}
	if len(moving) == 0 {
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	obstacles, err := a.obstacles(moving, to)
	if err != nil {
		return storage.Result{}, err
	}
	if len(obstacles) > 0 {
		return a.reject(model.CodeConflict, "nothing was moved to project %q: %s; move them together, or what others need to project %q first",
			c.Project, someOf(obstacles), model.SharedProject)
	}
	rejected, err := a.checkedTogether(func(b *applier) error {
		for _, name := range moving {
			if err := b.movePackage(name, to); err != nil {
				return err
			}
		}
		return nil
	})
	if rejected != nil || err != nil {
		return deref(rejected), err
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, nil
}

// obstacles lists the dependencies that would cross projects after the move. Dependencies on the
// shared project are allowed.
func (a *applier) obstacles(moving []string, to string) ([]string, error) {
	var found []string
	for _, name := range moving {
		document, err := a.tx.Get(storage.PackageKey(name))
		if err != nil {
			return nil, err
		}
		terms, err := packageTerms(document)
		if err != nil {
			return nil, fmt.Errorf("read package %s: %w", name, err)
		}
		dependants, err := a.dependants(name, -1)
		if err != nil {
			return nil, err
		}
		ofVersions, err := a.keptDependencies(name)
		if err != nil {
			return nil, err
		}
		for _, other := range slices.Compact(slices.Sorted(slices.Values(append(ofVersions, terms.dependencies...)))) {
			if project, stays, err := a.staysElsewhere(other, moving, to); err != nil {
				return nil, err
			} else if stays && project != model.SharedProject {
				found = append(found, fmt.Sprintf("%q depends on %q of project %q", name, other, project))
			}
		}
		for _, other := range dependants {
			if project, stays, err := a.staysElsewhere(model.DependencyName(other), moving, to); err != nil {
				return nil, err
			} else if stays && to != model.SharedProject {
				found = append(found, fmt.Sprintf("%q of project %q depends on %q", other, project, name))
			}
		}
	}
	return found, nil
}

// staysElsewhere reports whether a package is in a different project after the move, and in which.
func (a *applier) staysElsewhere(name string, moving []string, to string) (project string, stays bool, err error) {
	if slices.Contains(moving, name) {
		return "", false, nil
	}
	document, err := a.tx.Get(storage.PackageKey(name))
	if err != nil || document == nil {
		return "", false, err
	}
	project = storage.ProjectOf(document)
	stays = project != to
	if project == "" {
		project = model.DefaultProject
	}
	return project, stays, nil
}

// movePackage moves one package.
func (a *applier) movePackage(name, to string) error {
	from, err := a.restamp(storage.KindPackage, name, storage.PackageKey(name), to)
	if err != nil {
		return err
	}
	pinned, err := storage.PinnedUsage(a.tx, name)
	if err != nil {
		return err
	}
	if _, err := a.moveUsage(from, pinned, to, pinned); err != nil { // checked once everything has moved
		return err
	}
	if err := a.moveEvents(model.EventAboutPackage, name, from, to); err != nil {
		return err
	}
	deployments, err := a.names(storage.ByPackage, name, -1)
	if err != nil {
		return err
	}
	for _, key := range deployments {
		document, err := a.tx.Get(storage.DeploymentKey(key))
		if err != nil {
			return err
		}
		if storage.ProjectOf(document) != from {
			continue // being deleted; it belonged to an earlier package of that name
		}
		if _, err := a.restamp(storage.KindDeployment, key, storage.DeploymentKey(key), to); err != nil {
			return err
		}
		if err := a.moveEvents(model.EventAboutDeployment, key, from, to); err != nil {
			return err
		}
	}
	return a.moveStates(deployments, from, to)
}

// moveStates moves the runtime states of deployments. They have no index, because moves are rare.
func (a *applier) moveStates(deployments []string, from, to string) error {
	var names []string
	err := storage.ScanPrefix(a.tx, []byte(storage.RuntimeStatePrefix), func(key, document []byte) (bool, error) {
		if storage.ProjectOf(document) != from {
			return true, nil
		}
		deployment, err := decodeMember[string](document, "deployment_id")
		if _, ours := slices.BinarySearch(deployments, deployment); ours {
			names = append(names, string(key[len(storage.RuntimeStatePrefix):]))
		}
		return true, err
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, err := a.restamp(storage.KindRuntimeState, name, storage.RuntimeStateKey(name), to); err != nil {
			return err
		}
	}
	return nil
}

// restamp moves a document to another project and returns its previous project.
func (a *applier) restamp(kind storage.Kind, name string, key []byte, to string) (from string, err error) {
	old, err := a.load(key)
	if err != nil {
		return "", err
	}
	holds := storage.UsageOf(kind, old.observed, old.user)
	if _, err := a.moveUsage(old.project, holds, to, holds); err != nil { // checked once everything has moved
		return "", err
	}
	stamp := old.stamp
	stamp.ResourceVersion = a.index
	return old.project, a.putMoved(old.project, kind, name, key, build(stamp, to, old.observed, old.user))
}

// moveEvents moves the events about a resource to another project.
func (a *applier) moveEvents(kind, name, from, to string) error {
	sequences, err := a.names(storage.ByEventSubject, storage.EventSubject(kind, name), -1)
	if err != nil {
		return err
	}
	for _, sequence := range sequences {
		key := []byte(storage.StoredEventPrefix + sequence)
		document, err := a.tx.Get(key)
		if err != nil {
			return err
		}
		// Earlier resources of that name may have been in other projects.
		if document == nil || storage.ProjectOfEvent(document) != from {
			continue
		}
		if err := a.putMoved(from, storage.KindEvent, sequence, key, storage.MoveEvent(document, to)); err != nil {
			return err
		}
	}
	return nil
}

// closeEvents restricts the events of a deleted project to users who may read everything, because
// another team may reuse the name.
func (a *applier) closeEvents(project string) error {
	told, err := storage.NamesWhere(a.tx, storage.StoredEventPrefix, func(document []byte) bool {
		return storage.ProjectOfEvent(document) == project
	})
	if err != nil {
		return err
	}
	for _, sequence := range told {
		key := []byte(storage.StoredEventPrefix + sequence)
		document, err := a.tx.Get(key)
		if err != nil {
			return err
		}
		if err := a.putMoved(project, storage.KindEvent, sequence, key, storage.MoveEvent(document, model.AllProjects)); err != nil {
			return err
		}
	}
	return nil
}

// putMoved is put for a document that was in another project.
func (a *applier) putMoved(from string, kind storage.Kind, name string, key, document []byte) error {
	if err := a.tx.Put(key, document); err != nil {
		return err
	}
	put := storage.Event{Index: a.index, Type: storage.EventPut, Kind: kind, Key: name, Document: document, Project: a.projectOf(kind, document)}
	events, err := storage.Moved(put, from, a.tx)
	a.events = append(a.events, events...)
	return err
}
