package documents

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// readVersion reads the query parameter version of an apply, and gives that version to all packages and deployments
// of the request.
func (a *applyRequest) readVersion(rq web.Request) error {
	version, given, err := rq.Query("version")
	if err != nil || !given {
		return err
	}
	if message := model.VersionProblem(version); message != "" {
		return web.InvalidField("version", "query parameter version %s", message)
	}
	a.version = version
	for i := range a.Packages {
		a.Packages[i].Version = &version
	}
	for i := range a.Deployments {
		d, id := &a.Deployments[i], "deployment/"+a.Deployments[i].Key
		if d.PackageVersion != "" && d.PackageVersion != version {
			return a.withLines(web.InvalidField(id+": package_version", "is %s, but version %s is being applied; remove it from the file", d.PackageVersion, version))
		}
		source := a.at[id]
		source.isPinnedByFlag = d.PackageVersion == ""
		a.at[id], d.PackageVersion = source, version
	}
	return nil
}

// isOutside reports whether the request neither stores nor deletes a deployment.
func (a *applyRequest) isOutside(key string) bool {
	isDeleted := func(d manifest.Deletion) bool { return d.Kind == manifest.KindDeployment && d.Name == key }
	return !a.describes(manifest.KindDeployment, key) && !slices.ContainsFunc(a.Deletions, isDeleted)
}

// packagesAndVersions adds the packages and the versions of a set to the prediction, and returns the Pins for its
// deployments.
func (c comparison) packagesAndVersions(set *manifest.Set) (*plans.Pins, error) {
	var latest, versions []model.Package
	for i := range set.Packages {
		p := &set.Packages[i]
		disabled := p.Disabled
		if err := plans.KeepDisabled(c.r, p); err != nil {
			return nil, err
		}
		why, err := c.whyLatestStays(p)
		switch {
		case err != nil:
			return nil, err
		case why != "":
			if err := c.onlyDisabled(p.Name, disabled); err != nil {
				return nil, err
			}
			c.notes = append(c.notes, model.Problem{Path: "package/" + p.Name, Message: "the latest stays as it is, because " + why})
		default:
			if err := c.pkg(*p); err != nil {
				return nil, err
			}
			latest = append(latest, *p)
		}
		if c.a.version != "" {
			versions = append(versions, *p)
		}
	}
	if err := errors.Join(c.versions(versions, false), c.versions(set.Versions, true)); err != nil {
		return nil, err
	}
	return plans.NewPins(c.r, latest, append(versions, set.Versions...)), nil
}

// onlyDisabled leaves the latest of a package as it is, except for a disabled that the files state. That field belongs to
// the package, and not to a version.
func (c comparison) onlyDisabled(name string, disabled *bool) error {
	stored, err := web.StoredDocuments{Reader: c.r}.GetPackage(context.Background(), name)
	if err != nil || disabled == nil || *disabled == stored.IsDisabled() {
		c.unchanged["package/"+name] = true
		return err
	}
	stored.Disabled = disabled
	return c.pkg(stored.WithStoredSwitches())
}

// whyLatestStays says why a package that is applied as a version does not become the latest, or returns "". So such an
// apply never changes a deployment that is not in its files, and a hotfix does not turn the latest back.
func (c comparison) whyLatestStays(p *model.Package) (string, error) {
	if c.a.version == "" {
		return "", nil
	}
	stored, err := web.StoredDocuments{Reader: c.r}.GetPackage(context.Background(), p.Name)
	if model.CodeOf(err) == model.CodeNotFound {
		return "", nil
	}
	if err != nil || stored.VersionName() == c.a.version && stored.ContentDigest() == p.ContentDigest() {
		return "", err
	}
	digest, _, err := storage.ReadVersionDigest(c.r, p.Name, c.a.version)
	switch {
	case err != nil:
		return "", err
	case digest != "":
		return "version " + c.a.version + " was stored earlier", nil
	case model.IsLowerVersion(c.a.version, stored.VersionName()):
		return "it has the higher version " + stored.VersionName(), nil
	}
	followers, err := plans.Followers(c.r, p.Name, func(key string) bool { return !c.a.isOutside(key) })
	if len(followers) > 0 {
		return fmt.Sprintf("deployment %s follows it, and is not in the files", followers[0].Key), err
	}
	return "", err
}

// versions adds versions to the prediction.
func (c comparison) versions(all []model.Package, isImported bool) error {
	for i := range all {
		one, stored, err := c.read(manifest.KindVersion, all[i].VersionLabel())
		if err != nil {
			return err
		}
		command, err := storage.NewPutVersion(all[i])
		if err != nil {
			return err
		}
		command.Imported = isImported
		one.command = command
		if stored.document != nil && storage.DigestOfVersion(stored.document) == command.Digest {
			stored.user = command.Document // only its order or its metadata differ
		}
		if err := finish(c, one, stored, command.Document, all[i], model.ParsePackage, model.EncodePackage); err != nil {
			return err
		}
	}
	return nil
}

// checkConstraints finds the versions that dependents rule out, and the constraints that nothing satisfies.
func (f *prediction) checkConstraints(rq web.Request, a *applyRequest, before, after storage.Reader) error {
	changed := map[string][]string{}
	for i := range f.objects {
		switch put := f.objects[i].command.(type) {
		case storage.PutPackage:
			changed[put.Name] = slices.Clip(changed[put.Name]) // a package needs an entry, also without deployments
		case storage.PutDeployment:
			if f.objects[i].outcome != storage.Unchanged {
				changed[put.Package] = append(changed[put.Package], put.Key)
			}
		}
	}
	findings, err := plans.RuledOutVersions(rq.Node, before, after, changed)
	f.findings = append(f.findings, findings...)
	for i := 0; err == nil && i < len(a.Packages); i++ {
		var warnings []string
		warnings, err = plans.UnsatisfiedConstraints(after, &a.Packages[i])
		for _, text := range warnings {
			f.warn(a, "package/"+a.Packages[i].Name, text)
		}
	}
	return err
}
