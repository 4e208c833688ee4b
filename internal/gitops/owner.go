package gitops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// A document (a package, deployment or cluster in the control plane) has one owner: the oldest Kubernetes resource that
// describes it and is not being deleted. Only the owner writes the document, and lists it in the owner's status. A
// former owner keeps the document listed until the next owner lists it, and deletes the document if there is no next
// owner. Reconciling one resource never writes the status of another.

// concerned returns the resources that describe a document or list it in their status, oldest first.
func (c *controller) concerned(id string) []*unstructured.Unstructured {
	var all []*unstructured.Unstructured
	for _, store := range c.stores {
		found, _ := store.GetIndexer().ByIndex(byDocument, id) // this index always exists
		for _, object := range found {
			all = append(all, object.(*unstructured.Unstructured))
		}
	}
	slices.SortFunc(all, byAge)
	return all
}

// byAge orders resources, the oldest first.
func byAge(a, b *unstructured.Unstructured) int {
	created, other := a.GetCreationTimestamp(), b.GetCreationTimestamp()
	if d := created.Compare(other.Time); d != 0 {
		return d
	}
	return slices.Compare([]string{a.GetNamespace(), a.GetKind(), a.GetName()}, []string{b.GetNamespace(), b.GetKind(), b.GetName()})
}

// others is like concerned, but omits two kinds of resources: this one, whose cached copy may be stale, and those of
// other projects, which can't touch the document. A cluster belongs to no project, so for a cluster the resources of
// all projects are included.
func (r *resource) others(id string) []*unstructured.Unstructured {
	return slices.DeleteFunc(r.c.concerned(id), func(o *unstructured.Unstructured) bool {
		return o.GetUID() == r.object.GetUID() ||
			r.c.Namespaces[o.GetNamespace()] != r.c.Namespaces[r.item.namespace] && !strings.HasPrefix(id, "cluster/")
	})
}

// wants reports whether a resource describes a document and is not being deleted.
func wants(o *unstructured.Unstructured, id string) bool {
	return o.GetDeletionTimestamp() == nil && slices.Contains(documentsOf(o), id)
}

// otherOwner returns the owner of a document, or nil if it is this resource or there is none.
func (r *resource) otherOwner(id string) *unstructured.Unstructured {
	for _, o := range r.others(id) {
		if wants(o, id) && (byAge(o, r.object) < 0 || !wants(r.object, id)) {
			return o
		}
	}
	return nil
}

// takeOver adds to this resource's status the documents that it inherits from former owners. Those documents are then
// deleted with this resource, even if this resource never manages to write them.
func (r *resource) takeOver(ctx context.Context) error {
	next := r.status
	for _, id := range documentsOf(r.object) {
		kind, name, _ := strings.Cut(id, "/")
		leaves := func(o *unstructured.Unstructured) bool { return !wants(o, id) && slices.Contains(writtenBy(o), id) }
		if r.written(kind, name) == nil && r.otherOwner(id) == nil && slices.ContainsFunc(r.others(id), leaves) {
			next.Written = append(next.Written, OwnedDocument{Kind: kind, Name: name})
		}
	}
	return r.save(ctx, next)
}

// yield removes from the set the documents that other resources own, and returns a message about each of those owners.
func (r *resource) yield(set *manifest.Set) (owners []string) {
	owned := func(id string) bool {
		o := r.otherOwner(id)
		if o != nil {
			owners = append(owners, fmt.Sprintf("%s %s/%s, which is older, describes %s", o.GetKind(), o.GetNamespace(), o.GetName(), id))
		}
		return o != nil
	}
	set.Clusters = slices.DeleteFunc(set.Clusters, func(c model.Cluster) bool { return owned("cluster/" + c.Name) })
	set.Packages = slices.DeleteFunc(set.Packages, func(p model.Package) bool { return owned("package/" + p.Name) })
	set.Deployments = slices.DeleteFunc(set.Deployments, func(d model.Deployment) bool { return owned("deployment/" + d.Key) })
	return owners
}

// writtenBy returns the documents that a resource's status lists, as KIND/NAME.
func writtenBy(o *unstructured.Unstructured) (ids []string) {
	written, _, _ := unstructured.NestedSlice(o.Object, "status", "written") // a new resource has none
	for _, entry := range written {
		w, _ := entry.(map[string]any)
		ids = append(ids, fmt.Sprintf("%v/%v", w["kind"], w["name"]))
	}
	return ids
}
