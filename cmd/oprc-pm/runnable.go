package main

import (
	"context"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// checkRunnable refuses values that no cluster can run, unless they are already stored (by an older
// release, or by force). The server would refuse them too, but only after part of the set was
// stored.
func (p commands) checkRunnable(ctx context.Context, c manifest.Stored, set manifests) error {
	if !set.force {
		added, err := set.Unrunnable(ctx, c)
		if err != nil {
			return err
		}
		if len(added) > 0 {
			return model.Invalid(set.modules.explain(added))
		}
	}
	if set.modules != nil {
		for _, unread := range set.modules.unread {
			p.WarnOfMistake(unread.problem.Path, unread.message+"; the value stays as it is, and no cluster can run it")
		}
	}
	return nil
}
