package fsm

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (a *applier) putVersion(p storage.Proposal, c storage.PutVersion) (storage.Result, error) {
	pkg, err := a.load(storage.PackageKey(c.Package))
	if err != nil {
		return storage.Result{}, err
	}
	if rejected := a.checkProject(pkg, subject{"package", c.Package}); rejected != nil {
		return *rejected, nil
	}
	if !pkg.exists() {
		return a.rejectField(model.CodeNotFound, "name", "package %q does not exist", c.Package)
	}
	digest, isKept, err := storage.ReadVersionDigest(a.tx, c.Package, c.Version)
	switch {
	case err != nil:
		return storage.Result{}, err
	case digest != "" && digest != c.Digest:
		return a.rejectField(model.CodeConflict, "version", "%s of package %q exists with other content, and a version never changes; choose a new version", c.Version, c.Package)
	case isKept:
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	kept, err := storage.ListVersions(a.tx, c.Package)
	if err != nil {
		return storage.Result{}, err
	}
	if len(kept) >= storage.MaxVersions && c.Imported {
		return a.rejectField(model.CodeInvalid, "version", "package %q has %d versions, which is the limit", c.Package, len(kept))
	}
	stamp := a.nextStamp(stored{}, p.At)
	if len(kept) > 0 {
		stamp.Generation = kept[0].Generation + 1
	}
	document := storage.BuildDocument(stamp, joinMembers(storage.DigestMembers(c.Digest), storage.SenderMembers(a.from.By)), c.Document)
	terms, err := packageTerms(document)
	if err != nil {
		return a.reject(model.CodeInvalid, "version %s of package %q is not a package", c.Version, c.Package)
	}
	if rejected, err := a.checkVersionDependencies(c, terms.dependencies, pkg.project); rejected != nil || err != nil {
		return deref(rejected), err
	}
	return a.putResult(stored{}, stamp), a.writeVersion(c, document, terms.dependencies)
}

// checkVersionDependencies enforces that the dependencies of a new version exist, and that its project may use them.
// Cycles matter only once a deployment pins the version.
func (a *applier) checkVersionDependencies(c storage.PutVersion, dependencies []string, project string) (*storage.Result, error) {
	var checked []string
	for _, name := range dependencies {
		document, err := a.tx.Get(storage.PackageKey(name))
		if err != nil {
			return nil, err
		}
		if document != nil || !c.Imported {
			checked = append(checked, name)
		}
	}
	return a.checkDependencies(storage.PutPackage{Name: c.Package, Dependencies: checked}, checked, project)
}

func (a *applier) writeVersion(c storage.PutVersion, document []byte, dependencies []string) error {
	if _, err := a.raiseFormatTo(storage.VersionsFormat); err != nil {
		return err
	}
	if err := a.reindex(storage.ByVersionDependency, storage.VersionID(c.Package, c.Version), nil, dependencies); err != nil {
		return err
	}
	if err := a.tx.Delete(storage.PrunedVersionKey(c.Package, c.Version)); err != nil {
		return err
	}
	if err := a.tx.Put(storage.VersionKey(c.Package, c.Version), document); err != nil || a.together {
		return err
	}
	return a.pruneAfter(c)
}

// pruneAfter removes the versions that are no longer kept once c is stored. Each leaves its digest.
func (a *applier) pruneAfter(c storage.PutVersion) error {
	kept, err := storage.ListVersions(a.tx, c.Package)
	if err != nil || c.Imported || len(kept) <= storage.KeptVersions {
		return err
	}
	named, err := a.namedVersions(c.Package)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(kept, func(v storage.StoredVersion) bool { return named[v.Name] })
	for _, v := range others[min(len(others), storage.KeptVersions):] {
		if err := a.tx.Put(storage.PrunedVersionKey(c.Package, v.Name), []byte(storage.DigestOfVersion(v.Document))); err != nil {
			return err
		}
		if err := a.removeVersion(c.Package, v); err != nil {
			return err
		}
	}
	return nil
}

// versionMember matches the pin of a deployment, and the versions of a revision. It can also match in a user's map,
// which only keeps a version longer.
var versionMember = regexp.MustCompile(`"package_version":"([^"]+)"`)

// namedVersions returns the versions that the deployments of a package, or their revisions, name.
func (a *applier) namedVersions(pkg string) (map[string]bool, error) {
	named := map[string]bool{}
	err := storage.ByPackage.Scan(a.tx, pkg, "", func(key string) (bool, error) {
		document, err := a.tx.Get(storage.DeploymentKey(key))
		if err != nil {
			return false, err
		}
		named[storage.DeploymentGuards(document).Version] = true
		return true, storage.ScanPrefix(a.tx, storage.RevisionsOf(key), func(_, revision []byte) (bool, error) {
			for _, match := range versionMember.FindAllSubmatch(revision, -1) {
				named[string(match[1])] = true
			}
			return true, nil
		})
	})
	return named, err
}

func (a *applier) removeVersion(pkg string, v storage.StoredVersion) error {
	terms, err := packageTerms(v.Document)
	if err != nil {
		return fmt.Errorf("read version %s of package %s: %w", v.Name, pkg, err)
	}
	if err := a.reindex(storage.ByVersionDependency, storage.VersionID(pkg, v.Name), terms.dependencies, nil); err != nil {
		return err
	}
	return a.tx.Delete(storage.VersionKey(pkg, v.Name))
}

// dropVersions removes the versions of a deleted package, and the digests of its pruned ones.
func (a *applier) dropVersions(pkg string) error {
	kept, err := storage.ListVersions(a.tx, pkg)
	for i := 0; err == nil && i < len(kept); i++ {
		err = a.removeVersion(pkg, kept[i])
	}
	if err != nil {
		return err
	}
	return a.deleteAll(storage.PrunedVersionKey(pkg, ""))
}

// dependants returns the first packages that depend on a package, or all if limit < 0. If only kept versions of a
// package do, one of them is named, as PACKAGE@VERSION.
func (a *applier) dependants(pkg string, limit int) ([]string, error) {
	names, err := a.names(storage.ByDependency, pkg, limit)
	if err != nil || len(names) == limit {
		return names, err
	}
	isNamed := map[string]bool{}
	for _, name := range names {
		isNamed[name] = true
	}
	err = storage.ByVersionDependency.Scan(a.tx, pkg, "", func(id string) (bool, error) {
		if name, version, _ := strings.Cut(id, "/"); !isNamed[name] {
			names, isNamed[name] = append(names, name+"@"+version), true
		}
		return len(names) != limit, nil
	})
	return names, err
}

// pinnedDependencies returns the dependencies of a package's pinned versions.
func (a *applier) pinnedDependencies(pkg string) ([]string, error) {
	versions, err := storage.PinnedVersions(a.tx, pkg)
	if err != nil {
		return nil, err
	}
	return a.dependenciesOf(pkg, versions...)
}

// keptDependencies returns the dependencies of all kept versions of a package.
func (a *applier) keptDependencies(pkg string) ([]string, error) {
	kept, err := storage.ListVersions(a.tx, pkg)
	if err != nil {
		return nil, err
	}
	versions := make([]string, len(kept))
	for i, v := range kept {
		versions[i] = v.Name
	}
	return a.dependenciesOf(pkg, versions...)
}

func (a *applier) dependenciesOf(pkg string, versions ...string) (names []string, _ error) {
	for _, version := range versions {
		document, err := a.tx.Get(storage.VersionKey(pkg, version))
		if err != nil {
			return nil, err
		}
		terms, err := packageTerms(document)
		if err != nil {
			return nil, fmt.Errorf("read version %s of package %s: %w", version, pkg, err)
		}
		names = append(names, terms.dependencies...)
	}
	return names, nil
}
