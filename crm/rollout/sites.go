package rollout

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// WithCurrentSites returns the target revision of a rollback, with its site selection replaced by that of the
// deployment's current document (the parameter now). It changes the target only if both use placement.everywhere. With
// the target's old placement, the sites that were added since would keep the rejected revision. The function cluster
// must return the zero value for an unknown name.
func (h History) WithCurrentSites(target model.Revision, now *model.Deployment, cluster func(name string) model.Cluster) model.Revision {
	next := slices.IndexFunc(h, func(r model.Revision) bool { return r.Revision > target.Revision })
	if next < 0 || target.Withdrawn {
		return target
	}
	old := target.Deployment
	moved := withSitesOf(old, now, func(name string) bool {
		c := cluster(name)
		omits := func(envs []string) bool {
			return len(envs) > 0 && !slices.ContainsFunc(envs, func(env string) bool { return env == name || slices.Contains(c.Environments, env) })
		}
		wasNoSite := c.CreatedAt != nil && (c.CreatedAt.After(h[next].CreatedAt) || !plan.FitsLabels(old.Placement, c.Labels))
		return wasNoSite || omits(old.TargetEnvs) || omits(old.AvailableEnvs)
	})
	// If the later revisions have only added sites, the user wants to undo exactly that, so the target keeps its old
	// placement.
	changesMore := func(r model.Revision) bool {
		if r.SharesGroupWith(&target) && !r.HasContentOf(&target) { // another member may be the reason
			return true
		}
		return !sameSpec(moved, withSitesOf(r.Deployment, &moved, func(string) bool { return true })) || r.Class != nil && !target.Runs(*r.Class)
	}
	if slices.ContainsFunc(h[next:], changesMore) {
		target.Deployment = moved
	}
	return target
}

// Restore returns the document that a rollback to target stores, like model.Revision.Restore. target is a result of
// WithCurrentSites. If it has kept the env_overrides of sites that were added later, the returned document records a
// digest of its overrides. Without the digest, an override that a user adds afterwards would count as part of the
// rollback, and would skip the staged rollout, its checks and its approval.
func (h History) Restore(target model.Revision, d *model.Deployment) model.Deployment {
	back := target.Restore(d)
	if !target.Withdrawn && len(back.EnvOverrides) != len(h.Find(target.Revision).Deployment.EnvOverrides) {
		back.ChangeRollout(func(r *model.Rollout) { r.Approved = approvalOfOverrides(&back) })
	}
	return back
}

func approvalOfOverrides(d *model.Deployment) string {
	document, _ := model.EncodeDeployment(model.Deployment{EnvOverrides: d.EnvOverrides}) // they come from stored documents
	return fmt.Sprintf("%d@%.8x", d.PinnedTo(), sha256.Sum256(document))
}

// withSitesOf returns the document old with the placement and the targets of now, and with now's overrides for the
// sites that were added. It changes nothing unless both documents use placement.everywhere.
func withSitesOf(old model.Deployment, now *model.Deployment, isAdded func(name string) bool) model.Deployment {
	if !old.Everywhere() || !now.Everywhere() {
		return old
	}
	old.Placement, old.TargetEnvs, old.AvailableEnvs = now.Placement, now.TargetEnvs, now.AvailableEnvs
	overrides := maps.Clone(now.EnvOverrides)
	maps.DeleteFunc(overrides, func(name string, _ model.EnvOverride) bool { return !isAdded(name) })
	if len(overrides) > 0 {
		maps.Copy(overrides, old.EnvOverrides)
		old.EnvOverrides = overrides
	}
	return old
}

// WithAllowedPlacement returns the target revision of a rollback. If that names a cluster which has been protected
// since, and the deployment (the parameter now) is not protected, the result has the present placement instead, and
// forbidden is that cluster. The function cluster may be nil.
func WithAllowedPlacement(target model.Revision, now *model.Deployment, cluster func(name string) model.Cluster) (_ model.Revision, forbidden string) {
	if now.IsProtected() || cluster == nil {
		return target, ""
	}
	d := &target.Deployment
	for _, name := range slices.Concat(d.TargetEnvs, d.AvailableEnvs) {
		if c := cluster(name); c.IsProtected() {
			d.Placement = now.Placement
			d.TargetEnvs = now.TargetEnvs
			d.AvailableEnvs = now.AvailableEnvs
			return target, name
		}
	}
	return target, ""
}
