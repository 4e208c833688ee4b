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

// keep brings the control plane in line with the resource, and writes the outcome to the status.
// For its results, see controller.deal.
func (r *resource) keep(ctx context.Context) (time.Duration, error) {
	if err := r.hold(ctx, true); err != nil {
		return 0, err
	}
	if err := r.takeOver(ctx); err != nil {
		return 0, err
	}
	r.c.note(r.item, false)
	set, unknown, err := read(r.item.kind, r.spec)
	if err != nil {
		return 0, r.tell(ctx, r.status, isFalse(reasonInvalid, problemsOf(err)), finding{}, true)
	}
	owners := r.yield(&set)
	documents, wrote, err := r.settle(ctx, set, unknown)
	next := r.status
	if documents != nil {
		next.Written = writtenAfter(r, documents, wrote)
	}
	if err != nil && !client.DropsDeployed(err) {
		if documents != nil {
			next.Written = append(next.Written, r.dropped()...)
		}
		return r.fail(ctx, next, err)
	}
	// A package may be blocked by a deployment that this resource dropped together with its class.
	left, again, unpruned := r.prune(ctx)
	next.Written = append(next.Written, left...)
	if err != nil && unpruned == nil && len(left) > 0 {
		r.c.note(r.item, true)
		return again, r.tell(ctx, next, isFalse(reasonProgressing, "waiting until the documents that this resource dropped are deleted: "+problemsOf(err)), finding{}, false)
	}
	if err = cmp.Or(err, unpruned); err != nil {
		return r.fail(ctx, next, err)
	}
	next.Class, next.Clusters, next.Revision = r.columns(documents)

	synced, ready := isTrue(reasonSynced, shortened(r.item.kind, r.spec)), isTrue(reasonSynced, "")
	for _, f := range documents {
		if f.returned {
			r.c.note(r.item, true) // another resource may bring the fixed package later
			synced = isFalse(reasonRolledBack, fmt.Sprintf("%s was rolled back to revision %d, and stays there until this resource changes to another version of it", f.id(), f.deployment.Rollout.ReturnTo))
		}
		if ready.status == "True" {
			ready = f.ready
		}
	}
	if len(owners) > 0 {
		synced = isFalse(reasonOwned, strings.Join(owners, "; "))
	}
	return again, r.tell(ctx, next, synced, ready, synced.status != "True")
}

// attempts is how often a write is tried when it conflicts with concurrent changes.
const attempts = 10

// settle writes the documents that differ from the set. It returns their resulting state, and what
// was written. After an error, it returns their last seen state (nil if never seen), and what may
// have been written.
func (r *resource) settle(ctx context.Context, wanted manifest.Set, unknown []manifest.UnknownField) (documents []found, wrote map[string]Written, err error) {
	wrote = map[string]Written{}
	for range attempts {
		// Decide again which switches to preserve.
		set := wanted
		set.Clusters, set.Deployments = slices.Clone(wanted.Clusters), slices.Clone(wanted.Deployments)
		var seen []found
		if seen, err = r.compare(ctx, &set); err != nil {
			break
		}
		var lifted []model.Deployment
		if lifted, err = r.judgeGroups(ctx, &set, seen); err != nil {
			break
		}
		documents = seen
		// A misspelt field changes no document, but the server must see it.
		if len(unknown) == 0 && !slices.ContainsFunc(documents, func(f found) bool { return f.write }) {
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

// writtenAfter returns the status's list of documents after a write. If the write is refused,
// the earlier ones are still listed, so that a rollback of them is kept, and they are deleted when the
// resource drops them.
func writtenAfter(r *resource, documents []found, wrote map[string]Written) []Written {
	var all []Written
	for _, f := range documents {
		last := r.written(f.kind, f.name)
		now, written := wrote[f.id()]
		switch {
		case f.write && written:
			all = append(all, now)
		case last != nil && !written && (f.write || f.returned || last.From == r.object.GetGeneration()):
			kept := *last
			if !f.write && kept.Generation == f.generation {
				kept.Created = f.created // earlier releases did not record it
			}
			all = append(all, kept)
		case !f.write:
			all = append(all, Written{Kind: f.kind, Name: f.name, Generation: f.generation, Created: f.created, From: r.object.GetGeneration()})
		}
	}
	return all
}

// wish returns the desired state of a deployment, or nil if no resource describes it. own holds
// this resource's deployments.
func (r *resource) wish(key string, own []model.Deployment) *model.Deployment {
	if i := slices.IndexFunc(own, func(d model.Deployment) bool { return d.Key == key }); i >= 0 {
		return &own[i]
	}
	if o := r.otherOwner("deployment/" + key); o != nil {
		spec, _, _ := unstructured.NestedMap(o.Object, "spec") // it was found by its spec, so it has one
		set, err := Read(o.GetKind(), spec)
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

// columns returns the values that lists show for a deployment.
func (r *resource) columns(documents []found) (class, clusters string, revision int64) {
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
