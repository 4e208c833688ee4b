package gitops

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// This file handles rollbacks of deployment groups. A rollback pins the members of a group to an earlier revision until
// they are written again. They are written together, so that the rollback ends for all of them or for none. Some
// members, or their package, may be described by other Kubernetes resources than the one being reconciled.

// staysMember reports whether the stored deployment present is in a group, and its desired state wanted keeps it in the
// same group and package.
func staysMember(present, wanted *model.Deployment) bool {
	return wanted.Group() != "" && wanted.Group() == present.Group() && wanted.PackageName == present.PackageName
}

// documentOf returns the element of documents with the given kind and name, or nil.
func documentOf(documents []documentState, kind, name string) *documentState {
	at := slices.IndexFunc(documents, func(f documentState) bool { return f.kind == kind && f.name == name })
	if at < 0 {
		return nil
	}
	return &documents[at]
}

func writesPackage(documents []documentState, name string) bool {
	f := documentOf(documents, "package", name)
	return f != nil && f.write
}

// packagesOf returns the names of the set's packages, and of the packages of those deployments in the set that belong
// to a group.
func packagesOf(set *manifest.Set) (names []string) {
	for i := range set.Packages {
		names = append(names, set.Packages[i].Name)
	}
	for i := range set.Deployments {
		if d := &set.Deployments[i]; d.Group() != "" && !slices.Contains(names, d.PackageName) {
			names = append(names, d.PackageName)
		}
	}
	return names
}

// resolveGroupRollbacks decides, for each rolled-back group that the resource is about to change, whether the rollback
// stays or ends, and records that in documents. For the rollbacks that end, it returns the desired states of the
// members that other resources describe, because those must be written too.
func (r *resource) resolveGroupRollbacks(ctx context.Context, set *manifest.Set, documents []documentState) (lifted []model.Deployment, _ error) {
	for _, pkg := range packagesOf(set) {
		changes := func(group string) bool {
			return writesPackage(documents, pkg) || slices.ContainsFunc(set.GroupMembers(pkg), func(d model.Deployment) bool {
				f := documentOf(documents, "deployment", d.Key)
				return (group == "" || group == d.Group()) && (f.write || !f.rolledBack && isHeldByPins(f.deployment))
			})
		}
		if !changes("") {
			continue
		}
		groups, err := r.pinnedMembers(ctx, pkg, set)
		if err != nil {
			return nil, err
		}
		for name, pinned := range groups {
			if !changes(name) {
				continue
			}
			others, err := r.resolveGroupRollback(ctx, set, documents, pinned)
			if err != nil {
				return nil, err
			}
			lifted = append(lifted, others...)
		}
	}
	return lifted, nil
}

// isHeldByPins reports whether a group member that is not rolled back itself may be waiting for other members that are
// still rolled back. That happens if a write races with a rollback, and ends the rollback for only some members.
func isHeldByPins(d *model.Deployment) bool {
	return d.PinnedTo() == 0 && d.RolloutStatus != nil && d.RolloutStatus.Cause == model.CauseGroup
}

// pinnedMembers returns, by group, the desired states of a package's group members that a rollback has pinned to an
// earlier revision.
func (r *resource) pinnedMembers(ctx context.Context, pkg string, set *manifest.Set) (map[string][]model.Deployment, error) {
	stored, err := r.api.ListDeployments(ctx, url.Values{"package_name": {pkg}})
	if err != nil {
		return nil, fmt.Errorf("list deployments of package/%s: %w", pkg, err)
	}
	groups := map[string][]model.Deployment{}
	for _, d := range stored {
		if d.Group() == "" || d.PinnedTo() == 0 {
			continue
		}
		wanted := r.desiredDeployment(d.Key, set.Deployments)
		if wanted == nil || !staysMember(&d, wanted) || wanted.PinnedTo() != 0 {
			continue
		}
		if d.ObservedGeneration < d.Generation { // the rollback may have no revision yet
			return nil, model.Errorf(model.CodeUnavailable, "waiting until the control plane has read the rollback of group %s", d.Group())
		}
		groups[d.Group()] = append(groups[d.Group()], *wanted)
	}
	return groups, nil
}

// resolveGroupRollback decides whether the rollback of one group stays; pinned holds the desired states of its
// rolled-back members. The rollback stays if those states together are still the version that the rollback undid.
// Otherwise the function marks this resource's members for writing, and returns the members that other resources
// describe.
func (r *resource) resolveGroupRollback(ctx context.Context, set *manifest.Set, documents []documentState, pinned []model.Deployment) ([]model.Deployment, error) {
	var others manifest.Set
	for _, d := range pinned {
		if documentOf(documents, "deployment", d.Key) == nil {
			others.Deployments = append(others.Deployments, d)
		}
	}
	undone, err := r.undoes(ctx, slices.Concat(set.SameGroupAs(pinned[0]), others.Deployments), set.Packages)
	if err != nil {
		return nil, err
	}
	for _, d := range pinned {
		if f := documentOf(documents, "deployment", d.Key); f != nil {
			f.rolledBack, f.write = undone, !undone
		}
	}
	if undone {
		return nil, nil
	}
	_, err = others.KeepManualState(ctx, r.api, func(model.Deployment, model.Deployment) error { return nil })
	return others.Deployments, err
}
