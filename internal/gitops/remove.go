package gitops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// prune handles the documents (packages, deployments and clusters in the control plane) that the Kubernetes resource
// has written but no longer describes. Each is handed over to another resource that describes it, or else deleted after
// the grace period. The results are those of retire.
func (r *resource) prune(ctx context.Context) (left []OwnedDocument, again time.Duration, err error) {
	for _, id := range documentsOf(r.object) {
		r.c.forget(r.timer(id))
	}
	dropped := slices.DeleteFunc(r.dropped(), func(w OwnedDocument) bool {
		// An OPackage that now has only deployments no longer describes its package, but still needs it, so the package
		// is kept.
		return w.Kind != "deployment" && (r.keepsDocuments() || w.Name == fmt.Sprint(r.spec["name"]))
	})
	return r.retire(ctx, dropped, r.c.GracePeriod)
}

// timer returns the key under which controller.dropped records since when this resource has no longer described the
// document id.
func (r *resource) timer(id string) string { return string(r.object.GetUID()) + " " + id }

func (r *resource) keepsDocuments() bool { return r.object.GetAnnotations()[onDelete] == "keep" }

// takeOverPause applies when a resource hands a document over to another resource. It is the delay before the first
// resource checks whether the new owner has listed the document in its status.
const takeOverPause = time.Second

// retire hands each document over to its next owner, which is another resource that describes it. It deletes the
// documents that have no next owner after the grace period. left holds the documents that this resource's status must
// still list, even after an error. again is how soon to check them again.
func (r *resource) retire(ctx context.Context, documents []OwnedDocument, grace time.Duration) (left []OwnedDocument, again time.Duration, err error) {
	// Sort by kind. That puts deployments before packages, which is needed because a package can't be deleted while it
	// has deployments.
	slices.SortStableFunc(documents, func(a, b OwnedDocument) int { return strings.Compare(a.Kind, b.Kind) })
	for _, w := range documents {
		gone, pause := false, maxRetryDelay
		switch owner, rest := r.otherOwner(w.id()), grace-r.c.droppedFor(r.timer(w.id())); {
		case owner != nil:
			gone, pause = slices.Contains(writtenBy(owner), w.id()), takeOverPause
			r.c.queue.Add(item{owner.GetKind(), owner.GetNamespace(), owner.GetName()})
		case rest > 0:
			pause = rest
		case err == nil && (len(left) == 0 || left[0].Kind == w.Kind):
			if gone, err = r.delete(ctx, w); err == nil {
				w.SourceGeneration = deletionRequested
			}
			if gone && r.object.GetDeletionTimestamp() == nil {
				r.record(ctx, "Deleted", w.id()+" is deleted: this resource does not describe it any more")
			}
		}
		if gone {
			r.c.forget(r.timer(w.id()))
			continue
		}
		left, again = append(left, w), sooner(again, pause)
		r.c.setRefused(r.item, true)
	}
	return left, again, err
}

// delete deletes a document, and reports whether it is gone.
func (r *resource) delete(ctx context.Context, w OwnedDocument) (gone bool, err error) {
	switch w.Kind {
	case "deployment":
		return r.undeploy(ctx, w.Name, r.packageOf(w.Name))
	case "package":
		_, err = r.api.DeletePackage(ctx, w.Name, client.WriteOptions{})
	default:
		_, err = r.api.DeleteCluster(ctx, w.Name, client.WriteOptions{})
	}
	if err != nil && !client.IsNotFound(err) {
		return false, fmt.Errorf("delete %s: %w", w.id(), err)
	}
	return true, nil
}

// sooner returns the shorter of two durations, where 0 means never.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 {
		return b
	}
	return min(a, b)
}

// droppedFor returns the time since a document stopped being described.
func (c *controller) droppedFor(key string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since, known := c.dropped[key]
	if !known {
		since = time.Now()
		c.dropped[key] = since
	}
	return time.Since(since)
}

func (c *controller) forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.dropped, key)
}

// undeploy deletes a deployment, and reports whether this resource is done with it, normally because its last unit is
// gone. In two cases the deployment belongs to somebody else, so undeploy leaves it alone and returns true: if pkg is
// given and the deployment belongs to another package, or if it was written again after this resource deleted it.
func (r *resource) undeploy(ctx context.Context, key, pkg string) (gone bool, err error) {
	d, err := r.api.GetDeployment(ctx, key)
	if client.IsNotFound(err) || err == nil && pkg != "" && d.PackageName != pkg {
		return true, nil
	}
	if err == nil && d.DeletionRequestedAt == nil {
		if w := r.written("deployment", key); w != nil && w.SourceGeneration == deletionRequested {
			return true, nil
		}
		_, err = r.api.DeleteDeployment(ctx, key, client.WriteOptions{})
	}
	if client.IsNotFound(err) {
		return true, nil
	}
	return false, err
}

// deletionShare shortens the grace period for a resource that is being deleted: its documents are kept for GracePeriod
// / deletionShare. Another resource may have just started to describe them, and the watch may report that late.
const deletionShare = 10

// remove deletes the documents of a resource that is being deleted, and then removes its finalizer.
func (r *resource) remove(ctx context.Context) (time.Duration, error) {
	r.c.setRefused(r.item, false)
	if !r.hasFinalizer() {
		return 0, nil
	}
	if r.keepsDocuments() {
		return 0, r.letGo(ctx, "the documents stay, as its annotation says")
	}
	undefined, err := r.c.isCRDDeleted(ctx, r.item.kind)
	if err != nil {
		return tryAgain, r.writeConditions(ctx, r.status, isFalse(reasonDeleting, err.Error()), finding{}, true)
	}
	if undefined {
		return 0, r.letGo(ctx, "the documents stay: the resource definition is being deleted, not just this resource")
	}
	documents, err := r.own(ctx)
	if err != nil {
		return r.fail(ctx, r.status, err)
	}
	next := r.status
	var again time.Duration
	next.Written, again, err = r.retire(ctx, documents, r.c.GracePeriod/deletionShare)
	switch {
	case model.CodeOf(err) == model.CodeConflict:
		return tryAgain, r.writeConditions(ctx, next, isFalse(reasonDeleting, "waits: "+problemsOf(err)), finding{}, false)
	case err != nil:
		return r.fail(ctx, next, err)
	case len(next.Written) == 0:
		return 0, r.ensureFinalizer(ctx, false)
	}
	why := "checking whether another resource takes over its documents"
	if i := slices.IndexFunc(next.Written, func(w OwnedDocument) bool { return w.SourceGeneration == deletionRequested }); i >= 0 {
		why = "waiting for the last unit of " + next.Written[i].id()
	}
	return again, r.writeConditions(ctx, next, isFalse(reasonDeleting, why), finding{}, false)
}

// own returns the documents that the resource has written. Normally the status lists them. But the controller may have
// stopped between writing a document and listing it, so own also includes unlisted documents that match the resource's
// spec. It looks for those only at the start of the resource's deletion, because a document that appears later was
// written by somebody else.
func (r *resource) own(ctx context.Context) ([]OwnedDocument, error) {
	listed := slices.Clone(r.status.Written)
	set, err := ParseSpec(r.item.kind, r.spec)
	if err != nil || r.retiring() {
		return listed, nil //nolint:nilerr // nothing was written from an invalid spec
	}
	documents, err := r.compare(ctx, &set)
	if model.CodeOf(err) == model.CodeForbidden {
		return listed, nil // without access, it cannot have been written
	}
	for _, f := range documents {
		if f.exists && !f.write && r.written(f.kind, f.name) == nil && r.otherOwner(f.id()) == nil {
			listed = append(listed, OwnedDocument{Kind: f.kind, Name: f.name})
		}
	}
	return listed, err
}

// retiring reports whether the resource's deletion is already under way. The status then lists exactly the documents
// that the deletion still waits for.
func (r *resource) retiring() bool {
	stalled := meta.FindStatusCondition(r.status.Conditions, ConditionStalled)
	return stalled != nil && stalled.Status == metav1.ConditionFalse && stalled.Reason == reasonDeleting
}

// packageOf returns a deployment's package according to the resource, or "" if the resource names
// none.
func (r *resource) packageOf(key string) string {
	set, err := ParseSpec(r.item.kind, r.spec)
	if err != nil {
		return ""
	}
	for _, d := range set.Deployments {
		if d.Key == key {
			return d.PackageName
		}
	}
	return ""
}

// letGo lets the resource be deleted, and keeps its documents.
func (r *resource) letGo(ctx context.Context, why string) error {
	r.record(ctx, "Released", why)
	return r.ensureFinalizer(ctx, false)
}

var definitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// isCRDDeleted reports whether the CustomResourceDefinition of a kind is gone or being deleted, which deletes all its
// resources too.
func (c *controller) isCRDDeleted(ctx context.Context, kind string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resource := resourceOf(kind)
	definition, err := c.Kubernetes.Resource(definitions).Get(ctx, resource.GroupResource().String(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("nothing is deleted until it is certain that the definition %s stays: %w", resource.GroupResource(), err)
	}
	return definition.GetDeletionTimestamp() != nil, nil
}
