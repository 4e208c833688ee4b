package apply

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// A deployment belongs to the package that it names. If two files use the same key, perhaps in two
// teams, they must not silently overwrite each other's deployment.

// TakeOverFlag declares --take-over.
func TakeOverFlag(cmd *cobra.Command, take *bool) {
	cmd.Flags().BoolVar(take, "take-over", false, "let the packages in the files take over deployments that belong to other packages")
}

// describes reports whether a package is in the set.
func (s *Manifests) describes(pkg string) bool {
	if s.described != nil {
		return s.described(pkg)
	}
	return s.Describes(pkg)
}

// checkOwner refuses a deployment that belongs to another package, before anything is sent. The
// move is allowed if the set contains both packages, or if the old package no longer exists.
func checkOwner(ctx context.Context, c manifest.Stored, present, wanted model.Deployment, set Manifests) error {
	owner := present.PackageName
	if owner == "" || owner == wanted.PackageName || present.DeletionRequestedAt != nil || set.TakeOver || set.describes(owner) {
		return nil
	}
	switch _, err := c.GetPackage(ctx, owner); {
	case client.NotFound(err):
		return nil
	case err != nil:
		return fmt.Errorf("read package/%s: %w", owner, err)
	}
	return model.Errorf(model.CodeConflict, "deployment/%s belongs to package %s, not to %s: give it another key, or take it over with --take-over",
		wanted.Key, owner, wanted.PackageName)
}

// putDeployment stores a deployment of a set, if the ownership check allows it.
func (p commands) putDeployment(ctx context.Context, c *client.Client, d model.Deployment, set Manifests) (client.WriteResult, error) {
	return p.putSwitched(ctx, c, manifest.Set{Deployments: []model.Deployment{d}}, set, "deployment/"+d.Key, func(now manifest.Set, version uint64) (client.WriteResult, error) {
		return putOwned(ctx, c, now.Deployments[0], set, version)
	})
}

func putOwned(ctx context.Context, c *client.Client, d model.Deployment, set Manifests, version uint64) (client.WriteResult, error) {
	result, err := c.PutDeployment(ctx, d, client.WriteOptions{IfMatch: version, Force: set.Force, TakeOver: set.TakeOver})
	if model.CodeOf(err) != model.CodeConflict {
		return result, err
	}
	present, unread := c.GetDeployment(ctx, d.Key)
	if unread != nil || present.PackageName == d.PackageName {
		return result, err
	}
	if refused := checkOwner(ctx, c, present, d, set); refused != nil {
		return result, refused
	}
	return c.PutDeployment(ctx, d, client.WriteOptions{IfMatch: version, Force: set.Force, TakeOver: true})
}

// ForeignError means that a deployment belongs to another package.
type ForeignError struct{ Owner string }

func (e *ForeignError) Error() string { return "belongs to package " + e.Owner }

// DeleteOwn deletes a deployment only if it still belongs to pkg. Otherwise it returns a
// ForeignError.
func DeleteOwn(ctx context.Context, c *client.Client, key, pkg string, o client.WriteOptions) (client.WriteResult, error) {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		raw, meta, err := c.GetRaw(ctx, client.Resource(client.Deployments, key), nil)
		if err != nil {
			return client.WriteResult{}, err
		}
		present, err := model.ParseDeployment(raw)
		if err != nil {
			return client.WriteResult{}, fmt.Errorf("read deployment/%s: %w", key, err)
		}
		if present.PackageName != pkg {
			return client.WriteResult{}, &ForeignError{present.PackageName}
		}
		// Status updates also change the version, so a retry may be needed.
		o.IfMatch = meta.ResourceVersion
		result, err := c.DeleteDeployment(ctx, key, o)
		if model.CodeOf(err) != model.CodeFailedPrecondition || attempt == attempts {
			return result, err
		}
	}
}
