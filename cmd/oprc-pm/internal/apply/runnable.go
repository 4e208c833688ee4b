package apply

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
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
