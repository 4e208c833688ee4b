package fsm

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// pendingObserved are the observed members of a deployment that has not been reconciled yet.
var pendingObserved = []byte(`"condition":"` + string(model.DeploymentPending) + `"`)

func (a *applier) putDeployment(p storage.Proposal, c storage.PutDeployment) (storage.Result, error) {
	return a.storeDeployment(p, c, pendingObserved)
}

// storeDeployment stores the desired state of a deployment. observedOfNew is the observed state for
// a new deployment.
func (a *applier) storeDeployment(p storage.Proposal, c storage.PutDeployment, observedOfNew []byte) (storage.Result, error) {
	key := storage.DeploymentKey(c.Key)
	old, err := a.load(key)
	if err != nil {
		return storage.Result{}, err
	}
	if rejected := a.checkProject(old, subject{"deployment", c.Key}); rejected != nil {
		return *rejected, nil
	}
	if rejected := a.checkPut(old, c.Document, c.Mode, c.IfMatch, subject{"deployment", c.Key}); rejected != nil {
		return *rejected, nil
	}
	observed, deleting := cutDeletionMark(old.observed)
	change, err := inheritGuards(&c, old)
	if err != nil {
		return storage.Result{}, err
	}
	if string(old.user) == string(c.Document) && !deleting {
		return a.unchanged(old), nil
	}
	pkg, err := a.tx.Get(storage.PackageKey(c.Package))
	if err != nil {
		return storage.Result{}, err
	}
	project := storage.ProjectOf(pkg)
	if pkg == nil || a.from.Projects != "" && !storage.InProjects(a.from.Projects, project) {
		return a.rejectField(model.CodeNotFound, "package_name", "package %q does not exist", c.Package)
	}
	if c.KeepOwner && old.exists() && !deleting {
		if rejected, err := a.checkOwner(c, old); rejected != nil || err != nil {
			return deref(rejected), err
		}
	}
	if rejected, err := a.checkGuards(c, old, change, project); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if rejected, err := a.checkClass(c, change.after.Version, pkg); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if rejected, err := a.countDeployment(c, old, change, project); rejected != nil || err != nil {
		return deref(rejected), err
	}
	if err := a.storeGuards(c.Key, change); err != nil {
		return storage.Result{}, err
	}
	if err := a.reindexDeployment(c.Key, old, []string{c.Package}, c.Environments); err != nil {
		return storage.Result{}, err
	}
	if err := a.raiseFormatFor(c.Document); err != nil {
		return storage.Result{}, err
	}
	if !old.exists() {
		observed = observedOfNew
	}
	stamp := a.nextStamp(old, p.At)
	a.project = project
	result := a.putResult(old, stamp)
	document := build(stamp, project, a.noteRequest(observed, stamp.Generation), c.Document)
	if old.exists() && old.project != project { // it was taken over
		return result, a.putMoved(old.project, storage.KindDeployment, c.Key, key, document)
	}
	return result, a.put(storage.KindDeployment, c.Key, key, document)
}

// checkClass enforces that the deployment's class is in the version that it pins, or else in its package.
func (a *applier) checkClass(c storage.PutDeployment, version string, pkg []byte) (_ *storage.Result, err error) {
	name, what := c.Package, subject{"package", c.Package}.String()
	if version != "" {
		name, what = storage.VersionID(c.Package, version), "version "+version+" of "+what
		if pkg, err = a.tx.Get(storage.VersionKey(c.Package, version)); err != nil {
			return nil, err
		}
		if pkg == nil {
			return a.rejectionOfField(model.CodeNotFound, "package_version", "%s does not exist", what), nil
		}
		if bytes.Contains(c.Document, storage.PinnedClassMark) { // the rollback brings its own class
			return nil, nil
		}
	}
	declared, err := declaredClasses.Of(name, pkg)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read package %s: %w", name, err)
	case declared[c.Class]:
		return nil, nil
	case version != "":
		return a.rejectionOfField(model.CodeInvalid, "class_key", "%s has no class %q", what, c.Class), nil
	}
	return a.rejectionOfField(model.CodeInvalid, "class_key", "package %q has no class %q", c.Package, c.Class), nil
}

// raiseFormatFor shuts out the releases that would mishandle a deployment's document.
func (a *applier) raiseFormatFor(document []byte) (err error) {
	switch {
	case bytes.Contains(document, storage.GroupMark):
		_, err = a.raiseFormatTo(storage.OlderEventsFormat)
	case bytes.Contains(document, storage.PinnedClassMark):
		_, err = a.raiseFormatTo(storage.PinnedClassFormat)
	case bytes.Contains(document, storage.EverywhereMark):
		_, err = a.raiseFormatTo(storage.SitesFormat)
	}
	return err
}

// checkOwner enforces that a deployment stays with its package. A deployment whose package is gone
// has no owner.
func (a *applier) checkOwner(c storage.PutDeployment, old stored) (*storage.Result, error) {
	terms, err := deploymentTerms(old.raw)
	if err != nil {
		return nil, fmt.Errorf("read deployment %s: %w", c.Key, err)
	}
	if terms.pkg == c.Package {
		return nil, nil
	}
	owner, err := a.tx.Get(storage.PackageKey(terms.pkg))
	if err != nil || owner == nil {
		return nil, err
	}
	return a.rejectionOfField(model.CodeConflict, "package_name", "deployment %q belongs to package %q, not to %q", c.Key, terms.pkg, c.Package), nil
}

// reindexDeployment moves the index entries of a deployment to new terms.
func (a *applier) reindexDeployment(name string, old stored, packages, environments []string) error {
	var before deploymentIndexTerms
	if old.exists() {
		var err error
		if before, err = deploymentTerms(old.raw); err != nil {
			return fmt.Errorf("read deployment %s: %w", name, err)
		}
	}
	var beforePackages []string
	if before.pkg != "" {
		beforePackages = []string{before.pkg}
	}
	if err := a.reindex(storage.ByPackage, name, beforePackages, packages); err != nil {
		return err
	}
	return a.reindex(storage.ByEnvironment, name, before.environments, environments)
}

func (a *applier) deleteDeployment(p storage.Proposal, c storage.DeleteDeployment) (storage.Result, error) {
	old, err := a.load(storage.DeploymentKey(c.Key))
	if err != nil {
		return storage.Result{}, err
	}
	if rejected := a.checkProject(old, subject{"deployment", c.Key}); rejected != nil {
		return *rejected, nil
	}
	if rejected := a.checkDelete(old, c.IfMatch, subject{"deployment", c.Key}); rejected != nil {
		return *rejected, nil
	}
	if _, deleting := cutDeletionMark(old.observed); deleting {
		return a.unchanged(old), nil
	}
	if storage.DeploymentGuards(old.user).Protected && !a.mayRelease(old.project) {
		return *a.needsReleaser(c.Key), nil
	}
	return a.markDeleted(c.Key, p.At)
}

// markDeleted starts the deletion of a live deployment. Intent is recorded before any call to a
// CRM, so a deployment without unit records runs nowhere, and is forgotten at once.
func (a *applier) markDeleted(name string, at time.Time) (storage.Result, error) {
	old, err := a.load(storage.DeploymentKey(name))
	if err != nil {
		return storage.Result{}, err
	}
	if err := a.unpin(name, old); err != nil {
		return storage.Result{}, err
	}
	units, err := storage.HoldsPrefix(a.tx, storage.UnitsOf(name))
	if err != nil {
		return storage.Result{}, err
	}
	if !units {
		return storage.Result{Index: a.index, Outcome: storage.Deleted}, a.forget(name, old)
	}
	mark := append(at.UTC().AppendFormat([]byte(deletionMark), time.RFC3339Nano), '"')
	stamp := a.nextStamp(old, at)
	document := build(stamp, old.project, joinMembers(mark, a.noteRequest(old.observed, stamp.Generation)), old.user)
	result := storage.Result{Index: a.index, Outcome: storage.Deleted, ResourceVersion: stamp.ResourceVersion, Generation: stamp.Generation}
	return result, a.put(storage.KindDeployment, name, storage.DeploymentKey(name), document)
}

// forget removes a deployment with its index entries, its revisions and its publications. Its events remain.
func (a *applier) forget(name string, old stored) error {
	if err := a.countRemoval(storage.KindDeployment, old); err != nil {
		return err
	}
	if err := a.reindexDeployment(name, old, nil, nil); err != nil {
		return err
	}
	if err := a.removeRevisions(name); err != nil {
		return err
	}
	if err := a.removePublications(name); err != nil {
		return err
	}
	return a.remove(storage.KindDeployment, name, storage.DeploymentKey(name))
}

// deletionMark is the first observed member of a deployment that is being
// deleted. The store writes it, the dispatcher's observations do not touch it.
const deletionMark = `"deletion_requested_at":"`

// cutDeletionMark returns the observed members without the mark, and whether it
// was there.
func cutDeletionMark(observed []byte) (rest []byte, marked bool) {
	after, marked := bytes.CutPrefix(observed, []byte(deletionMark))
	if !marked {
		return observed, false
	}
	end := bytes.IndexByte(after, '"')
	return bytes.TrimPrefix(after[end+1:], []byte(",")), true
}

func joinMembers(a, b []byte) []byte {
	if len(a) == 0 || len(b) == 0 {
		return append(a[:len(a):len(a)], b...)
	}
	return append(append(a[:len(a):len(a)], ','), b...)
}

// deploymentIndexTerms are the index terms of a stored deployment, and its class.
type deploymentIndexTerms struct {
	pkg, class   string
	environments []string
}

// deploymentTerms reads the head of a stored deployment.
func deploymentTerms(document []byte) (deploymentIndexTerms, error) {
	var terms deploymentIndexTerms
	err := members(document, func(name string, value jsontext.Value) (more bool, err error) {
		switch name {
		case "package_name":
			err = json.Unmarshal(value, &terms.pkg)
		case "class_key":
			err = json.Unmarshal(value, &terms.class)
		case "target_envs":
			terms.environments, err = sortedTexts(value)
		}
		return name != "nfr_requirements", err
	})
	return terms, err
}
