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

// prune retires the documents that the resource has written and has not described for the grace
// period. For its results see retire.
func (r *resource) prune(ctx context.Context) (left []Written, again time.Duration, err error) {
	for _, id := range documentsOf(r.object) {
		r.c.forget(r.timer(id))
	}
	dropped := slices.DeleteFunc(r.dropped(), func(w Written) bool {
		// An OPackage with only deployments in it leaves its package to others, and still needs it.
		return w.Kind != "deployment" && (r.keepsDocuments() || w.Name == fmt.Sprint(r.spec["name"]))
	})
	return r.retire(ctx, dropped, r.c.Grace)
}

// timer is the key of a document in controller.dropped.
func (r *resource) timer(id string) string { return string(r.object.GetUID()) + " " + id }

func (r *resource) keepsDocuments() bool { return r.object.GetAnnotations()[onDelete] == "keep" }

// takeOverPause is after how long a resource looks whether the next owner has listed a document.
const takeOverPause = time.Second

// retire leaves documents to their next owner, and deletes those that find none within the grace
// period. left are those that the status must still list, also after an error; again is when to
// look at them.
func (r *resource) retire(ctx context.Context, documents []Written, grace time.Duration) (left []Written, again time.Duration, err error) {
	// By the alphabet deployments come before their package, which can't go before them.
	slices.SortStableFunc(documents, func(a, b Written) int { return strings.Compare(a.Kind, b.Kind) })
	for _, w := range documents {
		gone, pause := false, latest
		switch owner, rest := r.otherOwner(w.id()), grace-r.c.droppedFor(r.timer(w.id())); {
		case owner != nil:
			gone, pause = slices.Contains(writtenBy(owner), w.id()), takeOverPause
			r.c.queue.Add(item{owner.GetKind(), owner.GetNamespace(), owner.GetName()})
		case rest > 0:
			pause = rest
		case err == nil && (len(left) == 0 || left[0].Kind == w.Kind):
			if gone, err = r.delete(ctx, w); err == nil {
				w.From = goes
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
		r.c.note(r.item, true)
	}
	return left, again, err
}

// delete deletes a document, and tells whether it is gone.
func (r *resource) delete(ctx context.Context, w Written) (gone bool, err error) {
	switch w.Kind {
	case "deployment":
		return r.undeploy(ctx, w.Name, r.packageOf(w.Name))
	case "package":
		_, err = r.api.DeletePackage(ctx, w.Name, client.WriteOptions{})
	default:
		_, err = r.api.DeleteCluster(ctx, w.Name, client.WriteOptions{})
	}
	if err != nil && !client.NotFound(err) {
		return false, fmt.Errorf("delete %s: %w", w.id(), err)
	}
	return true, nil
}

// sooner is the smaller of two times; 0 is none.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 {
		return b
	}
	return min(a, b)
}

// droppedFor is for how long something is not described any more.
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

// undeploy deletes a deployment and tells whether its last unit is gone. One that belongs to
// another package than that, if one is given, is somebody else's by now, and so is one that was
// written again after it was deleted from here.
func (r *resource) undeploy(ctx context.Context, key, pkg string) (gone bool, err error) {
	d, err := r.api.GetDeployment(ctx, key)
	if client.NotFound(err) || err == nil && pkg != "" && d.PackageName != pkg {
		return true, nil
	}
	if err == nil && d.DeletionRequestedAt == nil {
		if w := r.written("deployment", key); w != nil && w.From == goes {
			return true, nil
		}
		_, err = r.api.DeleteDeployment(ctx, key, client.WriteOptions{})
	}
	if client.NotFound(err) {
		return true, nil
	}
	return false, err
}

// deletionShare of the grace period is how long the documents of a deleted resource stay. Another
// resource may have just begun to describe them, and its watch may tell that later.
const deletionShare = 10

// remove deletes the documents of a resource that is being deleted, and then lets it go.
func (r *resource) remove(ctx context.Context) (time.Duration, error) {
	r.c.note(r.item, false)
	if !r.held() {
		return 0, nil
	}
	if r.keepsDocuments() {
		return 0, r.letGo(ctx, "the documents stay, as its annotation says")
	}
	undefined, err := r.c.undefined(ctx, r.item.kind)
	if err != nil {
		return tryAgain, r.tell(ctx, r.status, isFalse(reasonDeleting, err.Error()), finding{}, true)
	}
	if undefined {
		return 0, r.letGo(ctx, "the documents stay: not this resource is deleted, but the definition of all")
	}
	documents, err := r.own(ctx)
	if err != nil {
		return r.fail(ctx, r.status, err)
	}
	next := r.status
	var again time.Duration
	next.Written, again, err = r.retire(ctx, documents, r.c.Grace/deletionShare)
	switch {
	case model.CodeOf(err) == model.CodeConflict:
		return tryAgain, r.tell(ctx, next, isFalse(reasonDeleting, "waits: "+problemsOf(err)), finding{}, false)
	case err != nil:
		return r.fail(ctx, next, err)
	case len(next.Written) == 0:
		return 0, r.hold(ctx, false)
	}
	why := "looks whether another resource goes on with its documents"
	if i := slices.IndexFunc(next.Written, func(w Written) bool { return w.From == goes }); i >= 0 {
		why = "waits for the last unit of " + next.Written[i].id()
	}
	return again, r.tell(ctx, next, isFalse(reasonDeleting, why), finding{}, false)
}

// own are the documents that the resource has written. If the program ended before it could list
// one, that one is as the resource says. This is asked when the deletion begins: a document that
// appears later is somebody else's.
func (r *resource) own(ctx context.Context) ([]Written, error) {
	listed := slices.Clone(r.status.Written)
	set, err := Read(r.item.kind, r.spec)
	if err != nil || r.retiring() {
		return listed, nil //nolint:nilerr // nothing was written from an invalid spec
	}
	documents, err := r.compare(ctx, &set)
	if model.CodeOf(err) == model.CodeForbidden {
		return listed, nil // what may not be touched was not written
	}
	for _, f := range documents {
		if f.exists && !f.write && r.written(f.kind, f.name) == nil && r.otherOwner(f.id()) == nil {
			listed = append(listed, Written{Kind: f.kind, Name: f.name})
		}
	}
	return listed, err
}

// retiring tells whether the status lists what the deletion of the resource still waits for.
func (r *resource) retiring() bool {
	stalled := meta.FindStatusCondition(r.status.Conditions, Stalled)
	return stalled != nil && stalled.Status == metav1.ConditionFalse && stalled.Reason == reasonDeleting
}

// packageOf is the package that the resource says a deployment is of; "": it does not say.
func (r *resource) packageOf(key string) string {
	set, err := Read(r.item.kind, r.spec)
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

// letGo lets the resource vanish without its documents.
func (r *resource) letGo(ctx context.Context, why string) error {
	r.record(ctx, "Released", why)
	return r.hold(ctx, false)
}

var definitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// undefined tells whether the definition of a kind is being deleted, and all resources with it.
func (c *controller) undefined(ctx context.Context, kind string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resource := resourceOf(kind)
	definition, err := c.Kubernetes.Resource(definitions).Get(ctx, resource.GroupResource().String(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("nothing is deleted before it is known that the definition %s stays: %w", resource.GroupResource(), err)
	}
	return definition.GetDeletionTimestamp() != nil, nil
}
