package model

import "slices"

// IndexTerms returns the terms under which a stored package is indexed, sorted and without
// duplicates.
func (p Package) IndexTerms() (tags, dependencies, classes []string) {
	classes = make([]string, len(p.Classes))
	for i := range p.Classes {
		classes[i] = p.Classes[i].Key
	}
	slices.Sort(classes)
	return sortedUnique(p.Metadata.Tags), sortedUnique(DependencyNames(p.Dependencies)), slices.Compact(classes)
}

// Environments returns the explicit targets of the deployment, sorted and without duplicates.
func (d Deployment) Environments() []string { return sortedUnique(d.TargetEnvs) }

func sortedUnique(values []string) []string {
	sorted := slices.Clone(values)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}
