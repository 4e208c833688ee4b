package apply

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// TakeOverFlag declares --take-over.
func TakeOverFlag(cmd *cobra.Command, take *bool) {
	cmd.Flags().BoolVar(take, "take-over", false, "let the packages in the files take over deployments that belong to other packages")
}

// KeepSwitches does for a rehearsal what the server does for apply. It copies pauses, cordons and drains from the state
// into a set, and reports them. It also refuses deployments that belong to other packages.
func KeepSwitches(ctx context.Context, env *cli.Env, c manifest.Stored, set *Manifests) error {
	described := set.PackagesByName()
	kept, err := set.KeepManualState(ctx, c, func(present, wanted model.Deployment) error {
		if text := manifest.ChangeCollectionWarning(&present, &wanted); text != "" {
			env.Warn("deployment/"+present.Key, text)
		}
		owner := present.PackageName
		if owner == "" || owner == wanted.PackageName || present.DeletionRequestedAt != nil || set.TakeOver || described[owner] != nil {
			return nil
		}
		switch _, err := c.GetPackage(ctx, owner); {
		case client.IsNotFound(err):
			return nil
		case err != nil:
			return fmt.Errorf("read package/%s: %w", owner, err)
		}
		return manifest.OwnedByOtherPackageError(&present, &wanted)
	})
	for _, k := range kept {
		env.Errorf("%s/%s %s\n", k.Kind, k.Name, k)
	}
	return err
}
