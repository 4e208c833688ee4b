package apply

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// pruneOptions are the flags that make apply delete resources that are not in the files.
type pruneOptions struct {
	on   bool
	tags []string
	yes  bool
}

func pruneFlags(cmd *cobra.Command, o *pruneOptions) {
	cmd.Flags().BoolVar(&o.on, "prune", false, "delete deployments that belong to the packages in the files but are not in the files")
	cmd.Flags().StringArrayVar(&o.tags, "prune-tag", nil, "with --prune, also delete packages that have this `TAG` and are not in the files")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "confirm --prune; without it, the resources are only listed")
}

// surplusOf returns the deletions of the stored resources that are in a set's scope but not in the set. Without --yes it
// only prints them and returns none. With dryRun it both prints and returns them.
func (p commands) surplusOf(ctx context.Context, c *client.Client, set Manifests, o pruneOptions, dryRun bool) ([]manifest.Deletion, error) {
	if !o.on {
		if o.yes || len(o.tags) > 0 {
			return nil, cli.Usagef("--yes and --prune-tag belong to --prune")
		}
		return nil, nil
	}
	scope := set.PackagesByName()
	tagged, err := addTagged(ctx, c, scope, o.tags)
	if err != nil {
		return nil, err
	}
	present, err := DeploymentsOf(ctx, c, slices.Sorted(maps.Keys(scope)))
	if err != nil {
		return nil, err
	}
	for i := range set.Deployments {
		delete(present, set.Deployments[i].Key)
	}
	var found []manifest.Deletion
	for _, key := range slices.Sorted(maps.Keys(present)) {
		d := present[key]
		if d.DeletionRequestedAt != nil {
			continue
		}
		found = append(found, manifest.Deletion{Kind: manifest.KindDeployment, Name: key, Package: d.PackageName})
		if text := manifest.ChangeCollectionWarning(d, nil); text != "" {
			p.Warn("deployment/"+key, text)
		}
	}
	p.EndWarnings()
	for _, pkg := range slices.Backward(tagged) {
		found = append(found, manifest.Deletion{Kind: manifest.KindPackage, Name: pkg.Name})
	}
	if o.yes && !dryRun {
		return found, nil
	}
	for _, d := range found {
		p.Printf("%s/%s would be deleted\n", d.Kind, d.Name)
	}
	if dryRun || len(found) == 0 {
		return found, nil
	}
	p.Errorf("nothing is deleted without --yes\n")
	return nil, nil
}

// addTagged adds the stored packages with one of the tags to scope, and returns the added ones, each after its dependencies.
func addTagged(ctx context.Context, c *client.Client, scope map[string]*model.Package, tags []string) (added []model.Package, _ error) {
	for _, tag := range tags {
		tagged, err := c.ListPackages(ctx, url.Values{"tags": {tag}})
		if err != nil {
			return nil, fmt.Errorf("list packages with tag %s: %w", tag, err)
		}
		for i := range tagged {
			if scope[tagged[i].Name] == nil {
				added, scope[tagged[i].Name] = append(added, tagged[i]), &tagged[i]
			}
		}
	}
	return manifest.InDependencyOrder(added)
}

// fewPackages is the number of packages up to which a list for each costs less than one of all deployments.
const fewPackages = 100

// DeploymentsOf returns the stored deployments of packages, by key. The names must be sorted.
func DeploymentsOf(ctx context.Context, c *client.Client, packages []string) (map[string]*model.Deployment, error) {
	filters := []url.Values{nil}
	if len(packages) <= fewPackages {
		filters = nil
		for _, name := range packages {
			filters = append(filters, url.Values{"package_name": {name}})
		}
	}
	found := map[string]*model.Deployment{}
	for _, filter := range filters {
		listed, err := c.ListDeployments(ctx, filter)
		if err != nil {
			return nil, fmt.Errorf("list deployments: %w", err)
		}
		for i := range listed {
			if _, isWanted := slices.BinarySearch(packages, listed[i].PackageName); isWanted {
				found[listed[i].Key] = &listed[i]
			}
		}
	}
	return found, nil
}
