package plans

import (
	"cmp"
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Pins prepares the deployments of one write for their pins. It makes the decisions that need whole documents, which
// the state machine does not decode. The state machine still enforces every rule, so a stale decision is only refused.
type Pins struct {
	r storage.Reader
	// written holds the packages that the write makes the latest, and versions the versions that it stores, by label.
	written, versions map[string]*model.Package
	// snapshots are the versions that the write must store for its pins, and that TakeSnapshots has not returned yet.
	snapshots []model.Package
	// Surprises are the ways in which the write probably does not do what its author expects.
	Surprises []Finding
}

// NewPins starts a write on the state r. latest are the packages that it stores, and versions the versions.
func NewPins(r storage.Reader, latest, versions []model.Package) *Pins {
	p := &Pins{r: r, written: map[string]*model.Package{}, versions: map[string]*model.Package{}}
	for i := range latest {
		p.written[latest[i].Name] = &latest[i]
	}
	for i := range versions {
		p.versions[versions[i].VersionLabel()] = &versions[i]
	}
	return p
}

// TakeSnapshots returns the versions that the pins so far have created from the latest. They must be stored first.
func (p *Pins) TakeSnapshots() []model.Package {
	taken := p.snapshots
	p.snapshots = nil
	return taken
}

// Put returns the command that stores d, and changes d to what would be stored. The command omits a pin or a protection
// that d omits, so that the state machine keeps the one that it has at commit. isInFile is false if a flag, and not the
// deployment's own document, has named the pin.
func (p *Pins) Put(d *model.Deployment, isInFile bool) (storage.PutDeployment, error) {
	isUsed, err := storage.UsesVersions(p.r)
	if err != nil {
		return storage.PutDeployment{}, err
	}
	if !isUsed && d.Pin() == "" && !d.IsProtected() && d.PinnedClass() == nil { // latest and false must not raise the format
		d.Inherit(&model.Deployment{})
		return storage.NewPutDeployment(*d, storage.Upsert, 0)
	}
	version, protected := d.PackageVersion, d.Protected
	if err := p.complete(d, isInFile); err != nil {
		return storage.PutDeployment{}, err
	}
	stated := *d
	stated.PackageVersion, stated.Protected = version, protected
	return storage.NewPutDeployment(stated, storage.Upsert, 0)
}

func (p *Pins) complete(d *model.Deployment, isInFile bool) error {
	document, err := p.r.Get(storage.DeploymentKey(d.Key))
	if err != nil {
		return err
	}
	var stored model.Deployment
	if d.PackageVersion != "" || storage.DeploymentGuards(document).AreStated() {
		if stored, _, err = web.ReadDeployment(p.r, d.Key); err != nil {
			return err
		}
	}
	isOmitted := d.PackageVersion == ""
	d.Inherit(&stored)
	switch {
	case isOmitted && document == nil:
		return p.noteUnpinned(d)
	case isOmitted && d.PackageVersion != "":
		return p.keepPin(d, &stored)
	case document != nil && d.PackageVersion != stored.PackageVersion && !isOmitted && d.PinnedTo() == stored.PinnedTo():
		d.EndRollback() // the client has read the document, and changed its pin
	}
	if d.PackageVersion == "" {
		return nil
	}
	version, err := p.statedVersion(d, &stored, isInFile)
	if version != nil && d.HasOwnFunctions() && d.CopiesFunctions(version) {
		d.Functions = []model.FunctionDeploymentSpec{}
	}
	return err
}

// keepPin completes a document that omits its stored pin.
func (p *Pins) keepPin(d, stored *model.Deployment) error {
	pinned, err := storage.DecodeVersion(p.r, d.PackageName, d.PackageVersion)
	if err != nil || pinned == nil {
		return err // the write reports a missing version
	}
	before, after, err := p.latest(d.PackageName)
	if err != nil {
		return err
	}
	if d.HasOwnFunctions() && (d.CopiesFunctions(pinned) || d.CopiesFunctions(after)) { // the platform's CLI lists those of its file
		d.Functions = []model.FunctionDeploymentSpec{}
	}
	if digest := after.ContentDigest(); digest != before.ContentDigest() && digest != pinned.ContentDigest() {
		p.surprise(manifest.MistakePinned, d.Key, "deployment/"+d.Key,
			fmt.Sprintf("stays pinned to version %s, so it does not get the changed package", d.PackageVersion),
			"; release the package with --version, or let the deployment follow it with package_version: latest")
	}
	switch class := stored.PinnedClass(); {
	case class == nil, len(d.Functions) > 0:
	case class.Key != d.ClassKey:
		return web.InvalidField("deployment/"+d.Key+": package_version", "is needed to change the class, because the deployment was rolled back from version %s", d.PackageVersion)
	default: // without the rollback, the pin would release the version that it has undone
		d.Functions = stored.Functions
		d.ChangeRollout(func(r *model.Rollout) { r.ReturnTo, r.PinnedClass = stored.PinnedTo(), class })
	}
	return nil
}

// statedVersion returns the version that d names, or nil if the write is going to refuse it as unknown. A version that
// does not exist is taken from the latest, if that has its name. That must not put untested content into production,
// so the deployment has to run that content already, or be unprotected and name the version itself.
func (p *Pins) statedVersion(d, stored *model.Deployment, isInFile bool) (*model.Package, error) {
	version := p.versions[d.PackageName+"@"+d.PackageVersion]
	if version != nil {
		return version, nil
	}
	version, err := storage.DecodeVersion(p.r, d.PackageName, d.PackageVersion)
	if err != nil {
		return nil, err
	}
	if written := p.written[d.PackageName]; version != nil && written != nil && written.VersionName() == d.PackageVersion {
		p.Snapshot(written) // the state machine compares the contents
	}
	if version != nil {
		return version, nil
	}
	current, latest, err := p.latest(d.PackageName)
	if err != nil || latest.VersionName() != d.PackageVersion {
		return nil, err
	}
	if stored.Pin() != "" {
		if current, err = storage.DecodeVersion(p.r, stored.PackageName, stored.Pin()); err != nil {
			return nil, err
		}
	}
	usesPackage := stored.PackageName == d.PackageName && stored.PinnedClass() == nil && current != nil
	runsIt := usesPackage && current.DigestFor(stored) == latest.DigestFor(&model.Deployment{ClassKey: d.ClassKey})
	if !runsIt && (!isInFile || d.IsProtected()) {
		problem := model.Problem{Path: "deployment/" + d.Key + ": package_version", Message: fmt.Sprintf(
			"version %s of package %q is not stored, and the deployment does not run the latest, which has that name; store it with apply --version first", d.PackageVersion, d.PackageName)}
		return nil, &model.Error{Code: model.CodeNotFound, Message: problem.String(), Problems: []model.Problem{problem}}
	}
	p.Snapshot(latest)
	return latest, nil
}

// Snapshot makes the write store a package as the version that it names.
func (p *Pins) Snapshot(pkg *model.Package) {
	if p.versions[pkg.VersionLabel()] == nil {
		p.versions[pkg.VersionLabel()], p.snapshots = pkg, append(p.snapshots, *pkg)
	}
}

// latest returns a package before and after the write. One that does not exist is empty.
func (p *Pins) latest(name string) (before, after *model.Package, _ error) {
	stored, err := web.StoredDocuments{Reader: p.r}.GetPackage(context.Background(), name)
	if model.CodeOf(err) == model.CodeNotFound {
		err = nil
	}
	return &stored, cmp.Or(p.written[name], &stored), err
}

// noteUnpinned notes a new deployment without a pin, if others of its package have one.
func (p *Pins) noteUnpinned(d *model.Deployment) error {
	pinned, err := storage.PinnedVersions(p.r, d.PackageName)
	if len(pinned) > 0 && !d.IsProtected() { // the write refuses a protected one
		p.surprise(manifest.MistakeUnpinned, d.Key, "deployment/"+d.Key,
			"has no pin, unlike other deployments of package "+d.PackageName+", so it starts with the newest content, which may be untested",
			"; pin it with --version, or say package_version: latest")
	}
	return err
}

// NoteFollowers notes the deployments outside a write that would roll out its changed packages. That is a surprise
// only if the write has some deployments of the package: one with only the package is meant for all followers.
// isDescribed reports whether the write stores or deletes a deployment.
func (p *Pins) NoteFollowers(set *manifest.Set, isDescribed func(key string) bool) error {
	hasDeployments := map[string]bool{}
	for i := range set.Deployments {
		hasDeployments[set.Deployments[i].PackageName] = true
	}
	for i := range set.Packages {
		name := set.Packages[i].Name
		if !hasDeployments[name] || p.written[name] == nil {
			continue
		}
		followers, err := Followers(p.r, name, isDescribed)
		if err == nil && len(followers) > 0 {
			err = p.noteFollowersOf(name, followers)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *Pins) noteFollowersOf(pkg string, followers []model.Deployment) error {
	before, after, err := p.latest(pkg)
	var keys []string
	for i := range followers {
		d := &followers[i]
		if _, hasClass := d.ClassIn(after); hasClass && before.DigestFor(d) != after.DigestFor(d) {
			keys = append(keys, d.Key)
		}
	}
	if len(keys) > 0 {
		p.surprise(manifest.MistakeFollowers, pkg, "package/"+pkg,
			"its change also rolls out to deployments that are not in the files: "+model.NameList(keys),
			"; use --version to change only those in the files, or apply the package alone to change all")
	}
	return err
}

// Followers returns the deployments that follow the latest of a package, except those for which skip is true.
func Followers(r storage.Reader, pkg string, skip func(key string) bool) (followers []model.Deployment, _ error) {
	err := storage.ByPackage.Scan(r, pkg, "", func(key string) (bool, error) {
		if skip(key) {
			return true, nil
		}
		d, _, err := web.ReadDeployment(r, key)
		if d.PackageVersion == "" && d.DeletionRequestedAt == nil {
			followers = append(followers, d)
		}
		return true, err
	})
	return followers, err
}

func (p *Pins) surprise(kind, subject, id, text, advice string) {
	problem := model.Problem{Path: id, Message: text}
	p.Surprises = append(p.Surprises, Finding{Mistake: model.Mistake{Kind: kind, Subject: subject, Message: problem.String() + advice}, Warning: problem})
}

// KeepDisabled leaves a package disabled if the write omits that field, and the package has a protected deployment.
// Otherwise the next job for another environment would be refused, or would enable it.
func KeepDisabled(r storage.Reader, pkg *model.Package) error {
	if pkg.Disabled != nil {
		*pkg = pkg.WithStoredSwitches()
		return nil
	}
	document, err := r.Get(storage.PackageKey(pkg.Name))
	if err != nil || !storage.IsDisabled(document) {
		return err
	}
	protected, err := storage.ProtectedDeploymentOf(r, pkg.Name)
	if protected != "" {
		pkg.Disabled = new(true)
	}
	return err
}
