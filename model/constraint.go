package model

import (
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// maxConstraintLength bounds the part of a dependency after the @, in bytes.
const maxConstraintLength = 256

// Constraint is a dependency of the form NAME@RANGE. It says beside which versions of another package a class may run.
type Constraint struct {
	Package, Range string
}

func (c Constraint) String() string { return c.Package + "@" + c.Range }

// Allows reports whether a version satisfies the constraint. One that is no semantic version satisfies none. The state
// machine must not call it, because the library's matching has changed between its releases.
func (c Constraint) Allows(version string) bool {
	allowed, err := semver.NewConstraint(c.Range)
	if err != nil {
		return false
	}
	v, err := semver.NewVersion(version)
	return err == nil && allowed.Check(v)
}

// ConstraintsIn returns the constraints among a package's dependencies.
func ConstraintsIn(dependencies []string) (all []Constraint) {
	for _, dependency := range dependencies {
		if name, allowed, has := strings.Cut(dependency, "@"); has {
			all = append(all, Constraint{name, allowed})
		}
	}
	return all
}

// DependencyName returns the package that a dependency names, without its constraint.
func DependencyName(dependency string) string {
	name, _, _ := strings.Cut(dependency, "@")
	return name
}

// DependencyNames returns the packages that dependencies name, in their order.
func DependencyNames(dependencies []string) []string {
	names := slices.Clone(dependencies)
	for i := range names {
		names[i] = DependencyName(names[i])
	}
	return names
}

// IsLowerVersion reports whether both are semantic versions, and a comes before b.
func IsLowerVersion(a, b string) bool {
	one, err := semver.NewVersion(a)
	if err != nil {
		return false
	}
	other, err := semver.NewVersion(b)
	return err == nil && one.LessThan(other)
}

func (c *checker) dependencies(p *Package) {
	spellings := map[string]string{}
	c.eachOnce("dependencies", p.Dependencies, MaxEntries, func(dependency string) string {
		name, allowed, hasConstraint := strings.Cut(dependency, "@")
		earlier, isRepeated := spellings[name]
		spellings[name] = dependency
		switch {
		case name == "":
			return "must not be empty"
		case name == p.Name:
			return "must not be the package itself"
		case isRepeated && earlier != dependency:
			return "names " + decode.Quote(name) + " a second time; join the ranges with a comma, as in codec@>=1.2, <2"
		case hasConstraint && nameProblem(name) == "":
			return rangeProblem(allowed)
		}
		return nameProblem(name)
	})
}

func rangeProblem(allowed string) string {
	if message := lineProblem(allowed, maxConstraintLength); message != "" {
		return "the constraint " + message
	}
	if _, err := semver.NewConstraint(allowed); err != nil || strings.TrimSpace(allowed) == "" {
		return "must have a range of semantic versions after the @, such as ^1.2 or >=1.2, <2, got " + decode.Quote(allowed)
	}
	return ""
}
