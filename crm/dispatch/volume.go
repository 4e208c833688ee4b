package dispatch

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A new persistent deployment is planned on a volume. If the cluster turns out to give none
// before any unit has served, the deployment is planned again, in memory and for good.

// noVolume says why a deployment falls back to memory; empty: it does not.
func (l lesson) noVolume(units []model.UnitStatus) string {
	if slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Served }) {
		return ""
	}
	for ref, o := range l.outcomes {
		// No earlier release took odgm.volume, so a deployment with it may wait for its volume.
		if unit, _ := findUnit(units, ref); o.noVolume != "" && unit.Volume != nil && unit.Volume.Request == nil {
			return "cluster " + ref.Cluster + ": " + o.noVolume
		}
	}
	return ""
}

// notUpgraded says why a new deployment gets no volume while an older node could become the
// leader; empty: none could.
func (d *Dispatcher) notUpgraded(deployment *model.Deployment) string {
	if d.deps.KnowVolumes == nil || !plan.NeverPlaced(deployment) || d.deps.KnowVolumes() == nil {
		return ""
	}
	return "volumes need release 0.7 on every node of the control plane"
}

// volume returns the claim that has the deployment's objects or is to get them, and its cluster.
func (o observer) volume() (claim, cluster string) {
	for _, unit := range o.records {
		if unit.Volume != nil && unit.Served && unit.Phase != model.UnitDeleting {
			return unit.Volume.Claim, unit.Cluster
		}
	}
	if v := o.w.plan.Volume(); v != nil {
		return v.Claim, o.w.plan.Units[0].TargetCluster
	}
	return "", ""
}

// persistence returns the deployment's claim, and its condition Persistent if it has one.
func (o observer) persistence() (string, []model.Condition) {
	const kind = model.ConditionPersistent
	before := slices.DeleteFunc(slices.Clone(o.s.deployment.Conditions), func(c model.Condition) bool { return c.Type != kind })
	claim, cluster := o.volume()
	var c model.Condition
	switch why := o.w.plan.NoVolume; {
	case o.w.deleting || o.w.unplanned:
		return o.s.deployment.VolumeClaim, before
	case claim != "" && slices.ContainsFunc(o.records, func(u model.UnitStatus) bool { return u.Volume != nil && u.Served }):
		c = verdict(kind, model.ConditionTrue, "OnVolume", "objects are on claim %s in cluster %s", claim, cluster)
	case claim != "":
		c = verdict(kind, model.ConditionUnknown, "AwaitingVolume", "the data grid has not opened claim %s in cluster %s yet", claim, cluster)
	case why == "":
		return "", nil
	case why == plan.StartedInMemory && len(before) > 0 && before[0].Reason == model.ReasonNoVolume:
		return "", before // it has the first cause
	case o.s.deployment.SeveralClusters():
		c = verdict(kind, model.ConditionFalse, "SeveralClusters", "objects are in memory: %s", why)
	default:
		c = verdict(kind, model.ConditionFalse, model.ReasonNoVolume, "objects are in memory: %s", why)
	}
	return claim, []model.Condition{c}
}
