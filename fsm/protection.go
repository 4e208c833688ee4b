package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Only protected deployments have units in a protected cluster, and only releasers change protected deployments. Both
// rules are checked at commit, because a check before the write would race with the protection.

// mayRelease reports whether the current command may change the protected deployments of a project.
func (a *applier) mayRelease(project string) bool { return a.leads || a.from.MayRelease(project) }

// needsReleaser rejects a change of a protected deployment. model.ResultError recognizes such a rejection by its code
// and its field.
func (a *applier) needsReleaser(key string) *storage.Result {
	return a.rejectionOfField(model.CodeForbidden, "protected", "changing the protected deployment %q needs the role %s", key, model.RoleReleaser)
}

// checkNoneProtected rejects an action on a package that has a protected deployment.
func (a *applier) checkNoneProtected(pkg, action string) (*storage.Result, error) {
	key, err := storage.ProtectedDeploymentOf(a.tx, pkg)
	if err != nil || key == "" {
		return nil, err
	}
	return a.rejectionOfField(model.CodeForbidden, "protected", "package %q has the protected deployment %q, so %s needs the role %s", pkg, key, action, model.RoleReleaser), nil
}

// checkProtectedPlaces enforces that a deployment without protection names no protected cluster, and has no units in
// one. A name that it already had is accepted, because the cluster may have been protected since.
func (a *applier) checkProtectedPlaces(key string, old stored, change guardChange, fields guardedFields) (*storage.Result, error) {
	if change.after.Protected {
		return nil, nil
	}
	var had guardedFields
	var occupied []string
	if change.before.Protected {
		prefix := storage.UnitsOf(key)
		if err := storage.ScanPrefix(a.tx, prefix, func(unit, _ []byte) (bool, error) {
			cluster, _, _ := bytes.Cut(unit[len(prefix):], []byte("/"))
			occupied = append(occupied, string(cluster))
			return true, nil
		}); err != nil {
			return nil, err
		}
	} else if old.exists() {
		had = readGuardedFields(old.user)
	}
	for _, list := range []struct {
		field           string
		names, accepted []string
	}{
		{"protected", occupied, nil},
		{"target_envs", fields.TargetEnvs, had.TargetEnvs},
		{"available_envs", fields.AvailableEnvs, had.AvailableEnvs},
		{"failover.backups", fields.Failover.Backups, had.Failover.Backups},
	} {
		for _, name := range list.names {
			cluster, err := a.tx.Get(storage.ClusterKey(name))
			if err != nil {
				return nil, err
			}
			if storage.ClusterGuards(cluster).Protected && !slices.Contains(list.accepted, name) {
				return a.rejectionOfField(model.CodeInvalid, list.field, "cluster %q is protected, so only a deployment with protected: true may run there", name), nil
			}
		}
	}
	return nil, nil
}

// clusterGuards returns the protection to store for a cluster. If a new cluster does not state it, it follows the
// other clusters of its environments. Otherwise a developer's deployment could reach a new production site first.
func (a *applier) clusterGuards(c storage.PutCluster, old stored, stated storage.Guards) (storage.Guards, error) {
	if old.exists() || stated.AreStated() {
		return stated.Inherit(storage.ClusterGuards(old.user)), nil
	}
	if isUsed, err := storage.UsesVersions(a.tx); err != nil || !isUsed {
		return stated, err
	}
	// open holds the environments in which no unprotected cluster has been found yet.
	open, _ := decodeMember[[]string](slices.Concat([]byte("{"), c.Document, []byte("}")), "environments") // an unreadable list is empty
	hasProtected := map[string]bool{}
	err := storage.ScanPrefix(a.tx, []byte(storage.ClusterPrefix), func(key, document []byte) (bool, error) {
		isProtected := storage.ClusterGuards(document).Protected
		if isProtected && !slices.ContainsFunc(open, func(name string) bool { return !hasProtected[name] }) {
			return len(open) > 0, nil // it would tell nothing new
		}
		theirs, err := decodeMember[[]string](document, "environments")
		if err != nil {
			return false, fmt.Errorf("read %s: %w", key, err)
		}
		for _, name := range theirs {
			hasProtected[name] = isProtected
		}
		open = slices.DeleteFunc(open, func(name string) bool { return !isProtected && slices.Contains(theirs, name) })
		return len(open) > 0, nil
	})
	inherits := slices.ContainsFunc(open, func(name string) bool { return hasProtected[name] })
	return stated.Inherit(storage.Guards{Protected: inherits}), err
}

// checkClusterProtection checks the change or the deletion of a cluster that is protected before or after it.
func (a *applier) checkClusterProtection(name string, old stored, isProtected bool) (*storage.Result, error) {
	wasProtected := storage.ClusterGuards(old.user).Protected
	if (wasProtected || isProtected) && !a.mayRelease(model.AllProjects) {
		return a.rejectionOfField(model.CodeForbidden, "protected", "changing the protected cluster %q needs the role %s", name, model.RoleOperator), nil
	}
	if wasProtected || !isProtected {
		return nil, nil
	}
	units, err := a.unitsOn(name)
	if err != nil {
		return nil, err
	}
	var others []string
	for _, unit := range units {
		document, err := a.tx.Get(storage.DeploymentKey(unit.deployment))
		if err != nil {
			return nil, err
		}
		if !storage.DeploymentGuards(document).Protected {
			others = append(others, unit.deployment)
		}
	}
	if len(others) == 0 {
		return nil, nil
	}
	return a.rejectionOfField(model.CodeConflict, "protected",
		"cluster %q has units of deployments that are not protected (%s); pin them and set protected: true, or move them away", name, someOf(slices.Compact(others))), nil
}
