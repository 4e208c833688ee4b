package apply

import (
	"cmp"
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// CheckRunnable refuses values that no cluster can run, unless they are already stored (by an older
// release, or by force), and checks that can't be called. The server would refuse them too, but only
// after part of the set was stored.
func CheckRunnable(ctx context.Context, env *cli.Env, c manifest.Stored, set Manifests) error {
	if !set.Force {
		added, err := set.Unrunnable(ctx, c)
		if err != nil {
			return err
		}
		if len(added) > 0 {
			return model.Invalid(set.Modules.explain(added))
		}
		uncallable, err := set.CheckProblems(ctx, c)
		if err = cmp.Or(err, model.Invalid(uncallable)); err != nil {
			return err
		}
	}
	if set.Modules != nil {
		for _, unread := range set.Modules.unread {
			env.Warn(unread.problem.Path, unread.message+"; the value stays as it is, and no cluster can run it")
		}
	}
	return nil
}

// refuseLostChecks refuses packages that take away a method that a deployment outside the files checks. It
// is for --strict; the server only warns.
func refuseLostChecks(ctx context.Context, c *client.Client, set Manifests) error {
	var problems []model.Problem
	for _, pkg := range set.Packages {
		stored, err := c.GetPackage(ctx, pkg.Name)
		if client.NotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read package/%s: %w", pkg.Name, err)
		}
		found, err := deploymentsOf(ctx, c, set, pkg)
		if err != nil {
			return err
		}
		for _, d := range found.others {
			if problem := d.CheckLost(&stored, &pkg); problem != nil {
				problems = append(problems, *problem)
			}
		}
	}
	return model.Invalid(problems)
}
