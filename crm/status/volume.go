package status

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// volume returns the PersistentVolumeClaim that holds or will hold the deployment's objects, and the claim's cluster. A
// restore of the objects may have moved the data grid to another claim. That claim is then returned, unless the
// deployment runs at every site.
func (o observer) volume() (claim, cluster string) {
	for _, unit := range o.Records {
		if plan.ServedOnVolume(unit) && unit.Phase != model.UnitDeleting {
			if o.Desired.Plan.Everywhere() {
				return unit.Volume.Claim, unit.Cluster
			}
			return unit.LiveClaim(), unit.Cluster
		}
	}
	if v := o.Desired.Plan.Volume(); v != nil {
		return v.Claim, o.Desired.Plan.Units[0].TargetCluster
	}
	return "", ""
}

// persistence returns the deployment's claim, and its Persistent condition if it has one.
func (o observer) persistence() (string, []model.Condition) {
	const kind = model.ConditionPersistent
	before := slices.DeleteFunc(slices.Clone(o.Deployment.Conditions), func(c model.Condition) bool { return c.Type != kind })
	claim, cluster := o.volume()
	where := "in cluster " + cluster
	if o.Desired.Plan.Everywhere() {
		where = "at each site"
	}
	var c model.Condition
	switch why := o.Desired.Plan.NoVolume; {
	case o.Desired.Deleting || o.Desired.Unplanned:
		return o.Deployment.VolumeClaim, before
	case claim != "" && slices.ContainsFunc(o.Records, plan.ServedOnVolume):
		c = verdict(kind, model.ConditionTrue, "OnVolume", "objects are on claim %s %s", claim, where)
	case claim != "":
		c = verdict(kind, model.ConditionUnknown, "AwaitingVolume", "the data grid has not opened claim %s %s yet", claim, where)
	case why == "":
		return "", nil
	case o.Desired.Plan.StartedInMemory && len(before) > 0 && before[0].Reason == model.ReasonNoVolume:
		return "", before // keep the original cause
	case o.Deployment.SeveralClusters():
		c = verdict(kind, model.ConditionFalse, "SeveralClusters", "objects are in memory: %s", why)
	default:
		c = verdict(kind, model.ConditionFalse, model.ReasonNoVolume, "objects are in memory: %s", why)
	}
	return model.BaseClaim(claim), []model.Condition{c}
}
