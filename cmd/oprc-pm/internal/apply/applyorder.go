package apply

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// application stores each package and deployment of a set once, in an order that avoids conflicts
// between them.
type application struct {
	p   commands
	c   *client.Client
	set Manifests
	// begun holds the packages that are stored or about to be; changed holds those whose content
	// changed.
	begun, changed map[string]bool
	// stored holds the result of writing each deployment.
	stored map[string]client.WriteResult
}

func newApplication(p commands, c *client.Client, set Manifests) *application {
	return &application{p: p, c: c, set: set, begun: map[string]bool{}, changed: map[string]bool{}, stored: map[string]client.WriteResult{}}
}

// applyPackage stores a package. If the package drops deployed classes, the whole set is
// considered: deployments that move to other packages are stored first, and deployments that move
// to other classes are stored atomically with the package.
func (a *application) applyPackage(ctx context.Context, pkg model.Package) error {
	if a.begun[pkg.Name] {
		return nil
	}
	a.begun[pkg.Name] = true
	options := client.WriteOptions{Force: a.set.Force, TakeOver: a.set.TakeOver, Project: a.set.projectOf(pkg.Project)}
	result, err := a.c.PutPackage(ctx, pkg, options)
	if dropsDeployed(err) {
		leaving, known := leavers(ctx, a.c, a.set, pkg)
		if known != nil {
			return known
		}
		for _, key := range leaving.pruned {
			if _, err := deleteOwn(ctx, a.c, key, pkg.Name, client.WriteOptions{}); err != nil && !client.NotFound(err) {
				return fmt.Errorf("prune deployment/%s: %w", key, err)
			}
		}
		for _, d := range leaving.away {
			if err := a.applyTarget(ctx, d); err != nil {
				return err
			}
		}
		switch {
		case len(leaving.along) > 0:
			result, err = a.c.PutPackageWith(ctx, pkg, leaving.along, options)
		case len(leaving.away)+len(leaving.pruned) > 0:
			result, err = a.c.PutPackage(ctx, pkg, options)
		}
	}
	if err != nil {
		return fmt.Errorf("apply package/%s: %w%s", pkg.Name, err, ForceHint(err, a.set.Force))
	}
	a.changed[pkg.Name] = result.Status != "unchanged"
	a.p.PrintWritten("package", pkg.Name, result)
	for _, d := range result.Deployments {
		a.stored[d.ID] = d
	}
	if result.Status == "updated" && a.set.switches != nil {
		return a.p.tellRolledBack(ctx, a.c, pkg.Name, a.set.images, a.set.hasDeployment)
	}
	return nil
}

// applyTarget stores a deployment that moves to another package. It stores that package first.
func (a *application) applyTarget(ctx context.Context, d model.Deployment) error {
	for _, pkg := range a.set.Packages {
		if pkg.Name == d.PackageName {
			if err := a.applyPackage(ctx, pkg); err != nil {
				return err
			}
		}
	}
	result, err := a.p.putDeployment(ctx, a.c, d, a.set)
	if err != nil {
		return fmt.Errorf("apply deployment/%s: %w", d.Key, err)
	}
	a.stored[d.Key] = result
	return nil
}

// applyDeployment stores a deployment and returns the result. A deployment that was already stored
// is sent again: this changes nothing, but returns its generation.
func (a *application) applyDeployment(ctx context.Context, d model.Deployment) (client.WriteResult, error) {
	result, err := a.p.putDeployment(ctx, a.c, d, a.set)
	if err != nil {
		return result, fmt.Errorf("apply deployment/%s: %w", d.Key, err)
	}
	if before, stored := a.stored[d.Key]; stored && result.Status == "unchanged" {
		result.Status = before.Status
	}
	a.p.PrintWritten("deployment", d.Key, result)
	return result, nil
}

// leaving lists the deployments of a set whose classes their package drops.
type leaving struct {
	// along stay in the package; away move to other packages.
	along, away []model.Deployment
	// pruned are to be deleted.
	pruned []string
	// complete is true if those classes have no other deployments.
	complete bool
}

// leavers finds out what a set does with the deployments of classes that a package drops.
func leavers(ctx context.Context, c *client.Client, set Manifests, pkg model.Package) (leaving, error) {
	present, err := c.ListDeployments(ctx, url.Values{"package_name": {pkg.Name}})
	if err != nil {
		return leaving{}, fmt.Errorf("list deployments of package/%s: %w", pkg.Name, err)
	}
	wanted := make(map[string]model.Deployment, len(set.Deployments))
	for _, d := range set.Deployments {
		wanted[d.Key] = d
	}
	found := leaving{complete: true}
	for _, d := range present {
		if d.DeletionRequestedAt != nil || slices.ContainsFunc(pkg.Classes, func(c model.Class) bool { return c.Key == d.ClassKey }) {
			continue
		}
		_, goes := set.pruned[d.Key]
		switch next, described := wanted[d.Key]; {
		case goes:
			found.pruned = append(found.pruned, d.Key)
		case !described:
			found.complete = false
		case next.PackageName == pkg.Name:
			found.along = append(found.along, next)
		default:
			found.away = append(found.away, next)
		}
	}
	return found, nil
}

// dropsDeployed reports whether a package was refused because it drops a deployed class.
func dropsDeployed(err error) bool {
	failed, ok := errors.AsType[*model.Error](err)
	return ok && failed.Code == model.CodeConflict && slices.ContainsFunc(failed.Problems, func(p model.Problem) bool { return p.Path == "classes" })
}

// ForceHint suggests --force if a package was refused for dropping a deployed class.
func ForceHint(err error, forced bool) string {
	if forced || !dropsDeployed(err) {
		return ""
	}
	return "\n--force stores it anyway: those deployments keep running unchanged"
}
