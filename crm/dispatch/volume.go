package dispatch

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A new persistent deployment is planned on a volume. If the cluster turns out not to provide one
// before any unit has served, the deployment is planned again and stays in memory permanently.

// claimUse reports whether any unit has served from the claim of a record. It also returns the latest
// SiteReplaced of those units.
func claimUse(units []model.UnitStatus, record model.UnitStatus) (used bool, replaced int64) {
	if record.Volume == nil {
		return false, 0
	}
	for _, u := range plan.UnitsIn(units, record.Cluster) {
		if plan.ServedOnVolume(u) && u.Volume.Claim == record.Volume.Claim {
			used, replaced = true, max(replaced, u.SiteReplaced)
		}
	}
	return used, replaced
}

// heedReplacement lets a call create a used claim again if the site has been joined with --replace since, which is
// the user's word that the claim is gone.
func (r *run) heedReplacement(ctx context.Context, c *unitCall) {
	if c.record.Volume == nil {
		return
	}
	if site, err := r.readSite(ctx, c.record.Cluster); err == nil && site.Replaced > c.siteReplaced {
		c.claimUsed, c.siteReplaced = false, site.Replaced
	}
}

// readSite returns the record of a cluster's site, or the zero value.
func (r *run) readSite(ctx context.Context, cluster string) (site storage.Site, err error) {
	_, err = r.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) error {
		site, err = storage.ReadSite(reader, cluster)
		return err
	})
	return site, err
}

// seeksClaim reports whether a new deployment asks all clusters for its claim: its class is
// persistent, and it names no cluster.
func (r *run) seeksClaim(s decision.Stored) bool {
	d := &s.Deployment
	if s.Package == nil {
		return false
	}
	class, _ := d.ClassIn(s.Package)
	named := func(name string) bool { _, exists := r.deps.Inventory.Cluster(name); return exists }
	return decision.IsNew(*d) && class.IsPersistent() && !slices.ContainsFunc(d.TargetEnvs, named)
}

// searchClaim finds the claim that an earlier deployment of this name left in a cluster, so that
// the new one is placed there. If there are several claims, the newest wins.
func (r *run) searchClaim(ctx context.Context, d *model.Deployment, cluster string, k *deploymentCache) {
	pods := r.reach(cluster).Pods
	if pods == nil || !r.deps.Gate.Allow(cluster) {
		return
	}
	// A cluster that does not answer cannot be chosen.
	claim, _ := pods.CheckVolume(ctx, crm.Origin{Deployment: d.Key}, model.DeploymentUnit{
		DeploymentKey: d.Key, PackageName: d.PackageName, ClassKey: d.ClassKey, Volume: &model.UnitVolume{Claim: plan.ClaimOf(d)},
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if claim.CreatedAt.After(k.claimMade) {
		k.claimIn, k.claimMade = cluster, claim.CreatedAt
	}
}

// foundInMemory reports whether a unit was found running without a volume.
func foundInMemory(d *model.Deployment, units []model.UnitStatus) bool {
	return !slices.ContainsFunc(units, plan.ServedOnVolume) && (d.VolumeClaim != "" || plan.NeverPlaced(d)) &&
		slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Served })
}

// notUpgraded returns why a new deployment gets no volume while an older node could become the
// leader, or "" if there is no such node.
func (d *Dispatcher) notUpgraded(deployment *model.Deployment) string {
	if d.deps.KnowVolumes == nil || !plan.NeverPlaced(deployment) || d.deps.KnowVolumes() == nil {
		return ""
	}
	return "volumes need release 0.7 on every node of the control plane"
}
