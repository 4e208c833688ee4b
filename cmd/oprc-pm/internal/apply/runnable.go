package apply

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// CheckRunnable refuses values that no cluster can run, unless they are already stored (by an older
// release, or by force), and checks that can't be called. It does for a rehearsal what the server does for apply.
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
	set.Modules.warnOfUnread(env)
	return nil
}
