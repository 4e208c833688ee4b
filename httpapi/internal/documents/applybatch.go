package documents

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// readBatch reads a manifest.Batch: parsed documents and deletions, sent by the command line or GitOps. A client splits
// a large set of documents into several batches.
func (a *applyRequest) readBatch(body []byte) error {
	if err := json.Unmarshal(body, &a.Batch, json.RejectUnknownMembers(true)); err != nil {
		return web.InvalidField("body", "is no batch of this release: %v", err)
	}
	for i, document := range a.Documents {
		if err := a.addDocument(document); err != nil {
			return fmt.Errorf("documents[%d]: %w", i, err)
		}
	}
	a.Documents, a.unknown = nil, append(a.unknown, a.UnknownFields...)
	for _, name := range a.Prior.Targets {
		a.targets.Add(name, nil)
	}
	for i, d := range a.Deletions {
		isKnown := d.Kind == manifest.KindPackage || d.Kind == manifest.KindDeployment
		if !isKnown || web.CheckName(d.Name) != "" || a.describes(d.Kind, d.Name) {
			return web.InvalidField(fmt.Sprintf("deletions[%d]", i), "must name a package or a deployment that the batch does not store")
		}
	}
	return nil
}

func (a *applyRequest) addDocument(d manifest.Document) error {
	var m model.Manifest
	var name string
	var unknown []string
	var err error
	switch d.Kind {
	case manifest.KindCluster:
		m.Clusters = make([]model.Cluster, 1)
		m.Clusters[0], unknown, err = model.DecodeCluster(d.Body, model.JSON)
		name = m.Clusters[0].Name
	case manifest.KindPackage:
		m.Package = new(model.Package)
		*m.Package, unknown, err = model.DecodePackage(d.Body, model.JSON)
		name = m.Package.Name
	case manifest.KindVersion:
		m.Versions = make([]model.Package, 1)
		m.Versions[0], unknown, err = model.DecodeVersion(d.Body, model.JSON)
		name = m.Versions[0].VersionLabel()
	case manifest.KindDeployment:
		m.Deployments = make([]model.Deployment, 1)
		m.Deployments[0], unknown, err = model.DecodeDeployment(d.Body, model.JSON)
		name = m.Deployments[0].Key
	case manifest.KindRuntimeState:
		m.RuntimeStates = make([]model.RuntimeState, 1)
		m.RuntimeStates[0], unknown, err = model.DecodeRuntimeState(d.Body, model.JSON)
		name = m.RuntimeStates[0].Key
	default:
		return web.InvalidField("kind", "must be cluster, package, version, deployment or runtime-state")
	}
	id := d.Kind + "/" + name
	if m.Unrunnable = model.Unrunnable(err); err != nil && m.Unrunnable == nil {
		return err
	}
	if len(unknown) > 0 { // the sender knows the field, and relies on it
		return web.InvalidField(id+": "+unknown[0], "is not a known field; this node runs an older release than its client")
	}
	for i := range m.Unrunnable {
		m.Unrunnable[i].Path = id + ": " + m.Unrunnable[i].Path
	}
	a.Add(m)
	a.NotePrinted(id, d.Printed)
	a.functions.Add(m)
	a.at[id] = objectSource{generation: d.Generation, takeOver: d.TakeOver}
	return nil
}

// addDeletions adds the deletions of a batch to the prediction.
func (f *prediction) addDeletions(rq web.Request, a *applyRequest, r storage.Reader) error {
	if len(a.Deletions) == 0 {
		return nil
	}
	packages := a.PackagesByName()
	for _, d := range a.Deletions {
		if d.AnnounceOnly {
			f.leaving[d.Name] = true
			continue
		}
		one := predictedObject{kind: d.Kind, name: d.Name, outcome: storage.Deleted, deletion: manifest.DeletionDone}
		document, err := r.Get(one.key())
		switch {
		case err != nil:
		case document == nil:
			one.deletion = manifest.DeletionNotFound
		case d.Kind == manifest.KindPackage:
			one.command = storage.DeletePackage{Name: d.Name, Cascade: d.Cascade || rq.Node.LiveConfig.Load().DeleteCascade}
			one.hasDependants, err = hasDependants(r, d.Name)
		default:
			err = one.deleteDeployment(d, document, packages)
			f.leaving[d.Name] = one.command != nil
		}
		if err != nil {
			return err
		}
		f.objects = append(f.objects, one)
	}
	return nil
}

// hasDependants reports whether a package or a version of one depends on pkg.
func hasDependants(r storage.Reader, pkg string) (bool, error) {
	if found, err := storage.ByDependency.Holds(r, pkg); found || err != nil {
		return found, err
	}
	return storage.ByVersionDependency.Holds(r, pkg)
}

// deleteDeployment predicts the deletion of a stored deployment. packages are those that the batch stores.
func (f *predictedObject) deleteDeployment(d manifest.Deletion, document []byte, packages map[string]*model.Package) error {
	var present struct {
		PackageName string `json:"package_name"`
		ClassKey    string `json:"class_key"`
	}
	if err := storage.DecodeFields(document, &present); err != nil {
		return fmt.Errorf("read %s: %w", f.id(), err)
	}
	if d.Package != "" && d.Package != present.PackageName {
		f.deletion, f.owner = manifest.DeletionSkippedOtherPackage, strings.Clone(present.PackageName)
		return nil
	}
	f.command = storage.DeleteDeployment{Key: d.Name}
	if d.Package != "" {
		f.before = storage.ResourceVersion(document)
	}
	pkg := packages[present.PackageName]
	f.isEarly = pkg != nil && !slices.ContainsFunc(pkg.Classes, func(c model.Class) bool { return c.Key == present.ClassKey })
	return nil
}

// stampOf returns the resource version and the generation of a stored deployment, and whether it is being deleted.
func stampOf(r storage.Reader, key string) (_ storage.Stamp, isDeleting bool, _ error) {
	document, err := r.Get(storage.DeploymentKey(key))
	if err != nil {
		return storage.Stamp{}, false, err
	}
	system, _, _ := bytes.Cut(document, []byte("\n"))
	stamp, err := storage.ReadStamp(document)
	return stamp, bytes.Contains(system, deletionMark), err
}

// afterEarlier is for the dry run of a set that is split into several batches, where the earlier batches are not stored
// yet. It returns an overlay of r in which their packages exist, with their new dependencies. Those batches have
// already been checked, so a rejection here is ignored.
func (a *applyRequest) afterEarlier(rq web.Request, r storage.Reader) storage.Reader {
	if len(a.Prior.Packages) == 0 {
		return r
	}
	after, machine := overlay.New(r), rq.Node.NewMachine()
	for _, p := range a.Prior.Packages {
		put, err := storage.NewPutPackage(model.Package{Name: p.Name, Dependencies: p.Dependencies}, storage.Upsert, 0)
		if err != nil || web.CheckName(p.Name) != "" {
			continue
		}
		put.Force = true
		request := storage.Request{Command: put}
		if stored, _ := after.Get(storage.PackageKey(p.Name)); stored == nil { // a stored one keeps its project
			request.From.Projects, _ = rq.ProjectLimit(put)
		}
		_, _, _ = machine.Apply(after, rq.Node.Store.Status().AppliedIndex+1, 0, []storage.Proposal{{Request: request, At: rq.Ctx.Time()}})
	}
	return after
}

// tryInProjects is the last check of a set of documents before any of them is stored. It tries the changes on the state
// of all projects, including the projects that the caller may not see and the changes of earlier batches. That finds
// names that other projects have taken, and usage beyond a project's limits. Its errors reveal nothing that the real
// write would not reveal.
func (f *prediction) tryInProjects(rq web.Request, a *applyRequest) error {
	if len(f.changes(checkNoVersions)) == 0 {
		return nil
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	_, err := rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale, MinIndex: f.index}, func(r storage.Reader) error {
		if hasProjects, err := storage.CountsUsage(r); err != nil || !hasProjects {
			return err
		}
		earlier := overlay.New(a.afterEarlier(rq, r))
		for project, usage := range a.Prior.Usage {
			if err := storage.PutUsage(earlier, project, usage); err != nil {
				return err
			}
		}
		after, err := f.try(rq, a, earlier)
		if err != nil {
			return err
		}
		return f.readUsage(after)
	})
	return f.explainProject(rq, err)
}

// readUsage reads, for each project that the batch writes to, how much of its limits the project uses in the state
// after the write.
func (f *prediction) readUsage(after storage.Reader) error {
	f.usage = map[string]model.ProjectUsage{}
	for i := range f.objects {
		one := &f.objects[i]
		if one.outcome == storage.Unchanged || one.deletion != "" || one.kind == manifest.KindCluster {
			continue
		}
		document, err := after.Get(one.key())
		if err != nil {
			return err
		}
		project := storage.ProjectOf(document)
		if _, isRead := f.usage[project]; !isRead {
			if f.usage[project], err = storage.ReadUsage(after, project); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteDeletion adds a deleted package or deployment to the request's audit record, which otherwise lists only the
// stored documents.
func noteDeletion(rq web.Request, c change) {
	switch c.command.(type) {
	case storage.DeletePackage, storage.DeleteDeployment:
		documents, _ := rq.Ctx.UserValue(web.AuditDocumentsKey{}).([]string)
		rq.Ctx.SetUserValue(web.AuditDocumentsKey{}, append(documents, c.what+" (deleted)"))
	}
}
