package fsm

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) putPackage(p storage.Proposal, c storage.PutPackage) (storage.Result, error) {
	key := storage.PackageKey(c.Name)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	if rejected, err := a.checkNewProject(old, subject{"package", c.Name}); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if rejected := a.checkPut(old, c.Document, c.Mode, c.IfMatch, subject{"package", c.Name}); rejected != nil {
		return *rejected, nil
	}
	if string(old.user) == string(c.Document) {
		return a.unchanged(old), nil
	}
	before, err := packageTerms(old.raw)
	if err != nil {
		return storage.Result{}, fmt.Errorf("read package %s: %w", c.Name, err)
	}
	project := a.projectFor(old)
	if old.exists() && !a.mayRelease(project) && storage.IsDisabled(old.user) != storage.IsDisabled(c.Document) {
		if rejected, err := a.checkNoneProtected(c.Name, "changing disabled"); rejected != nil || err != nil {
			return deref(rejected), err
		}
	}
	if rejected, err := a.checkDependencies(c, before.dependencies, project); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if old.exists() && !c.Force && !a.together {
		if rejected, err := a.checkDeployedClasses(c); rejected != nil || err != nil {
			return deref(rejected), err
		}
	}
	if rejected, err := a.countChange(storage.KindPackage, old, project, c.Document); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if err := a.reindex(storage.ByTag, c.Name, before.tags, c.Tags); err != nil {
		return storage.Result{}, err
	}
	if err := a.reindex(storage.ByDependency, c.Name, before.dependencies, c.Dependencies); err != nil {
		return storage.Result{}, err
	}
	if len(c.Dependencies) > 0 && storage.HasConstraint(c.Document) {
		if _, err := a.raiseFormatTo(storage.VersionsFormat); err != nil {
			return storage.Result{}, err
		}
	}
	stamp := a.nextStamp(old, p.At)
	result := a.putResult(old, stamp)
	return result, a.put(storage.KindPackage, c.Name, key, build(stamp, project, storage.SenderMembers(a.from.By), c.Document))
}

func deref(r *storage.Result) storage.Result {
	if r == nil {
		return storage.Result{}
	}
	return *r
}

// checkDependencies enforces that every dependency exists and that no cycle appears. before are the
// package's current dependencies, and project is its project.
func (a *applier) checkDependencies(c storage.PutPackage, before []string, project string) (*storage.Result, error) {
	for _, dependency := range c.Dependencies {
		if dependency == c.Name {
			return a.rejectionOfField(model.CodeInvalid, "dependencies", "package %q depends on itself", c.Name), nil
		}
		document, err := a.tx.Get(storage.PackageKey(dependency))
		if err != nil {
			return nil, err
		}
		if document == nil {
			return a.rejectionOfField(model.CodeInvalid, "dependencies", "package %q does not exist", dependency), nil
		}
		if !mayUse(project, document) {
			there := "does not exist"
			if a.from.Projects == "" {
				there = "is in another project, and not in " + model.SharedProject
			}
			return a.rejectionOfField(model.CodeInvalid, "dependencies", "package %q %s", dependency, there), nil
		}
	}
	if !slices.ContainsFunc(c.Dependencies, func(d string) bool { return !slices.Contains(before, d) }) {
		return nil, nil // Only a new dependency can close a cycle.
	}
	return a.checkCycle(c.Name, c.Dependencies, !c.Force)
}

// checkCycle enforces that a package does not reach itself through these dependencies.
func (a *applier) checkCycle(pkg string, dependencies []string, withPins bool) (*storage.Result, error) {
	path, err := a.findCycle(pkg, dependencies, withPins)
	if err != nil || path == nil {
		return nil, err
	}
	if len(path) > maxShownCycle {
		// Keep the message short, because it is stored and replicated.
		path = append(append(path[:maxShownCycle-2:maxShownCycle-2], "..."), path[len(path)-2:]...)
	}
	return a.rejectionOfField(model.CodeInvalid, "dependencies", "would make a cycle: %s", strings.Join(path, " -> ")), nil
}

// maxShownCycle bounds how many packages of a cycle a message names.
const maxShownCycle = 8

// findCycle returns the path from a package through its new dependencies back to itself, or nil. It follows the
// dependencies of each latest package, and, with withPins, those of the versions that deployments pin. A rollback can
// close a cycle through a pin, so an import must not count those. A cycle is only possible if something depends on the
// package.
func (a *applier) findCycle(pkg string, added []string, withPins bool) ([]string, error) {
	dependants, err := a.dependants(pkg, 1)
	if err != nil || len(dependants) == 0 {
		return nil, err
	}
	seen := map[string]bool{}
	var visit func(name string, dependencies []string) ([]string, error)
	visit = func(name string, dependencies []string) ([]string, error) {
		for _, dependency := range dependencies {
			if dependency == pkg {
				return []string{name, pkg}, nil
			}
			if seen[dependency] {
				continue
			}
			seen[dependency] = true
			document, err := a.tx.Get(storage.PackageKey(dependency))
			if err != nil || document == nil {
				return nil, err
			}
			terms, err := packageTerms(document)
			if err != nil {
				return nil, fmt.Errorf("read package %s: %w", dependency, err)
			}
			var pinned []string
			if withPins {
				if pinned, err = a.pinnedDependencies(dependency); err != nil {
					return nil, err
				}
			}
			path, err := visit(dependency, append(terms.dependencies, pinned...))
			if err != nil {
				return nil, err
			}
			if path != nil {
				return append([]string{name}, path...), nil
			}
		}
		return nil, nil
	}
	return visit(pkg, added)
}

// maxShownNames limits how many classes, and how many deployments per class, a message names.
const maxShownNames = 5

// checkDeployedClasses enforces that a class is not removed while it has deployments. The rejection
// names the classes and their deployments.
func (a *applier) checkDeployedClasses(c storage.PutPackage) (*storage.Result, error) {
	if deployed, err := storage.ByPackage.Holds(a.tx, c.Name); err != nil || !deployed {
		return nil, err
	}
	return a.checkClassesOfDeployments(c)
}

// checkClassesOfDeployments is checkDeployedClasses for a package that has deployments.
func (a *applier) checkClassesOfDeployments(c storage.PutPackage) (*storage.Result, error) {
	declared := make(map[string]bool, len(c.Classes))
	for _, class := range c.Classes {
		declared[class] = true
	}
	var classes []string
	deployments := map[string][]string{}
	err := storage.ByPackage.Scan(a.tx, c.Name, "", func(name string) (bool, error) {
		deployment, err := a.load(storage.DeploymentKey(name))
		if err != nil {
			return false, err
		}
		if _, deleting := cutDeletionMark(deployment.observed); deleting || storage.DeploymentGuards(deployment.user).Version != "" {
			return true, nil
		}
		terms, err := deploymentTerms(deployment.raw)
		if err != nil {
			return false, fmt.Errorf("read deployment %s: %w", name, err)
		}
		if declared[terms.class] {
			return true, nil
		}
		if deployments[terms.class] == nil {
			classes = append(classes, terms.class)
		}
		deployments[terms.class] = append(deployments[terms.class], name)
		return true, nil
	})
	if err != nil || len(classes) == 0 {
		return nil, err
	}
	slices.Sort(classes)
	var lost []string
	for _, class := range classes[:min(maxShownNames, len(classes))] {
		lost = append(lost, fmt.Sprintf("class %q is missing but deployed (%s)", class, someOf(deployments[class])))
	}
	if more := len(classes) - len(lost); more > 0 {
		lost = append(lost, fmt.Sprintf("and %d more classes", more))
	}
	return a.rejectionOfField(model.CodeConflict, "classes", "%s", strings.Join(lost, "; ")), nil
}

// someOf lists the first few names, and the number of the rest. Messages must be short, because
// they are stored and replicated.
func someOf(names []string) string {
	text := strings.Join(names[:min(maxShownNames, len(names))], ", ")
	if more := len(names) - maxShownNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func (a *applier) deletePackage(p storage.Proposal, c storage.DeletePackage) (storage.Result, error) {
	key := storage.PackageKey(c.Name)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	what := subject{"package", c.Name}
	if rejected := a.checkProject(old, what); rejected != nil {
		return *rejected, nil
	}
	if rejected := a.checkDelete(old, c.IfMatch, what); rejected != nil {
		return *rejected, nil
	}
	if !a.mayRelease(old.project) {
		if rejected, err := a.checkNoneProtected(c.Name, "deleting it"); rejected != nil || err != nil {
			return deref(rejected), err
		}
	}
	dependants, err := a.dependants(c.Name, 5)
	if err != nil {
		return storage.Result{}, err
	}
	if dependants, err = a.namesToTell(dependants); err != nil {
		return storage.Result{}, err
	}
	if len(dependants) > 0 {
		return a.reject(model.CodeConflict, "%s is a dependency of %s", what, strings.Join(dependants, ", "))
	}
	deployments, err := a.liveDeployments(c.Name)
	if err != nil {
		return storage.Result{}, err
	}
	if len(deployments) > 0 && !c.Cascade {
		return a.reject(model.CodeConflict, "%s has deployments (%s): delete them first, or cascade", what, someOf(deployments))
	}
	for _, name := range deployments {
		if _, err := a.markDeleted(name, p.At); err != nil {
			return storage.Result{}, err
		}
	}
	terms, err := packageTerms(old.raw)
	if err != nil {
		return storage.Result{}, fmt.Errorf("read package %s: %w", c.Name, err)
	}
	if err := a.countRemoval(storage.KindPackage, old); err != nil {
		return storage.Result{}, err
	}
	if err := a.reindex(storage.ByTag, c.Name, terms.tags, nil); err != nil {
		return storage.Result{}, err
	}
	if err := a.reindex(storage.ByDependency, c.Name, terms.dependencies, nil); err != nil {
		return storage.Result{}, err
	}
	if err := a.dropScripts(c.Name); err != nil {
		return storage.Result{}, err
	}
	if err := a.dropVersions(c.Name); err != nil {
		return storage.Result{}, err
	}
	a.project = old.project // not the project of a deployment left by an earlier package of that name
	return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.remove(storage.KindPackage, c.Name, key)
}

// liveDeployments names the deployments of a package that are not being deleted.
func (a *applier) liveDeployments(pkg string) ([]string, error) {
	all, err := a.names(storage.ByPackage, pkg, -1)
	if err != nil {
		return nil, err
	}
	var live []string
	for _, name := range all {
		deployment, err := a.load(storage.DeploymentKey(name))
		if err != nil {
			return nil, err
		}
		if _, deleting := cutDeletionMark(deployment.observed); !deleting {
			live = append(live, name)
		}
	}
	return live, nil
}

// names returns the names of the first limit documents under an index term, or all if limit < 0.
func (a *applier) names(index storage.Index, term string, limit int) ([]string, error) {
	var names []string
	err := index.Scan(a.tx, term, "", func(name string) (bool, error) {
		names = append(names, name)
		return limit < 0 || len(names) < limit, nil
	})
	return names, err
}

// indexTerms are the terms under which a stored package is indexed.
type indexTerms struct{ tags, dependencies []string }

// packageTerms reads the index terms of a stored package, or none for nil. The terms precede the
// long parts of a document, so only its head is decoded.
func packageTerms(document []byte) (indexTerms, error) {
	if document == nil {
		return indexTerms{}, nil
	}
	if terms, ok := quickTerms(document); ok {
		return terms.withoutConstraints(), nil
	}
	terms, err := decodeTerms(document)
	return terms.withoutConstraints(), err
}

// withoutConstraints keeps only the names of the dependencies, which is all that the state machine knows of them.
func (t indexTerms) withoutConstraints() indexTerms {
	for i, dependency := range t.dependencies {
		t.dependencies[i] = model.DependencyName(dependency)
	}
	slices.Sort(t.dependencies)
	return t
}

// decodeTerms is the general form of packageTerms, which works for every document.
func decodeTerms(document []byte) (indexTerms, error) {
	var terms indexTerms
	err := members(document, func(name string, value jsontext.Value) (more bool, err error) {
		switch name {
		case "metadata":
			var metadata struct{ Tags json.RawMessage }
			if err := json.Unmarshal(value, &metadata); err != nil || metadata.Tags == nil {
				return true, err
			}
			terms.tags, err = sortedTexts(metadata.Tags)
		case "dependencies":
			terms.dependencies, err = sortedTexts(value)
		case "classes", "functions":
			return false, nil
		}
		return true, err
	})
	return terms, err
}

// declaredClasses spares each deployment of a large package the decoding of all its classes. It
// serves all machines in the process, because every dry run has a new one.
var declaredClasses = storage.DocumentCache[map[string]bool]{Decode: classesOf}

// classesOf returns the keys of the classes that a stored package declares.
func classesOf(document []byte) (map[string]bool, error) {
	classes, err := decodeMember[[]struct{ Key string }](document, "classes")
	found := map[string]bool{}
	for _, c := range classes {
		found[c.Key] = true
	}
	return found, err
}
