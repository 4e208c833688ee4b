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

// sync brings the control plane in line with the resource, and writes the outcome to the status. Its results are those
// of controller.reconcile.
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
	// Prune even if the package was refused, because the cause may be a deployment that this resource dropped together
	// with its class.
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

// applyChanges writes the documents that differ from the set, and retries on conflicts. It returns their resulting
// state, and what was written. After an error, it returns their last seen state (nil if never seen), and what may have
// been written.
func (r *resource) applyChanges(ctx context.Context, wanted manifest.Set, unknown []manifest.UnknownField) (documents []documentState, wrote map[string]OwnedDocument, err error) {
	wrote = map[string]OwnedDocument{}
	for range attempts {
		// Work on a copy, so that each attempt decides anew which pauses, cordons and drains to preserve.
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

// writtenAfter returns the status's list of documents after a write. If the write was refused, the documents that were
// written earlier stay listed. That way a rollback of them is kept, and they are deleted when the resource drops them.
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
