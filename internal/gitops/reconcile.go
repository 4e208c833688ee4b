package gitops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// sync writes the documents (packages, deployments and clusters) that the Kubernetes resource describes to the control
// plane, and records the outcome in the resource's status. It returns the time until the next reconcile, as
// controller.reconcile does.
func (r *resource) sync(ctx context.Context) (time.Duration, error) {
	if err := r.ensureFinalizer(ctx, true); err != nil {
		return 0, err
	}
	if err := r.takeOver(ctx); err != nil {
		return 0, err
	}
	r.c.setRefused(r.item, false)
	set, unknown, err := parseSpec(r.item.kind, r.spec)
	if err != nil {
		return 0, r.writeConditions(ctx, r.status, isFalse(reasonInvalid, problemsOf(err)), finding{}, true)
	}
	owners := r.yield(&set)
	documents, wrote, err := r.applyChanges(ctx, set, unknown)
	next := r.status
	if documents != nil {
		next.Written = writtenAfter(r, documents, wrote)
	}
	if err != nil && !client.IsDeployedClassConflict(err) {
		if documents != nil {
			next.Written = append(next.Written, r.dropped()...)
		}
		return r.fail(ctx, next, err)
	}
	// Delete the documents that the resource no longer describes, even if the server has refused the package for
	// removing a class that is still deployed. The resource may have dropped both the class and its deployment, and
	// then the deployment must go first.
	left, again, unpruned := r.prune(ctx)
	next.Written = append(next.Written, left...)
	if err != nil && unpruned == nil && len(left) > 0 {
		r.c.setRefused(r.item, true)
		return again, r.writeConditions(ctx, next, isFalse(reasonProgressing, "waiting until the documents that this resource dropped are deleted: "+problemsOf(err)), finding{}, false)
	}
	if err = cmp.Or(err, unpruned); err != nil {
		return r.fail(ctx, next, err)
	}
	next.Class, next.Clusters, next.Revision = r.columns(documents)

	synced, ready := isTrue(reasonSynced, shortened(r.item.kind, r.spec)), isTrue(reasonSynced, "")
	for _, f := range documents {
		if f.rolledBack {
			r.c.setRefused(r.item, true) // another resource may bring the fixed package later
			synced = isFalse(reasonRolledBack, fmt.Sprintf("%s was rolled back to revision %d, and stays there until this resource changes to another version of it", f.id(), f.deployment.Rollout.ReturnTo))
		}
		if ready.status == "True" {
			ready = f.ready
		}
	}
	if len(owners) > 0 {
		synced = isFalse(reasonOwned, strings.Join(owners, "; "))
	}
	return again, r.writeConditions(ctx, next, synced, ready, synced.status != "True")
}

// attempts is how often a write is tried when it conflicts with concurrent changes.
const attempts = 10

// applyChanges writes the documents in wanted that differ from the stored ones, and retries on conflicts. It returns
// the resulting state of the documents, and what was written. After an error, it returns their last seen state (nil if
// never seen), and what may have been written.
func (r *resource) applyChanges(ctx context.Context, wanted manifest.Set, unknown []manifest.UnknownField) (documents []documentState, wrote map[string]OwnedDocument, err error) {
	wrote = map[string]OwnedDocument{}
	for range attempts {
		// Work on a copy, because compare adds the stored manual state (paused rollouts, cordoned or draining clusters)
		// to the set, and each attempt must read that state anew.
		set := wanted
		set.Clusters, set.Deployments = slices.Clone(wanted.Clusters), slices.Clone(wanted.Deployments)
		var seen []documentState
		if seen, err = r.compare(ctx, &set); err != nil {
			break
		}
		var lifted []model.Deployment
		if lifted, err = r.resolveGroupRollbacks(ctx, &set, seen); err != nil {
			break
		}
		documents = seen
		// A misspelled field changes no document, but is sent anyway, so that the server can refuse it.
		if len(unknown) == 0 && !slices.ContainsFunc(documents, func(f documentState) bool { return f.write }) {
			break
		}
		if err = r.write(ctx, set, documents, lifted, unknown, wrote); err == nil {
			unknown = nil
		} else if model.CodeOf(err) != model.CodeFailedPrecondition {
			break
		}
	}
	return documents, wrote, err
}

// writtenAfter returns the new value of Status.Written, the list of the resource's documents, after an attempt to write
// them. If the write was refused, the documents that were written earlier stay listed. The controller needs those
// entries to leave a rollback of such a document in place, and to delete the document when the resource no longer
// describes it.
func writtenAfter(r *resource, documents []documentState, wrote map[string]OwnedDocument) []OwnedDocument {
	var all []OwnedDocument
	for _, f := range documents {
		last := r.written(f.kind, f.name)
		now, written := wrote[f.id()]
		switch {
		case f.write && written:
			all = append(all, now)
		case last != nil && !written && (f.write || f.rolledBack || last.SourceGeneration == r.object.GetGeneration()):
			kept := *last
			if !f.write && kept.Generation == f.generation {
				kept.Created = f.created // earlier releases did not record it
			}
			all = append(all, kept)
		case !f.write:
			all = append(all, OwnedDocument{Kind: f.kind, Name: f.name, Generation: f.generation, Created: f.created, SourceGeneration: r.object.GetGeneration()})
		}
	}
	return all
}

// desiredDeployment returns the desired state of a deployment, or nil if no resource describes it. own holds
// this resource's deployments.
func (r *resource) desiredDeployment(key string, own []model.Deployment) *model.Deployment {
	if i := slices.IndexFunc(own, func(d model.Deployment) bool { return d.Key == key }); i >= 0 {
		return &own[i]
	}
	if o := r.otherOwner("deployment/" + key); o != nil {
		if r.c.isReleaser(r.item.namespace) && !r.c.isReleaser(o.GetNamespace()) {
			return nil // this resource's write would lend the other one its rights
		}
		spec, _, _ := unstructured.NestedMap(o.Object, "spec") // it was found by its spec, so it has one
		set, err := ParseSpec(o.GetKind(), spec)
		if err != nil {
			return nil
		}
		for i := range set.Deployments {
			if set.Deployments[i].Key == key {
				return &set.Deployments[i]
			}
		}
	}
	return nil
}

// columns returns the values for the printer columns of an OClassDeployment, which kubectl get shows.
func (r *resource) columns(documents []documentState) (class, clusters string, revision int64) {
	if r.item.kind != kindDeployment || len(documents) == 0 {
		return "", "", 0
	}
	d := documents[0].deployment
	var names []string
	if sites := d.Sites(); sites != nil {
		names = []string{sites.String()}
	}
	for _, place := range d.PlacedOn {
		names = append(names, place.Cluster)
	}
	return d.PackageName + "." + d.ClassKey, strings.Join(names, ", "), int64(d.Revision)
}
