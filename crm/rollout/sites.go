package rollout

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// AtTodaysSites returns the target of a rollback with the sites of the document now, if both run everywhere. With its
// old placement, the sites that were added since would keep the rejected revision. cluster returns the zero value for
// an unknown name.
func (h History) AtTodaysSites(target model.Revision, now *model.Deployment, cluster func(name string) model.Cluster) model.Revision {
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
	// If the revisions since have only added sites, the rollback is meant for those.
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

// Restore is Revision.Restore for a result of AtTodaysSites. If that has kept overrides, the document says which.
// Otherwise an override that a user adds to it later would count as part of the rollback, and skip all gates.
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

// withSitesOf returns an old document with the placement and targets of another, and with its overrides for the
// sites that were added. It changes nothing unless both run everywhere.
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
