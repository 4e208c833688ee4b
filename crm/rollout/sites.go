package rollout

import (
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
	if next < 0 {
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
		return !sameSpec(moved, withSitesOf(r.Deployment, &moved, func(string) bool { return true })) || r.Class != nil && !target.Runs(*r.Class)
	}
	if slices.ContainsFunc(h[next:], changesMore) {
		target.Deployment = moved
	}
	return target
}

// withSitesOf returns an old document with the placement and targets of another, and with its overrides for the
// sites that were added. It changes nothing unless both run everywhere.
func withSitesOf(old model.Deployment, now *model.Deployment, isAdded func(name string) bool) model.Deployment {
	if !old.Everywhere() || !now.Everywhere() {
		return old
	}
	old.Placement, old.TargetEnvs, old.AvailableEnvs = now.Placement, now.TargetEnvs, now.AvailableEnvs
	overrides := maps.Clone(now.EnvOverrides)
	if maps.DeleteFunc(overrides, func(name string, _ model.EnvOverride) bool { return !isAdded(name) }); len(overrides) > 0 {
		maps.Copy(overrides, old.EnvOverrides)
		old.EnvOverrides = overrides
	}
	return old
}
