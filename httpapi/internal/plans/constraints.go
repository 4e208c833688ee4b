package plans

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// origin returns the version that the deployment asks for, with its dependencies.
func (s *Subject) origin() rollout.Origin { return s.history.DesiredOrigin(&s.Deployment, &s.pkg) }

// readProviders reads the deployments of the packages that the deployment constrains.
func (s *Subject) readProviders(r storage.Reader) error {
	for _, c := range model.ConstraintsIn(s.origin().Dependencies) {
		all, err := readDeploymentsOf(r, c.Package)
		if err != nil {
			return err
		}
		s.providers = append(s.providers, all...)
	}
	return nil
}

// readDeploymentsOf reads a package's deployments that are not being deleted, without their groups and providers.
func readDeploymentsOf(r storage.Reader, pkg string) (all []Subject, _ error) {
	err := storage.ByPackage.Scan(r, pkg, "", func(key string) (bool, error) {
		s, err := readOwn(r, key)
		if s.Deployment.DeletionRequestedAt == nil {
			all = append(all, s)
		}
		return true, err
	})
	return all, err
}

// provider describes the deployment to its dependents.
func (s *Subject) provider(node *web.Node) rollout.Provider {
	drafted := s.draft(node, false)
	made, units := &drafted.made, slices.Clone(s.RecordedUnits)
	if drafted.err != nil {
		made = nil
	}
	for i := 0; made != nil && i < len(units); i++ { // units name no version until the first constraint is stored
		if planned := made.UnitIn(units[i].Cluster); planned != nil && planned.Content() == units[i].Content() {
			units[i].PackageVersion = s.origin().Version
		}
	}
	p := rollout.NewProvider(&s.Deployment, units, made)
	p.SeenIndex = math.MaxUint64
	return p
}

func (s *Subject) describeProviders(node *web.Node) (all []rollout.Provider) {
	for i := range s.providers {
		all = append(all, s.providers[i].provider(node))
	}
	return all
}

// interimWarning says that the running version of a deployment may not fit the dependency for which its next version
// waits. That is so between the two releases of an incompatible change.
func (s *Subject) interimWarning(clusters []rollout.Cluster) string {
	if !slices.ContainsFunc(clusters, func(c rollout.Cluster) bool { return c.UpdateNeed.Hold.Cause != "" && c.Serves }) {
		return ""
	}
	running := rollout.OriginOf(s.history.Good())
	for _, was := range model.ConstraintsIn(running.Dependencies) {
		isChanged := func(c model.Constraint) bool { return c.Package == was.Package && c.Range != was.Range }
		if slices.ContainsFunc(model.ConstraintsIn(s.origin().Dependencies), isChanged) {
			return fmt.Sprintf("each cluster gets %[1]s first, so %[2]s %[3]s, which needs %[1]s %[4]s, may briefly run beside a version that does not fit",
				was.Package, s.Deployment.PackageName, cmp.Or(running.Version, model.Latest), was.Range)
		}
	}
	return ""
}

// RuledOutVersions finds the deployments that a write gives a version, or a cluster, which a dependent of the same
// project rules out. before and after are the states around the write, and changed holds, by package, the keys of the
// deployments that it changes. A package that it changes needs an entry too, for its followers.
func RuledOutVersions(node *web.Node, before, after storage.Reader, changed map[string][]string) (findings []Finding, _ error) {
	if isUsed, err := storage.UsesVersions(after); err != nil || !isUsed {
		return nil, err
	}
	for _, pkg := range slices.Sorted(maps.Keys(changed)) {
		dependents, err := readDependents(after, pkg)
		if err != nil {
			return nil, err
		}
		if len(dependents) == 0 {
			continue
		}
		all, err := readDeploymentsOf(after, pkg)
		if err != nil {
			return nil, err
		}
		for i := range all {
			isNewVersion, err := all[i].changesVersion(before)
			if err != nil {
				return nil, err
			}
			if isNewVersion || slices.Contains(changed[pkg], all[i].Deployment.Key) {
				findings = append(findings, all[i].ruledOutBy(node, dependents, isNewVersion)...)
			}
		}
	}
	return findings, nil
}

// changesVersion reports whether the deployment is missing in an earlier state, or asks for another version there.
func (s *Subject) changesVersion(before storage.Reader) (bool, error) {
	d, found, err := web.ReadDeployment(before, s.Deployment.Key)
	if err != nil || !found {
		return true, err
	}
	pkg, err := storage.DecodePackageFor(before, &d)
	return s.history.DesiredOrigin(&d, pkg).Version != s.origin().Version, err
}

// readDependents reads the deployments whose desired versions constrain a package.
func readDependents(r storage.Reader, pkg string) (dependents []Subject, _ error) {
	var names []string
	add := func(id string) (bool, error) {
		name, _, _ := strings.Cut(id, "/")
		names = append(names, name)
		return true, nil
	}
	if err := errors.Join(storage.ByDependency.Scan(r, pkg, "", add), storage.ByVersionDependency.Scan(r, pkg, "", add)); err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		all, err := readDeploymentsOf(r, name)
		if err != nil {
			return nil, err
		}
		dependents = append(dependents, slices.DeleteFunc(all, func(s Subject) bool { return s.constraintOn(pkg) == nil })...)
	}
	return dependents, nil
}

func (s *Subject) constraintOn(pkg string) *model.Constraint {
	for _, c := range model.ConstraintsIn(s.origin().Dependencies) {
		if c.Package == pkg {
			return &c
		}
	}
	return nil
}

// ruledOutBy returns a finding for each dependent that rules the deployment's version out in a cluster of both. Unless
// the version is new, only the clusters count in which the deployment has no unit yet.
func (s *Subject) ruledOutBy(node *web.Node, dependents []Subject, isNewVersion bool) (findings []Finding) {
	d, version := &s.Deployment, s.origin().Version
	for i := range dependents {
		other := &dependents[i]
		c := other.constraintOn(d.PackageName)
		if other.Deployment.Project != d.Project || c.Allows(version) {
			continue
		}
		var common []string
		theirs := other.provider(node).Clusters
		for name, here := range s.provider(node).Clusters {
			if here.IsPlaced && theirs[name].IsPlaced && (isNewVersion || len(plan.UnitsIn(s.RecordedUnits, name)) == 0) {
				common = append(common, name)
			}
		}
		if len(common) == 0 {
			continue
		}
		slices.Sort(common)
		problem := model.Problem{Path: "deployment/" + d.Key, Message: fmt.Sprintf("would run %s %s in %s, where deployment %s wants %s %s, which needs %s %s",
			d.PackageName, cmp.Or(version, "without a version"), model.NameList(common), other.Deployment.Key,
			other.Deployment.PackageName, cmp.Or(other.origin().Version, model.Latest), c.Package, c.Range)}
		advice := "; first release a version of " + other.Deployment.PackageName + " that allows it, which then waits for this one"
		findings = append(findings, Finding{Mistake: model.Mistake{Kind: manifest.MistakeConstraint, Subject: other.Deployment.Key, Message: problem.String() + advice}, Warning: problem})
	}
	return findings
}

// UnsatisfiedConstraints returns a warning for each constraint of a package that no stored version satisfies.
func UnsatisfiedConstraints(r storage.Reader, p *model.Package) (warnings []string, _ error) {
	for _, c := range model.ConstraintsIn(p.Dependencies) {
		versions, err := storage.ListVersions(r, c.Package)
		if err != nil {
			return nil, err
		}
		latest, err := storage.DecodePackageFor(r, &model.Deployment{PackageName: c.Package})
		if err != nil {
			return nil, err
		}
		isAllowed := func(v storage.StoredVersion) bool { return c.Allows(v.Name) }
		if latest != nil && !c.Allows(latest.VersionName()) && !slices.ContainsFunc(versions, isAllowed) {
			warnings = append(warnings, fmt.Sprintf("dependencies: no stored version of %s satisfies %s, so this package waits in each cluster that runs %[1]s", c.Package, c.Range))
		}
	}
	return warnings, nil
}
