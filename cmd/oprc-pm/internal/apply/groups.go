package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Each write begins a release of its own. So the members of a group are stored and planned together, even if their package
// is new, unchanged, or not in the files.

// memberKeysOf returns the keys of the members of groups, by package.
func memberKeysOf(set *export.Documents) (map[string]map[string]bool, error) {
	keys := map[string]map[string]bool{}
	err := set.Each(storage.KindDeployment, func(name string, text []byte) error {
		if !bytes.Contains(text, storage.GroupMark) {
			return nil
		}
		d, err := model.ParseDeployment(bytes.Clone(text))
		if keys[d.PackageName] == nil {
			keys[d.PackageName] = map[string]bool{}
		}
		keys[d.PackageName][name] = true
		return err
	})
	return keys, err
}

// withMembers adds to some deployments of a package the members of its groups that the files have.
func (s *Manifests) withMembers(pkg string, along []model.Deployment) (_ []model.Deployment, err error) {
	members := s.Members(pkg)
	if keys := s.memberKeys[pkg]; len(keys) > 0 {
		members, err = s.later(keys)
	}
	members = slices.DeleteFunc(members, func(member model.Deployment) bool {
		return slices.ContainsFunc(along, func(d model.Deployment) bool { return d.Key == member.Key })
	})
	return slices.Concat(along, members), err
}

// prepare readies deployments for a write with their package. It keeps their switches, and allows the moves of
// members from other packages that checkOwner accepts.
func (a *application) prepare(ctx context.Context, along []model.Deployment, options *client.WriteOptions) error {
	for _, d := range along {
		if d.Group() == "" {
			continue
		}
		present, err := a.c.GetDeployment(ctx, d.Key)
		if err != nil && !client.NotFound(err) {
			return fmt.Errorf("read deployment/%s: %w", d.Key, err)
		}
		if err := checkOwner(ctx, a.c, present, d, a.set); err != nil {
			return err
		}
		options.TakeOver = options.TakeOver || present.Key != "" && present.PackageName != d.PackageName
	}
	if a.set.switches == nil {
		return nil
	}
	return a.keepSwitchesOf(ctx, along)
}

// applyMembers stores d with the other members of its package's groups, if the files have several but lack the package.
func (a *application) applyMembers(ctx context.Context, d model.Deployment) error {
	if _, stored := a.stored[d.Key]; stored || d.Group() == "" || a.set.describes(d.PackageName) {
		return nil
	}
	members, err := a.set.withMembers(d.PackageName, nil)
	if err != nil || len(members) < 2 {
		return err
	}
	options := client.WriteOptions{Force: a.set.Force, TakeOver: a.set.TakeOver}
	if err := a.prepare(ctx, members, &options); err != nil {
		return err
	}
	result, err := a.c.PutTogether(ctx, d.PackageName, members, options)
	if err != nil {
		return fmt.Errorf("apply the groups of package/%s: %w", d.PackageName, err)
	}
	a.note(result)
	first := a.stored[d.Key]
	first.Warnings = result.Warnings // they are printed with it
	a.stored[d.Key] = first
	return nil
}

// planWithMembers plans a deployment whose package is not in the files, and the members that apply would store with it.
func planWithMembers(ctx context.Context, c *client.Client, d model.Deployment, set Manifests) ([]plans.Plan, error) {
	var members []model.Deployment
	if d.Group() != "" {
		members = set.Members(d.PackageName)
	}
	if len(members) < 2 {
		planned, err := plans.OfDeployment(ctx, c, d)
		return []plans.Plan{planned}, err
	}
	planned, err := plans.OfMembers(ctx, c, members)
	return planned.Plans, err
}

// warnOfGroup warns if a group would hold its releases.
func (p commands) warnOfGroup(g *model.GroupPlan) {
	if g.Warning != "" {
		p.Errorf("warning: %s\n", cli.Cell(g.Warning))
	}
}
