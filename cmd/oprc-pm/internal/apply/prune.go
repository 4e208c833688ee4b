package apply

import (
	"context"
	"errors"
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

// surplus holds the stored resources that are in a set's scope but not in the set.
type surplus struct {
	// deployments maps each deployment to its package.
	deployments map[string]string
	packages    []model.Package
}

// surplusOf finds the surplus of a set. Without --yes it only prints the surplus and returns an
// empty one. With dryRun it both prints and returns it.
func (p commands) surplusOf(ctx context.Context, c *client.Client, set Manifests, o pruneOptions, dryRun bool) (surplus, error) {
	if !o.on {
		if o.yes || len(o.tags) > 0 {
			return surplus{}, cli.Usagef("--yes and --prune-tag belong to --prune")
		}
		return surplus{}, nil
	}
	found := surplus{deployments: map[string]string{}}
	of := slices.Clone(set.Packages)
	for _, tag := range o.tags {
		tagged, err := c.ListPackages(ctx, url.Values{"tags": {tag}})
		if err != nil {
			return surplus{}, fmt.Errorf("list packages with tag %s: %w", tag, err)
		}
		for _, pkg := range tagged {
			if !slices.ContainsFunc(of, func(p model.Package) bool { return p.Name == pkg.Name }) {
				found.packages, of = append(found.packages, pkg), append(of, pkg)
			}
		}
	}
	described := make(map[string]bool, len(set.Deployments))
	for _, d := range set.Deployments {
		described[d.Key] = true
	}
	for _, pkg := range of {
		present, err := c.ListDeployments(ctx, url.Values{"package_name": {pkg.Name}})
		if err != nil {
			return surplus{}, fmt.Errorf("list deployments of package/%s: %w", pkg.Name, err)
		}
		for _, d := range present {
			if !described[d.Key] && d.DeletionRequestedAt == nil {
				found.deployments[d.Key] = pkg.Name
				if d.Backup.Collects() {
					_, _ = fmt.Fprint(p.Err, endOfCollecting(d.Key, "--prune --yes deletes it"))
				}
			}
		}
	}
	var err error
	if found.packages, err = manifest.Ordered(found.packages); err != nil {
		return surplus{}, err
	}
	if o.yes && !dryRun {
		return found, nil
	}
	found.each(func(name string) { p.Printf("%s would be deleted\n", name) })
	if dryRun {
		return found, nil
	}
	if len(found.deployments)+len(found.packages) > 0 {
		_, _ = fmt.Fprintln(p.Err, "nothing is deleted without --yes")
	}
	return surplus{}, nil
}

// each calls fn with the kind/name of each resource, in deletion order.
func (s surplus) each(fn func(name string)) {
	for _, key := range slices.Sorted(maps.Keys(s.deployments)) {
		fn("deployment/" + key)
	}
	for _, pkg := range slices.Backward(s.packages) {
		fn("package/" + pkg.Name)
	}
}

// deleteSurplus deletes what is left of a surplus. It keeps a deployment that has moved to another
// package in the meantime.
func (p commands) deleteSurplus(ctx context.Context, c *client.Client, s surplus) error {
	for _, key := range slices.Sorted(maps.Keys(s.deployments)) {
		_, err := DeleteOwn(ctx, c, key, s.deployments[key], client.WriteOptions{})
		if _, ok := errors.AsType[*ForeignError](err); ok {
			continue
		}
		if err != nil && !client.NotFound(err) {
			return fmt.Errorf("prune deployment/%s: %w", key, err)
		}
		p.Printf("deployment/%s deleted\n", key)
	}
	for _, pkg := range slices.Backward(s.packages) {
		if _, err := c.DeletePackage(ctx, pkg.Name, client.WriteOptions{}); err != nil && !client.NotFound(err) {
			return fmt.Errorf("prune package/%s: %w", pkg.Name, err)
		}
		p.Printf("package/%s deleted\n", pkg.Name)
	}
	return nil
}
