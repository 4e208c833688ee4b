package remove

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/model"
)

// preview prints what delete would do. The server judges each target against the present state, in
// which the targets before it still exist. So a conflict is no failure if those come from files or
// are of another kind: deleting them may resolve it.
func (d *deletion) preview(ctx context.Context, targets []show.Target) error {
	for i, t := range targets {
		name := t.Kind.Singular + "/" + t.Name
		if pkg, bound := d.owners[t.Name]; bound && t.Kind.Collection == client.Deployments {
			if present, err := d.c.GetDeployment(ctx, t.Name); err == nil && present.PackageName != pkg {
				d.p.Errorf("%s stays: it belongs to package %s\n", name, present.PackageName)
				continue
			}
		}
		planned, err := plans.OfDeletion(ctx, d.c, t.Kind.Collection, t.Name, d.o.cascade, d.o.force)
		switch {
		case client.NotFound(err) && d.o.ignoreNotFound:
			d.p.Printf("%s not found\n", name)
		case model.CodeOf(err) == model.CodeConflict && i > 0 && (len(d.o.files) > 0 || targets[i-1].Kind != t.Kind):
			d.p.Printf("%s can be deleted only if the deletions above resolve this (dry run): %s\n", name, cli.Cell(err.Error()))
		case err != nil:
			return fmt.Errorf("delete %s: %w", name, err)
		default:
			d.printPreview(name, t.Kind.Collection == client.Clusters, planned)
		}
	}
	return nil
}

func (d *deletion) printPreview(name string, isCluster bool, planned plans.Deletion) {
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
	if planned.Message != "" {
		d.p.Warn(name, planned.Message)
	}
}
