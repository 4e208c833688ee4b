package apply

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// batchBytes is the size of a batch. It passes a proxy that limits bodies to 1 MiB, and mostly makes one log entry.
	batchBytes = 640 << 10
	// singleWriteBytes is the least that a cluster or a runtime state counts, because each takes a log entry of its own.
	singleWriteBytes = 2 << 10
	// deletionBytes is about the size of a deletion in a request.
	deletionBytes = 128
	// prunedBundle names the bundle of the deletions whose package the set does not store.
	prunedBundle = "pruned"
)

// bundle holds what is always in one batch: a package with its versions and deployments, or a single other document.
type bundle struct {
	// name is KIND/NAME, and project is empty unless the set names one.
	name, project string
	documents     []documentRef
	deletions     []manifest.Deletion
	// dependencies is nil unless the bundle has a package.
	dependencies   []string
	hasDeployments bool
	size           int
	// tie leads to the first of the bundles that can only be judged together.
	tie int
}

// documentRef is the position of a document in export.Documents. kind is one in export.Kinds.
type documentRef struct{ kind, at int }

// bundles divides a set into batches.
type bundles struct {
	all    []bundle
	byName map[string]int
}

func newBundles(set *LoadedDocuments, deletions []manifest.Deletion) *bundles {
	b := &bundles{byName: map[string]int{}}
	users := map[string]int{} // the first bundle with each collection
	for k, kind := range export.Kinds {
		for at, e := range set.Entries(kind) {
			name, size := export.Label(kind, e.Name), max(e.Size, singleWriteBytes)
			if kind == storage.KindDeployment || kind == storage.KindVersion {
				name = "package/" + e.RequiredPackages[0]
			}
			i := b.add(name, set.projects[name])
			switch one := &b.all[i]; kind {
			case storage.KindPackage:
				one.dependencies, size = append([]string{}, e.RequiredPackages...), e.Size
			case storage.KindVersion:
				size = e.Size
			case storage.KindDeployment:
				one.hasDeployments, size = true, e.Size
				for _, collection := range e.RequiredPackages[1:] {
					if _, isUsed := users[collection]; !isUsed {
						users[collection] = i
					}
					b.tie(i, users[collection])
				}
			default:
			}
			b.all[i].documents = append(b.all[i].documents, documentRef{k, at})
			b.all[i].size += size
		}
	}
	for _, d := range deletions {
		i, isStored := b.byName["package/"+d.Package]
		if !isStored {
			i = b.add(prunedBundle, "")
		}
		b.all[i].deletions = append(b.all[i].deletions, d)
		b.all[i].size += deletionBytes
	}
	return b
}

func (b *bundles) add(name, project string) int {
	i, exists := b.byName[name]
	if !exists {
		i = len(b.all)
		b.all, b.byName[name] = append(b.all, bundle{name: name, project: project, tie: i}), i
	}
	return i
}

func (b *bundles) root(i int) int {
	for b.all[i].tie != i {
		b.all[i].tie = b.all[b.all[i].tie].tie
		i = b.all[i].tie
	}
	return i
}

// tie keeps two bundles in one batch. A batch has one project, so it can't do that across projects.
func (b *bundles) tie(i, j int) {
	if b.all[i].project == b.all[j].project {
		i, j = b.root(i), b.root(j)
		b.all[max(i, j)].tie = min(i, j)
	}
}

// tieToStored ties the bundles that depend on each other through the stored state: the packages between which a
// deployment moves, and a pruned package with those that still need it. That costs two lists, so it is done only after a conflict.
func (b *bundles) tieToStored(ctx context.Context, c *client.Client, set *LoadedDocuments) error {
	summaries := url.Values{"view": {"summary"}}
	deployments, err := client.ListAll[model.DeploymentSummary](ctx, c, client.APIPath(client.Deployments), summaries)
	if err != nil {
		return fmt.Errorf("list deployments: %w", err)
	}
	packages, err := client.ListAll[manifest.Dependency](ctx, c, client.APIPath(client.Packages), summaries)
	if err != nil {
		return fmt.Errorf("list packages: %w", err)
	}
	at, pruned := map[string]int{}, map[string]bool{}
	for i := range b.all {
		at[b.all[i].name] = i
		for _, d := range b.all[i].deletions {
			at[d.Kind+"/"+d.Name], pruned[d.Kind+"/"+d.Name] = i, true
		}
	}
	for _, e := range set.Entries(storage.KindDeployment) {
		at["deployment/"+e.Name] = at["package/"+e.RequiredPackages[0]]
	}
	tie := func(one, other string) {
		i, hasOne := at[one]
		if j, hasOther := at[other]; hasOne && hasOther {
			b.tie(i, j)
		}
	}
	for _, d := range deployments {
		tie("deployment/"+d.Key, "package/"+d.PackageName)
	}
	for _, p := range packages {
		for _, name := range model.DependencyNames(p.Dependencies) {
			if pruned["package/"+name] {
				tie("package/"+p.Name, "package/"+name)
			}
		}
	}
	return nil
}

// divide returns the batches, each after those that it depends on. Only tied bundles make one larger than limit.
func (b *bundles) divide(limit int) (batches [][]*bundle, _ error) {
	sorted, firstOf := make([]int, len(b.all)), map[string]int{}
	for i := range slices.Backward(b.all) {
		sorted[i], firstOf[b.all[i].project] = i, i
	}
	rank := func(i int) int {
		if b.all[i].name == prunedBundle && b.root(i) == i {
			return len(b.all)
		}
		return firstOf[b.all[i].project]
	}
	slices.SortStableFunc(sorted, func(i, j int) int { return cmp.Or(rank(i)-rank(j), b.root(i)-b.root(j)) })
	order, err := export.DependencyOrder(len(sorted), func(i int) (string, []string) {
		one := &b.all[sorted[i]]
		names := make([]string, len(one.dependencies))
		for n, name := range one.dependencies {
			names[n] = "package/" + name
		}
		return one.name, names
	})
	last := map[int]int{} // the position of the last bundle of each tie
	for position, i := range order {
		last[b.root(sorted[i])] = position
	}
	size, tiedUntil := 0, -1
	for position, i := range order {
		one := &b.all[sorted[i]]
		if position == 0 || one.project != batches[len(batches)-1][0].project || position > tiedUntil && size+one.size > limit {
			batches, size = append(batches, nil), 0
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], one)
		size, tiedUntil = size+one.size, max(tiedUntil, last[b.root(sorted[i])])
	}
	return batches, err
}

// earlier returns the packages of other batches that a batch depends on, each after its own dependencies.
func (b *bundles) earlier(batch []*bundle) (found []manifest.Dependency) {
	seen := map[*bundle]bool{}
	for _, one := range batch {
		seen[one] = true
	}
	var visit func(one *bundle)
	visit = func(one *bundle) {
		for _, name := range one.dependencies {
			if i, isInSet := b.byName["package/"+name]; isInSet && b.all[i].dependencies != nil && !seen[&b.all[i]] {
				seen[&b.all[i]] = true
				visit(&b.all[i])
				found = append(found, manifest.Dependency{Name: name, Dependencies: b.all[i].dependencies})
			}
		}
	}
	for _, one := range batch {
		visit(one)
	}
	return found
}

// fill adds the documents and the deletions of bundles to a batch, in the order of the files.
func fill(batch *manifest.Batch, set *LoadedDocuments, from []*bundle) error {
	var refs []documentRef
	for _, one := range from {
		refs, batch.Deletions = append(refs, one.documents...), append(batch.Deletions, one.deletions...)
	}
	slices.SortFunc(refs, func(a, b documentRef) int { return cmp.Or(a.kind-b.kind, a.at-b.at) })
	// A package can be deleted only after its deployments, and the kinds happen to sort that way.
	slices.SortStableFunc(batch.Deletions, func(a, b manifest.Deletion) int { return cmp.Compare(a.Kind, b.Kind) })
	for _, ref := range refs {
		kind := export.Kinds[ref.kind]
		entry := set.Entries(kind)[ref.at]
		body, err := set.Text(entry)
		if err != nil {
			return err
		}
		batch.Documents = append(batch.Documents, manifest.Document{Kind: export.KindName(kind), Body: body, Printed: set.printed[export.Label(kind, entry.Name)]})
	}
	return nil
}
