package fsm

import (
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A request may be limited to some projects (storage.From.Projects). It can then change nothing in
// other projects, and creates new documents in the first of its projects. This rule is checked
// first, so that no other rejection reveals what the sender must not know.

// checkProject enforces that rule for an existing document.
func (a *applier) checkProject(old stored, what subject) *storage.Result {
	if a.from.Projects == "" || !old.exists() || storage.InProjects(a.from.Projects, old.project) {
		return nil
	}
	return a.rejection(model.CodeForbidden, "%s is in another project", what)
}

// checkNewProject is checkProject for a document that may be new. A new document requires a
// project.
func (a *applier) checkNewProject(old stored, what subject) (*storage.Result, error) {
	if a.from.Projects == "" || old.exists() {
		return a.checkProject(old, what), nil
	}
	first, _, _ := strings.Cut(a.from.Projects, ",")
	if first == "" {
		return a.rejection(model.CodeInvalid, "%s is new: say in which project it is to be, with the header X-Oprc-Project (--project)", what), nil
	}
	there, err := storage.HasProject(a.tx, first)
	if err != nil || there {
		return nil, err
	}
	return a.rejection(model.CodeInvalid, "project %q does not exist", first), nil
}

// projectFor returns the project of a document after a change. A new document goes into the
// request's first project. "" is the default project.
func (a *applier) projectFor(old stored) string {
	if old.exists() {
		return old.project
	}
	first, _, _ := strings.Cut(a.from.Projects, ",")
	if first == model.DefaultProject {
		return ""
	}
	return first
}

// mayUse reports whether a package may depend on a stored package: both must be in the same
// project, or the dependency must be in the shared project.
func mayUse(project string, dependency []byte) bool {
	other := storage.ProjectOf(dependency)
	return other == project || other == model.SharedProject
}

// namesToTell returns the package names that the sender may see. The other packages are only
// counted.
func (a *applier) namesToTell(packages []string) ([]string, error) {
	if a.from.Projects == "" {
		return packages, nil
	}
	var told []string
	for _, name := range packages {
		document, err := a.tx.Get(storage.PackageKey(model.DependencyName(name))) // it may name a version
		if err != nil {
			return nil, err
		}
		if storage.InProjects(a.from.Projects, storage.ProjectOf(document)) {
			told = append(told, name)
		}
	}
	if hidden := len(packages) - len(told); hidden > 0 {
		told = append(told, model.Counted(hidden, "package")+" of other projects")
	}
	return told, nil
}

// projectOfSubject returns the project of an event's subject. If the subject is gone, its project
// is unknown. Once projects exist, such an event is visible only to users who may read everything.
func (a *applier) projectOfSubject(event storage.EncodedEvent) (string, error) {
	var key []byte
	switch event.Kind {
	case model.EventAboutDeployment:
		key = storage.DeploymentKey(event.Name)
	case model.EventAboutPackage:
		key = storage.PackageKey(event.Name)
	default:
		return "", nil
	}
	document, err := a.tx.Get(key)
	if err != nil || document != nil {
		return storage.ProjectOf(document), err
	}
	projects, err := storage.ListProjects(a.tx)
	if err != nil || len(projects) == 0 {
		return "", err
	}
	return model.AllProjects, nil
}

// projectOf returns the project of a document that is put, for watchers.
func (a *applier) projectOf(kind storage.Kind, document []byte) string {
	switch kind {
	case storage.KindPackage, storage.KindDeployment, storage.KindRuntimeState:
		return storage.ProjectOf(document)
	case storage.KindEvent:
		return storage.ProjectOfEvent(document)
	case storage.KindUnit, storage.KindRevision:
		return a.project
	}
	return ""
}

// keepProjects raises the state to the projects format after a restore, because a restore keeps the
// projects but may bring the format of a backup without any. It also recounts their usage, which
// has changed. It recounts even if the last project was deleted, for projects that are created
// later.
func (a *applier) keepProjects() error {
	projects, err := storage.ListProjects(a.tx)
	if err != nil {
		return err
	}
	counts, err := storage.CountsUsage(a.tx)
	if err != nil || len(projects) == 0 && !counts {
		return err
	}
	if _, err := a.raiseFormatTo(storage.ProjectsFormat); err != nil {
		return err
	}
	return storage.RecountUsage(a.tx)
}
