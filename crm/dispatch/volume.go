package dispatch

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A new persistent deployment is planned on a volume. If the cluster turns out not to provide one
// before any unit has served, the deployment is planned again and stays in memory permanently.

func servedOnVolume(u model.UnitStatus) bool { return u.Volume != nil && u.Served }

// claimUsed reports whether any unit has served from the claim of a record.
func claimUsed(units []model.UnitStatus, record model.UnitStatus) bool {
	return record.Volume != nil && slices.ContainsFunc(plan.UnitsIn(units, record.Cluster), func(u model.UnitStatus) bool {
		return servedOnVolume(u) && u.Volume.Claim == record.Volume.Claim
	})
}

// seeksClaim reports whether a new deployment asks all clusters for its claim: its class is
// persistent, and it names no cluster.
func (r *run) seeksClaim(s storedState) bool {
	d := &s.deployment
	if s.pkg == nil {
		return false
	}
	class, _ := d.ClassIn(s.pkg)
	named := func(name string) bool { _, exists := r.deps.Inventory.Cluster(name); return exists }
	return isNew(*d) && class.IsPersistent() && !slices.ContainsFunc(d.TargetEnvs, named)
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
	return !slices.ContainsFunc(units, servedOnVolume) && (d.VolumeClaim != "" || plan.NeverPlaced(d)) &&
		slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Served })
}

// noVolume returns why a deployment falls back to memory, or "" if it does not.
func (p pendingUpdates) noVolume(units []model.UnitStatus) string {
	if slices.ContainsFunc(units, servedOnVolume) {
		return ""
	}
	for ref, o := range p.results {
		// No earlier release accepted odgm.volume, so a deployment that sets it may wait for its
		// volume.
		if unit, _ := findUnit(units, ref); o.NoVolume != "" && unit.Volume != nil && unit.Volume.Request == nil {
			return "cluster " + ref.Cluster + ": " + o.NoVolume
		}
	}
	return ""
}

// notUpgraded returns why a new deployment gets no volume while an older node could become the
// leader, or "" if there is no such node.
func (d *Dispatcher) notUpgraded(deployment *model.Deployment) string {
	if d.deps.KnowVolumes == nil || !plan.NeverPlaced(deployment) || d.deps.KnowVolumes() == nil {
		return ""
	}
	return "volumes need release 0.7 on every node of the control plane"
}

// volume returns the claim that holds or will hold the deployment's objects, and its cluster.
func (o observer) volume() (claim, cluster string) {
	for _, unit := range o.records {
		if servedOnVolume(unit) && unit.Phase != model.UnitDeleting {
			return unit.Volume.Claim, unit.Cluster
		}
	}
	if v := o.desired.plan.Volume(); v != nil {
		return v.Claim, o.desired.plan.Units[0].TargetCluster
	}
	return "", ""
}

// persistence returns the deployment's claim, and its Persistent condition if it has one.
func (o observer) persistence() (string, []model.Condition) {
	const kind = model.ConditionPersistent
	before := slices.DeleteFunc(slices.Clone(o.stored.deployment.Conditions), func(c model.Condition) bool { return c.Type != kind })
	claim, cluster := o.volume()
	where := "in cluster " + cluster
	if o.desired.plan.Everywhere() {
		where = "at each site"
	}
	var c model.Condition
	switch why := o.desired.plan.NoVolume; {
	case o.desired.deleting || o.desired.unplanned:
		return o.stored.deployment.VolumeClaim, before
	case claim != "" && slices.ContainsFunc(o.records, servedOnVolume):
		c = verdict(kind, model.ConditionTrue, "OnVolume", "objects are on claim %s %s", claim, where)
	case claim != "":
		c = verdict(kind, model.ConditionUnknown, "AwaitingVolume", "the data grid has not opened claim %s %s yet", claim, where)
	case why == "":
		return "", nil
	case o.desired.plan.StartedInMemory && len(before) > 0 && before[0].Reason == model.ReasonNoVolume:
		return "", before // keep the original cause
	case o.stored.deployment.SeveralClusters():
		c = verdict(kind, model.ConditionFalse, "SeveralClusters", "objects are in memory: %s", why)
	default:
		c = verdict(kind, model.ConditionFalse, model.ReasonNoVolume, "objects are in memory: %s", why)
	}
	return claim, []model.Condition{c}
}
