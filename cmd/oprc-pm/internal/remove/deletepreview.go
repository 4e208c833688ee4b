package remove

import (
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// preview prints what delete would do.
func (d *deletion) preview(ctx context.Context, targets []show.Target) error {
	before := &earlierTargets{deletion: d, gone: map[string]bool{}}
	for _, t := range targets {
		name := t.Kind.Singular + "/" + t.Name
		if pkg, bound := d.owners[t.Name]; bound && t.Kind.Collection == client.Deployments {
			if present, err := d.c.GetDeployment(ctx, t.Name); err == nil && present.PackageName != pkg {
				d.p.Errorf("%s stays: it belongs to package %s\n", name, present.PackageName)
				continue
			}
		}
		planned, err := plans.OfDeletion(ctx, d.c, t.Kind.Collection, t.Name, d.o.cascade, d.o.force)
		switch {
		case client.IsNotFound(err) && d.o.ignoreNotFound:
			d.p.Printf("%s not found\n", name)
		case model.CodeOf(err) == model.CodeConflict && len(before.gone) > 0:
			if err := before.resolve(ctx, t, err); err != nil {
				return fmt.Errorf("delete %s: %w", name, err)
			}
			d.p.Printf("%s deleted after those above (dry run)\n", name)
		case err != nil:
			return fmt.Errorf("delete %s: %w", name, err)
		default:
			d.printPreview(name, t.Kind.Collection == client.Clusters, planned)
		}
		before.gone[name] = true
	}
	return nil
}

// earlierTargets holds what a deletion removes before its next target. The server judges each target
// against the present state, in which they all still exist.
type earlierTargets struct {
	*deletion
	// gone holds them as KIND/NAME.
	gone map[string]bool
	// packages and deployments are all stored ones. They are read at the first conflict.
	packages    []model.Package
	deployments []model.Deployment
}

// resolve returns nil if the earlier targets are all that stands in the way of t. Otherwise it returns
// the server's conflict, with what would remain.
func (e *earlierTargets) resolve(ctx context.Context, t show.Target, conflict error) (err error) {
	if e.packages == nil {
		if e.packages, err = e.c.ListPackages(ctx, nil); err != nil {
			return err
		}
		if e.deployments, err = e.c.ListDeployments(ctx, nil); err != nil {
			return err
		}
	}
	var obstacles []string
	isCluster := t.Kind.Collection == client.Clusters
	for _, p := range e.packages {
		if !isCluster && slices.Contains(model.DependencyNames(p.Dependencies), t.Name) {
			obstacles = append(obstacles, "package/"+p.Name)
		}
	}
	for _, d := range e.deployments {
		placed := isCluster && slices.Contains(d.Summary().Clusters, t.Name)
		holdsCluster := placed || isCluster && slices.Contains(d.Environments(), t.Name)
		holdsPackage := !isCluster && !e.o.cascade && d.PackageName == t.Name && d.DeletionRequestedAt == nil
		switch {
		case !holdsCluster && !holdsPackage:
		case placed && len(e.o.files) == 0:
			return conflict // only a deletion from files waits until the units are gone
		case e.o.cascade && e.gone["package/"+d.PackageName]:
			obstacles = append(obstacles, "package/"+d.PackageName)
		default:
			obstacles = append(obstacles, "deployment/"+d.Key)
		}
	}
	if len(obstacles) == 0 {
		return conflict
	}
	if left := slices.DeleteFunc(obstacles, func(name string) bool { return e.gone[name] }); len(left) > 0 {
		return fmt.Errorf("%w; the deletions above leave %s", conflict, model.NameList(left))
	}
	return nil
}

func (d *deletion) printPreview(name string, isCluster bool, planned model.DeletionPlan) {
	d.p.Printf("%s deleted (dry run)\n", name)
	for _, key := range planned.Deployments {
		d.p.Printf("  deployment/%s goes with it\n", key)
	}
	if planned.Omitted > 0 {
		d.p.Printf("  and %s\n", model.Counted(planned.Omitted, "more deployment"))
	}
	switch units := model.Counted(planned.Units, "unit"); {
	case planned.Units > 0 && isCluster:
		d.p.Printf("  this forgets %s, but stops none\n", units)
	case planned.Units > 0:
		d.p.Printf("  this deletes %s in %s, with the objects held in memory there\n", units, model.NameList(planned.Clusters))
	}
	for _, claim := range planned.Claims {
		d.p.Printf("  the objects on claim %s stay\n", claim)
	}
	if len(planned.Publications) > 0 {
		d.p.Printf("  this deletes the publications %s, with their histories\n", model.NameList(planned.Publications))
	}
	if len(planned.Offline) > 0 {
		d.p.Printf("  the deletion ends only when these offline clusters have returned: %s\n", model.NameList(planned.Offline))
	}
	if planned.Message != "" {
		d.p.Warn(name, planned.Message)
	}
}
