package main

import (
	"context"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// checkRunnable refuses values that no cluster can run, unless they are already stored (by an older
// release, or by force). The server would refuse them too, but only after part of the set was
// stored.
func (p *program) checkRunnable(ctx context.Context, c manifest.Stored, set manifests) error {
	if set.force {
		return nil
	}
	added, err := set.Unrunnable(ctx, c)
	if err != nil {
		return err
	}
	return model.Invalid(added)
}
