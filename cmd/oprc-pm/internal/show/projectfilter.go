package show

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// projectFilter narrows what get shows to one project. The client filters, because a server
// applies the project of a request only to writes. A nil filter passes everything.
type projectFilter struct {
	name string
	// fresh holds the consistency of the filter's own reads.
	fresh url.Values
	// owners caches, by path, whether a deployment or package is in the project.
	owners map[string]bool
}

// projectFilter returns the filter for a kind, if --project was typed. OPRC_PROJECT only chooses
// where changes go. Clusters and members are in no project.
func (p commands) projectFilter(cmd *cobra.Command, c *client.Client, k *Kind, query url.Values) (*projectFilter, error) {
	var f *projectFilter
	if !cmd.Flags().Changed("project") || p.Project == "" || p.Project == model.AllProjects || k.Collection == client.Clusters || k.Collection == client.Members {
		return f, nil
	}
	f = &projectFilter{name: p.Project, fresh: pick(query, "consistency"), owners: map[string]bool{}}
	if f.name == model.DefaultProject {
		return f, nil
	}
	projects, err := client.Get[[]model.Project](cmd.Context(), c, client.APIPath("projects"), f.fresh)
	if err != nil {
		return nil, fmt.Errorf("read projects: %w", err)
	}
	if !slices.ContainsFunc(projects, func(project model.Project) bool { return project.Name == f.name }) {
		return nil, model.Errorf(model.CodeNotFound, "project %q does not exist, or you have no role in it", f.name)
	}
	return f, nil
}

// has reports whether a document that names its own project is in this one.
func (f *projectFilter) has(raw json.RawMessage) bool {
	return f == nil || cmp.Or(keyOf("project")(raw), model.DefaultProject) == f.name
}

// passes reports whether a document of a kind is in the project.
func (f *projectFilter) passes(ctx context.Context, c *client.Client, k *Kind, raw json.RawMessage) (bool, error) {
	switch {
	case f == nil || k.inPackages(): // eachPart reads only the project's packages
		return true, nil
	case k.below != "":
		return f.hasOwner(ctx, c, k.below, keyOf("deployment_key")(raw))
	case k.Collection == client.DeploymentRecords || k.Collection == client.ClassRuntimes:
		return f.hasOwner(ctx, c, client.Packages, keyOf("package_name")(raw))
	case k.Collection == client.Events:
		about := keyOf("kind")(raw)
		return about != model.EventAboutCluster && about != model.EventAboutNode && f.has(raw), nil
	}
	return f.has(raw), nil
}

// hasOwner reports whether a deployment or package is in the project.
func (f *projectFilter) hasOwner(ctx context.Context, c *client.Client, collection, name string) (bool, error) {
	path := client.APIPath(collection, name)
	if in, known := f.owners[path]; known || name == "" {
		return in, nil
	}
	raw, _, err := c.GetRaw(ctx, path, f.fresh)
	if code := model.CodeOf(err); code == model.CodeNotFound || code == model.CodeInvalid {
		return false, nil // a cluster may report a unit that is not ours
	}
	if err != nil {
		return false, err
	}
	f.owners[path] = f.has(raw)
	return f.owners[path], nil
}

// keep returns the documents that are in the project.
func (f *projectFilter) keep(ctx context.Context, c *client.Client, k *Kind, raws []json.RawMessage) ([]json.RawMessage, error) {
	kept := raws[:0]
	for _, raw := range raws {
		in, err := f.passes(ctx, c, k, raw)
		if err != nil {
			return nil, err
		}
		if in {
			kept = append(kept, raw)
		}
	}
	return kept, nil
}

// eachPackage calls fn for each package in the project.
func (f *projectFilter) eachPackage(ctx context.Context, c *client.Client, query url.Values, fn func(json.RawMessage) error) error {
	_, err := c.EachPage(ctx, client.APIPath(client.Packages), query, 0, func(page client.List) error {
		for _, raw := range page.Items {
			if !f.has(raw) {
				continue
			}
			if err := fn(raw); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// eachPart reads the classes or functions of the project, one package at a time.
func (f *projectFilter) eachPart(ctx context.Context, c *client.Client, k *Kind, query url.Values, fn func(client.List) error) error {
	return f.eachPackage(ctx, c, f.fresh, func(raw json.RawMessage) error {
		name := keyOf("name")(raw)
		if only := query.Get("package"); only != "" && only != name {
			return nil
		}
		own := maps.Clone(query)
		own.Set("package", name)
		return c.EachUnpagedChunk(ctx, client.APIPath(k.Collection), own, fn)
	})
}
