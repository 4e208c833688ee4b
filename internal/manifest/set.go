package manifest

import (
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
)

// Set holds the documents to apply, by kind, in the order in which they are stored.
type Set struct {
	Clusters []model.Cluster
	Packages []model.Package
	// Versions are stored versions of packages, as an export has them.
	Versions      []model.Package
	Deployments   []model.Deployment
	RuntimeStates []model.RuntimeState
	// UnrunnableDocuments lists the documents with values that no cluster can run. Whether they are accepted depends on
	// the stored state; see Unrunnable.
	UnrunnableDocuments []UnrunnableDocument
	// Printed holds, by KIND/NAME, the documents that are copies of stored ones.
	Printed map[string]model.Printed
}

// UnrunnableDocument describes a document with values that no cluster can run.
type UnrunnableDocument struct {
	// Packages and Deployments name the packages and deployments in the document.
	Packages, Deployments []string
	Problems              []model.Problem
}

// Stored reads the stored state, either from a server or from the copy that a rehearsal (a simulated apply) starts
// with. A missing document is an error with the code not_found.
type Stored interface {
	GetCluster(ctx context.Context, name string) (model.Cluster, error)
	GetPackage(ctx context.Context, name string) (model.Package, error)
	GetDeployment(ctx context.Context, key string) (model.Deployment, error)
}

// Add adds the package, deployments, clusters and runtime states of a manifest to the set.
func (s *Set) Add(m model.Manifest) {
	if m.Package != nil {
		s.Packages = append(s.Packages, *m.Package)
	}
	s.Versions = append(s.Versions, m.Versions...)
	s.Deployments = append(s.Deployments, m.Deployments...)
	s.Clusters = append(s.Clusters, m.Clusters...)
	s.RuntimeStates = append(s.RuntimeStates, m.RuntimeStates...)
	if len(m.Unrunnable) > 0 {
		s.UnrunnableDocuments = append(s.UnrunnableDocuments, UnrunnableDocumentOf(m))
	}
	s.NotePrinted(m.Printed())
}

// Grow makes room for the packages and deployments of manifests. They are large values, and a list that grows one by
// one leaves four times its size as garbage.
func (s *Set) Grow(manifests []model.Manifest) {
	packages, deployments := 0, 0
	for i := range manifests {
		if deployments += len(manifests[i].Deployments); manifests[i].Package != nil {
			packages++
		}
	}
	s.Packages, s.Deployments = slices.Grow(s.Packages, packages), slices.Grow(s.Deployments, deployments)
}

// NotePrinted remembers which state of a stored document the one with the KIND/NAME id is a copy of, if it is one.
func (s *Set) NotePrinted(id string, p model.Printed) {
	if p.Generation == 0 {
		return
	}
	if s.Printed == nil {
		s.Printed = map[string]model.Printed{}
	}
	s.Printed[id] = p
}

// UnrunnableDocumentOf collects the values in a document that no cluster can run.
func UnrunnableDocumentOf(m model.Manifest) UnrunnableDocument {
	d := UnrunnableDocument{Problems: m.Unrunnable}
	if m.Package != nil {
		d.Packages = append(d.Packages, m.Package.Name)
	}
	for i := range m.Deployments {
		d.Deployments = append(d.Deployments, m.Deployments[i].Key)
	}
	return d
}

// Empty reports whether the set is empty.
func (s *Set) Empty() bool {
	return len(s.Clusters)+len(s.Packages)+len(s.Versions)+len(s.Deployments)+len(s.RuntimeStates) == 0
}

// Each calls fn with kind and name of everything in the set, in its order.
func (s *Set) Each(fn func(kind, name string)) {
	for i := range s.Clusters {
		fn(KindCluster, s.Clusters[i].Name)
	}
	for i := range s.Packages {
		fn(KindPackage, s.Packages[i].Name)
	}
	for i := range s.Versions {
		fn(KindVersion, s.Versions[i].VersionLabel())
	}
	for i := range s.Deployments {
		fn(KindDeployment, s.Deployments[i].Key)
	}
	for i := range s.RuntimeStates {
		fn(KindRuntimeState, s.RuntimeStates[i].Key)
	}
}

// maxDuplicates limits the number of problems that Duplicates returns.
const maxDuplicates = 100

// Duplicates reports documents that are described more than once, which is ambiguous. It returns at most maxDuplicates
// problems.
func (s *Set) Duplicates() []model.Problem {
	var problems []model.Problem
	seen := map[string]bool{}
	s.Each(func(kind, name string) {
		id := kind + "/" + name
		if seen[id] && len(problems) < maxDuplicates {
			problems = append(problems, model.Problem{Path: id, Message: "is described more than once"})
		}
		seen[id] = true
	})
	return problems
}

// Order puts each package after its dependencies in the set, and otherwise keeps the order. A
// dependency cycle is an error.
func (s *Set) Order() error {
	ordered, err := InDependencyOrder(s.Packages)
	if err == nil {
		s.Packages = ordered
	}
	return err
}

// InDependencyOrder returns the packages, each after its dependencies. It is Set.Order for a plain list.
func InDependencyOrder(packages []model.Package) ([]model.Package, error) {
	order, err := export.DependencyOrder(len(packages), func(i int) (string, []string) {
		return packages[i].Name, model.DependencyNames(packages[i].Dependencies)
	})
	ordered := make([]model.Package, len(order))
	for i, from := range order {
		ordered[i] = packages[from]
	}
	return ordered, err
}

// PackagesByName returns the set's packages by their names.
func (s *Set) PackagesByName() map[string]*model.Package {
	packages := make(map[string]*model.Package, len(s.Packages))
	for i := range s.Packages {
		packages[s.Packages[i].Name] = &s.Packages[i]
	}
	return packages
}

// GroupMembers returns the set's deployments of the package pkg that belong to any group.
func (s *Set) GroupMembers(pkg string) (members []model.Deployment) {
	for i := range s.Deployments {
		if d := &s.Deployments[i]; d.PackageName == pkg && d.Group() != "" {
			members = append(members, *d)
		}
	}
	return members
}

// SameGroupAs returns the set's deployments that are in the same group as d, or only d if d is in no group.
func (s *Set) SameGroupAs(d model.Deployment) []model.Deployment {
	if d.Group() == "" {
		return []model.Deployment{d}
	}
	return slices.DeleteFunc(s.GroupMembers(d.PackageName), func(other model.Deployment) bool { return other.Group() != d.Group() })
}

// Unrunnable returns the values that no cluster can run, except those that an earlier release
// already accepted and stored.
func (s *Set) Unrunnable(ctx context.Context, c Stored) ([]model.Problem, error) {
	var added []model.Problem
	for _, doubt := range s.UnrunnableDocuments {
		var stored []model.Problem
		for _, name := range doubt.Packages {
			present, err := c.GetPackage(ctx, name)
			if err != nil && model.CodeOf(err) != model.CodeNotFound {
				return nil, fmt.Errorf("read package/%s: %w", name, err)
			}
			stored = append(stored, present.Validate()...)
		}
		for _, key := range doubt.Deployments {
			present, err := c.GetDeployment(ctx, key)
			if err != nil && model.CodeOf(err) != model.CodeNotFound {
				return nil, fmt.Errorf("read deployment/%s: %w", key, err)
			}
			stored = append(stored, present.Validate()...)
		}
		added = append(added, model.AddedUnrunnable(doubt.Problems, stored)...)
	}
	return added, nil
}
