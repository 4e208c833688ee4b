package gitops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// keep makes the control plane hold what the resource says, and tells how that is. For its
// results see controller.deal.
func (r *resource) keep(ctx context.Context) (time.Duration, error) {
	if err := r.hold(ctx, true); err != nil {
		return 0, err
	}
	if err := r.takeOver(ctx); err != nil {
		return 0, err
	}
	r.c.note(r.item, false)
	set, err := Read(r.item.kind, r.spec)
	if err != nil {
		return 0, r.tell(ctx, r.status, isFalse(reasonInvalid, problemsOf(err)), finding{}, true)
	}
	owners := r.yield(&set)
	documents, wrote, err := r.settle(ctx, set)
	next := r.status
	if documents != nil {
		next.Written = writtenAfter(r, documents, wrote)
	}
	if err != nil && !dropsClasses(err) {
		if documents != nil {
			next.Written = append(next.Written, r.dropped()...)
		}
		return r.fail(ctx, next, err)
	}
	// What is in the way of a package may be what this resource dropped together with its class.
	left, again, unpruned := r.prune(ctx)
	next.Written = append(next.Written, left...)
	if err != nil && unpruned == nil && len(left) > 0 {
		r.c.note(r.item, true)
		return again, r.tell(ctx, next, isFalse(reasonProgressing, "waits until what this resource dropped is deleted: "+problemsOf(err)), finding{}, false)
	}
	if err = cmp.Or(err, unpruned); err != nil {
		return r.fail(ctx, next, err)
	}
	next.Class, next.Clusters, next.Revision = r.columns(documents)

	synced, ready := isTrue(reasonSynced, shortened(r.item.kind, r.spec)), isTrue(reasonSynced, "")
	for _, f := range documents {
		if f.returned {
			synced = isFalse(reasonRolledBack, fmt.Sprintf("%s was rolled back to revision %d, and stays there until this resource changes", f.id(), f.deployment.Rollout.ReturnTo))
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

// attempts is how often documents are written while others change them at the same moment. What is
// observed of a deployment changes it, too.
const attempts = 10

// settle writes what is not as the set says, and returns how it is then, and what was written: after
// an error how it was last seen, nil if it never was, and what may have been written.
func (r *resource) settle(ctx context.Context, wanted manifest.Set) (documents []found, wrote map[string]Written, err error) {
	wrote = map[string]Written{}
	for range attempts {
		// What is kept of the switches is decided anew.
		set := wanted
		set.Clusters, set.Deployments = slices.Clone(wanted.Clusters), slices.Clone(wanted.Deployments)
		var seen []found
		if seen, err = r.compare(ctx, &set); err != nil {
			break
		}
		documents = seen
		if !slices.ContainsFunc(documents, func(f found) bool { return f.write }) {
			break
		}
		if err = r.write(ctx, set, documents, wrote); err != nil && model.CodeOf(err) != model.CodeFailedPrecondition {
			break
		}
	}
	return documents, wrote, err
}

// writtenAfter is what the status says of the documents afterwards. When one is refused, the others are
// noted all the same: a rollback of them stays, and they go when the resource drops them.
func writtenAfter(r *resource, documents []found, wrote map[string]Written) []Written {
	var all []Written
	for _, f := range documents {
		last := r.written(f.kind, f.name)
		now, written := wrote[f.id()]
		switch {
		case f.write && written:
			all = append(all, now)
		case last != nil && !written && (f.write || last.From == r.object.GetGeneration()):
			kept := *last
			if !f.write && kept.Generation == f.generation {
				kept.Created = f.created // earlier programs did not note it
			}
			all = append(all, kept)
		case !f.write:
			all = append(all, Written{Kind: f.kind, Name: f.name, Generation: f.generation, Created: f.created, From: r.object.GetGeneration()})
		}
	}
	return all
}

// write stores the documents that are to be written, and notes them in wrote. A pause, a cordon or a
// rollback since they were read is not written over: that fails.
func (r *resource) write(ctx context.Context, set manifest.Set, documents []found, wrote map[string]Written) error {
	put := func(kind, name string, write func(o client.WriteOptions) (client.WriteResult, error)) error {
		i := slices.IndexFunc(documents, func(f found) bool { return f.write && f.kind == kind && f.name == name })
		if i < 0 {
			return nil
		}
		result, err := write(client.WriteOptions{IfMatch: documents[i].version})
		// Without a generation, which only deployments have in the answer, it is compared as if it was new.
		w := Written{Kind: kind, Name: name}
		if err == nil && result.Generation != 0 {
			w.Generation, w.From = int64(result.Generation), r.object.GetGeneration()
		}
		if err == nil || model.CodeOf(err) == model.CodeUnknownOutcome && r.written(kind, name) == nil {
			wrote[kind+"/"+name] = w
		}
		if f := documents[i]; err == nil && f.edited {
			r.record(ctx, "PutBack", f.id()+" is as this resource says again: "+f.how)
		}
		return err
	}
	for _, cluster := range set.Clusters {
		if err := put("cluster", cluster.Name, func(o client.WriteOptions) (client.WriteResult, error) { return r.api.PutCluster(ctx, cluster, o) }); err != nil {
			return err
		}
	}
	for _, p := range set.Packages {
		// Nothing in it is switched, so it may be written over.
		if err := put("package", p.Name, func(client.WriteOptions) (client.WriteResult, error) { return r.writePackage(ctx, p, set.Deployments) }); err != nil {
			return err
		}
	}
	for _, d := range set.Deployments {
		if err := put("deployment", d.Key, func(o client.WriteOptions) (client.WriteResult, error) {
			// Only what is this resource's already may change its package.
			o.TakeOver = r.written("deployment", d.Key) != nil
			return r.api.PutDeployment(ctx, d, o)
		}); err != nil {
			return err
		}
	}
	return nil
}

// writePackage stores a package. When it drops classes that are deployed, the deployments that are
// to leave these go with it, whichever resources describe them.
func (r *resource) writePackage(ctx context.Context, p model.Package, own []model.Deployment) (client.WriteResult, error) {
	result, err := r.api.PutPackage(ctx, p, client.WriteOptions{})
	if !dropsClasses(err) {
		return result, err
	}
	present, unknown := r.api.ListDeployments(ctx, url.Values{"package_name": {p.Name}})
	if unknown != nil {
		return result, unknown
	}
	var along manifest.Set
	for _, d := range present {
		if slices.ContainsFunc(p.Classes, func(c model.Class) bool { return c.Key == d.ClassKey }) {
			continue
		}
		if next := r.wish(d.Key, own); next != nil && next.PackageName == p.Name {
			along.Deployments = append(along.Deployments, *next)
		}
	}
	if len(along.Deployments) == 0 {
		return result, err
	}
	if _, unknown := along.KeepSwitches(ctx, r.api, func(model.Deployment, model.Deployment) error { return nil }); unknown != nil {
		return result, unknown
	}
	return r.api.PutPackageWith(ctx, p, along.Deployments, client.WriteOptions{})
}

// dropsClasses tells whether a package was refused since it lacks classes that are deployed.
func dropsClasses(err error) bool {
	refused, ok := errors.AsType[*model.Error](err)
	return ok && refused.Code == model.CodeConflict && slices.ContainsFunc(refused.Problems, func(p model.Problem) bool { return p.Path == "classes" })
}

// wish is what a deployment is to be: own are those of this resource; nil: nobody describes it.
func (r *resource) wish(key string, own []model.Deployment) *model.Deployment {
	if i := slices.IndexFunc(own, func(d model.Deployment) bool { return d.Key == key }); i >= 0 {
		return &own[i]
	}
	if o := r.otherOwner("deployment/" + key); o != nil {
		spec, _, _ := unstructured.NestedMap(o.Object, "spec") // it was found by what is in it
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

// columns are what lists show of a deployment.
func (r *resource) columns(documents []found) (class, clusters string, revision int64) {
	if r.item.kind != kindDeployment || len(documents) == 0 {
		return "", "", 0
	}
	d := documents[0].deployment
	var names []string
	for _, place := range d.PlacedOn {
		names = append(names, place.Cluster)
	}
	return d.PackageName + "." + d.ClassKey, strings.Join(names, ", "), int64(d.Revision)
}
