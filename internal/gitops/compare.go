package gitops

import (
	"bytes"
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

// documentState is the result of comparing a document (a package, deployment or cluster) as a Kubernetes resource
// describes it with the version that the control plane stores.
type documentState struct {
	kind, name string
	exists     bool
	generation int64
	// created is the document's creation time, or "" if unknown.
	created string
	// write is true if the document must be updated to match the resource.
	write bool
	// edited is true if another client changed or deleted the document. how describes the change,
	// in one or more lines.
	edited bool
	how    string
	// rolledBack is true if the deployment was rolled back, and the controller leaves the rollback in place.
	rolledBack bool
	ready      finding
	// deployment is set if the document is a deployment.
	deployment *model.Deployment
}

func (f *documentState) id() string { return f.kind + "/" + f.name }

// isAsDescribed reports whether the document is a deployment that would stay unchanged if it were written as the
// resource describes it.
func (f *documentState) isAsDescribed() bool {
	return f.deployment != nil && !f.write && (f.deployment.Rollout == nil || f.deployment.Rollout.ReturnTo == 0 && f.deployment.Rollout.LoseObjects == "")
}

// memo caches reads from the control plane, so that one comparison reads each document only once.
type memo struct {
	api         *client.Client
	packages    map[string]answer[model.Package]
	deployments map[string]answer[model.Deployment]
	clusters    map[string]answer[model.Cluster]
}

type answer[T any] struct {
	value T
	err   error
}

func ask[T any](answers map[string]answer[T], name string, read func() (T, error)) (T, error) {
	a, known := answers[name]
	if !known {
		a.value, a.err = read()
		answers[name] = a
	}
	return a.value, a.err
}

func newMemo(api *client.Client) *memo {
	return &memo{api, map[string]answer[model.Package]{}, map[string]answer[model.Deployment]{}, map[string]answer[model.Cluster]{}}
}

// GetPackage implements manifest.Stored.
func (m *memo) GetPackage(ctx context.Context, name string) (model.Package, error) {
	return ask(m.packages, name, func() (model.Package, error) { return m.api.GetPackage(ctx, name) })
}

// GetDeployment implements manifest.Stored.
func (m *memo) GetDeployment(ctx context.Context, key string) (model.Deployment, error) {
	return ask(m.deployments, key, func() (model.Deployment, error) { return m.api.GetDeployment(ctx, key) })
}

// GetCluster implements manifest.Stored.
func (m *memo) GetCluster(ctx context.Context, name string) (model.Cluster, error) {
	return ask(m.clusters, name, func() (model.Cluster, error) { return m.api.GetCluster(ctx, name) })
}

// compare compares the documents in set with the control plane's versions. It first copies into set the state that
// users have set by command in the control plane: paused rollouts, and cordoned or draining clusters.
func (r *resource) compare(ctx context.Context, set *manifest.Set) ([]documentState, error) {
	stored := newMemo(r.api)
	if err := r.keepManualState(ctx, stored, set); err != nil {
		return nil, err
	}
	all := []documentState{} // non-nil even if empty, because nil means unknown
	for i := range set.Clusters {
		wanted := &set.Clusters[i]
		present, err := stored.GetCluster(ctx, wanted.Name)
		alike := *wanted
		alike.InheritProtection(&present)
		f, err := compareDocument(r, "cluster", wanted.Name, alike, present, present.Meta, 0, manifest.EncodeCluster, err)
		if err != nil {
			return nil, err
		}
		f.ready = clusterReadiness(&present)
		all = append(all, f)
	}
	for i := range set.Packages {
		wanted := &set.Packages[i]
		present, err := stored.GetPackage(ctx, wanted.Name)
		f, err := compareDocument(r, "package", wanted.Name, wanted.WithStoredSwitches(), present, present.Meta, 0, model.EncodePackage, err)
		if err != nil {
			return nil, err
		}
		f.ready = isTrue(reasonSynced, "")
		all = append(all, f)
	}
	for i := range set.Deployments {
		wanted := &set.Deployments[i]
		present, err := stored.GetDeployment(ctx, wanted.Key)
		// Users can roll a deployment back, or allow it to lose objects, by command. Both set fields of the stored
		// deployment. Copy those fields, so that they do not count as a difference from the resource.
		// An omitted pin stays too, but only the server may fill it in, or a write could undo a promotion.
		alike, returned := *wanted, uint64(0)
		alike.Inherit(&present)
		if present.Rollout != nil && (wanted.Rollout == nil || wanted.Rollout.ReturnTo == 0) {
			returned = present.Rollout.ReturnTo
			alike.MarkReturn(returned)
		}
		if present.Rollout != nil && (wanted.Rollout == nil || wanted.Rollout.LoseObjects == "") {
			alike.AllowLoss(present.Rollout.LoseObjects)
		}
		f, err := compareDocument(r, "deployment", wanted.Key, alike, present, present.Meta, returned, model.EncodeDeployment, err)
		if err == nil && f.write && returned != 0 && !staysMember(&present, wanted) { // see resolveGroupRollbacks
			f.rolledBack, err = r.keepsRollback(ctx, &present, set.SameGroupAs(*wanted), set.Packages)
			f.write = !f.rolledBack
		}
		if err != nil {
			return nil, err
		}
		if f.exists && present.DeletionRequestedAt != nil && !f.write {
			f.write, f.edited, f.how = true, true, "somebody deleted it"
		}
		f.deployment, f.ready = &present, deploymentReadiness(&present)
		all = append(all, f)
	}
	return all, nil
}

// keepsRollback reports whether a deployment that was rolled back must stay so, although its resource has changed
// since. It must if the resource still describes the version that the rollback undid, as after a commit that changed
// only another class of the package. wanted holds the deployment as the resource describes it and, if it joins a
// deployment group, the other members of that group.
func (r *resource) keepsRollback(ctx context.Context, present *model.Deployment, wanted []model.Deployment, packages []model.Package) (bool, error) {
	if present.ObservedGeneration < present.Generation {
		return true, nil // the rollback may have no revision yet; the next status brings another comparison
	}
	return r.undoes(ctx, wanted, packages)
}

// compareDocument compares the wanted and the present version of a document, and decides whether to write it. returned
// is the revision that a rollback has restored, or 0. missing is the error from reading the document.
func compareDocument[T any](r *resource, kind, name string, wanted, present T, meta model.Meta, returned uint64, encode func(T) ([]byte, error), missing error) (documentState, error) {
	generation := int64(meta.Generation)
	f := documentState{kind: kind, name: name, exists: missing == nil, generation: generation}
	if meta.CreatedAt != nil {
		f.created = meta.CreatedAt.UTC().Format(time.RFC3339Nano)
	}
	if project := r.c.Namespaces[r.item.namespace]; f.exists && kind != "cluster" && project != "" && project != cmp.Or(meta.Project, model.DefaultProject) {
		return f, model.Errorf(model.CodeForbidden, "%s is taken by another project", f.id())
	}
	last := r.written(kind, name)
	// changed is true if the resource has changed since it last wrote the document, or has never written it.
	changed := last == nil || last.SourceGeneration != r.object.GetGeneration()
	if missing != nil {
		f.write, f.edited, f.how = true, !changed, "somebody deleted it"
		if !client.IsNotFound(missing) {
			return f, fmt.Errorf("read %s: %w", f.id(), missing)
		}
		return f, nil
	}
	is, err := encode(present)
	if err != nil {
		return f, err
	}
	should, err := encode(wanted)
	if err != nil {
		return f, err
	}
	switch {
	case bytes.Equal(is, should):
	case changed:
		f.write = true
	case returned != 0:
		f.rolledBack = true
	case generation == last.Generation && (last.Created == "" || last.Created == f.created): // the same content as was written, in a different form
	default:
		f.write, f.edited = true, true
		f.how = difference(wanted, present, encode)
	}
	return f, nil
}

// difference describes another client's change, line by line.
func difference[T any](wanted, present T, encode func(T) ([]byte, error)) string {
	before, err := manifest.YAMLText(wanted, encode)
	after, unwritten := manifest.YAMLText(present, encode)
	if err != nil || unwritten != nil {
		return "somebody changed it"
	}
	lines := []string{"somebody changed it:"}
	for line := range strings.SplitSeq(manifest.Diff("resource", "stored", before, after), "\n") {
		if strings.HasPrefix(line, "+") && !strings.HasPrefix(line, "+++") || strings.HasPrefix(line, "-") && !strings.HasPrefix(line, "---") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// keepManualState copies a pause, a cordon and a drain from the control plane into set, unless the resource sets them
// explicitly.
func (r *resource) keepManualState(ctx context.Context, stored manifest.Stored, set *manifest.Set) error {
	said := manifest.Set{Clusters: slices.Clone(set.Clusters), Deployments: slices.Clone(set.Deployments)}
	if _, err := set.KeepManualState(ctx, stored, func(model.Deployment, model.Deployment) error { return nil }); err != nil {
		return err
	}
	for i := range set.Clusters {
		if _, named := r.spec["cordoned"]; named {
			set.Clusters[i].Cordoned = said.Clusters[i].Cordoned
		}
		if _, named := r.spec["draining"]; named {
			set.Clusters[i].Draining = said.Clusters[i].Draining
		}
	}
	embedded, _ := r.spec["deployments"].([]any)
	for i := range set.Deployments {
		spec := r.spec
		for _, one := range embedded {
			if of, _ := one.(map[string]any); of["key"] == set.Deployments[i].Key {
				spec = of
			}
		}
		if _, named, _ := unstructured.NestedFieldNoCopy(spec, "rollout", "paused"); named {
			wanted := said.Deployments[i].Rollout
			set.Deployments[i].ChangeRollout(func(r *model.Rollout) { r.Paused = wanted != nil && wanted.Paused })
		}
	}
	return nil
}
