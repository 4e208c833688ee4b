package web

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// StoredDocuments adapts a storage.Reader to the interface manifest.Stored.
type StoredDocuments struct{ storage.Reader }

// GetCluster implements manifest.Stored.
func (s StoredDocuments) GetCluster(_ context.Context, name string) (model.Cluster, error) {
	return ReadStored(s, storage.ClusterKey(name), model.ParseCluster)
}

// GetPackage implements manifest.Stored.
func (s StoredDocuments) GetPackage(_ context.Context, name string) (model.Package, error) {
	return ReadStored(s, storage.PackageKey(name), model.ParsePackage)
}

// GetDeployment implements manifest.Stored.
func (s StoredDocuments) GetDeployment(_ context.Context, key string) (model.Deployment, error) {
	return ReadStored(s, storage.DeploymentKey(key), model.ParseDeployment)
}

// ReadStored parses the document under a key.
func ReadStored[T any](r storage.Reader, key []byte, parse func([]byte) (T, error)) (v T, err error) {
	document, err := r.Get(key)
	switch {
	case err != nil:
		return v, err
	case document == nil:
		return v, model.Errorf(model.CodeNotFound, "%s does not exist", key)
	}
	return parse(bytes.Clone(document))
}

// WaitForClusterView waits until this node's in-memory view of the clusters reflects the given log index.
func (rq Request) WaitForClusterView(index uint64) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	if err := rq.Node.Clusters.WaitFor(ctx, index); err != nil {
		return &model.Error{Code: model.CodeUnavailable, Message: "this node's view of the clusters is behind", Err: err}
	}
	return nil
}

// inspectTimeout is how long a node has to return diagnostics, in addition to the duration that the request asks for
// (Question.Duration).
const inspectTimeout = 30 * time.Second

// Inspect fetches the diagnostics that question selects from the given node, or from this node if node is "".
func (rq Request) Inspect(node string, question diagnosis.Question) ([]byte, error) {
	if rq.Node.Inspect == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node does not support diagnostics")
	}
	patience := inspectTimeout
	if question.Topic != diagnosis.AboutLogLevel {
		patience += question.Duration
	}
	ctx := rq.TimeoutContext(patience)
	defer ctx.Release()
	return rq.Node.Inspect(ctx, node, question)
}

// DeploymentAndUnits reads a deployment that must exist, and its units.
func (rq Request) DeploymentAndUnits(key string) (d model.Deployment, units []model.UnitStatus, err error) {
	return rq.deploymentAndUnits(key, "")
}

func (rq Request) deploymentAndUnits(key, cluster string) (d model.Deployment, units []model.UnitStatus, err error) {
	var found bool
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		units = nil
		if d, found, err = ReadDeployment(r, key); err != nil || !found {
			return err
		}
		if cluster != "" {
			units, err = storage.DecodeUnitsIn(r, key, cluster)
		}
		if err == nil && !slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Phase != model.UnitDeleting }) {
			units, err = storage.DecodeUnits(r, key)
		}
		return err
	})
	if err == nil && !found {
		err = DeploymentMissing(key) // outside the view, which sets the read headers only if it succeeds
	}
	return d, units, err
}

// AuthorizedDeployment returns the deployment named in the path and its units, if the caller has the route's permission
// in the deployment's project. It is for requests that act directly on Kubernetes. For other writes the store checks
// the project when it commits the command, but these requests commit nothing.
func (rq Request) AuthorizedDeployment() (d model.Deployment, units []model.UnitStatus, err error) {
	return rq.AuthorizedDeploymentInCluster("")
}

// AuthorizedDeploymentInCluster is like AuthorizedDeployment, but returns only the units in the given cluster.
// Otherwise, if a client sent one request for each site, every request would read the units of all sites. If that
// cluster has no unit, or only units that are being deleted, the method returns all units.
func (rq Request) AuthorizedDeploymentInCluster(cluster string) (d model.Deployment, units []model.UnitStatus, err error) {
	key, err := rq.PathParam("key")
	if err != nil {
		return d, nil, err
	}
	if d, units, err = rq.deploymentAndUnits(key, cluster); err != nil {
		return d, nil, err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	now := rq.Authorization() // the caller's rights may have changed in this view
	if err := rq.AuthorizeForDeployment(ctx, &now, &d); err != nil {
		return d, nil, err
	}
	project := cmp.Or(d.Project, model.DefaultProject)
	if wanted := rq.Ctx.Request.Header.Peek(HeaderProject); rq.Route.Verb == access.Write && len(wanted) > 0 && string(wanted) != project {
		return d, nil, model.Errorf(model.CodeForbidden, "deployment %q is in project %s, and the request is limited to %s by --project, OPRC_PROJECT or the header %s",
			key, project, Printable(wanted), HeaderProject)
	}
	if rq.Node.Kubernetes == nil {
		return d, nil, model.Errorf(model.CodeConflict, "this node has no access to Kubernetes")
	}
	return d, units, nil
}

// AuthorizeForDeployment checks that the caller still has the permission that the route requires, in the project of a
// deployment.
func (rq Request) AuthorizeForDeployment(ctx context.Context, now *Authorization, d *model.Deployment) error {
	if err := now.Check(ctx); err != nil {
		return err
	}
	project := cmp.Or(d.Project, model.DefaultProject)
	if c := now.Caller; c != nil && AuthMode(rq) == config.AuthEnforce && !(c.Rights|c.Projects[project]).Has(rq.Route.Resource, rq.Route.Verb) {
		rq.Node.Counters.Refusals[RefusalNoPermission].Inc()
		return model.Errorf(model.CodeForbidden, "this needs the role %[1]s in project %[2]s: an admin can give it (oprc-pm access grant %[1]s %[3]s --project %[2]s)",
			access.LowestRoleWith(rq.Route.Resource, rq.Route.Verb), project, shell.Quote(c.Principal))
	}
	return nil
}

// DeploymentMissing returns the error for a deployment that does not exist.
func DeploymentMissing(key string) error {
	return model.Errorf(model.CodeNotFound, "deployment %q does not exist", key)
}

// ReadDeployment reads a deployment's document.
func ReadDeployment(r storage.Reader, key string) (d model.Deployment, found bool, err error) {
	doc, err := r.Get(storage.DeploymentKey(key))
	if err != nil || doc == nil {
		return d, false, err
	}
	d, err = model.ParseDeployment(doc)
	return d, true, err
}

// ExistingDeployment is ReadDeployment for a deployment that must exist.
func ExistingDeployment(r storage.Reader, key string) (model.Deployment, error) {
	d, found, err := ReadDeployment(r, key)
	if err == nil && !found {
		err = DeploymentMissing(key)
	}
	return d, err
}

// PackageMissing rewords the error of a read that has not found a package. It returns other errors as they are.
func PackageMissing(name string, err error) error {
	if model.CodeOf(err) != model.CodeNotFound {
		return err
	}
	return model.Errorf(model.CodeNotFound, "package %q does not exist", name)
}
