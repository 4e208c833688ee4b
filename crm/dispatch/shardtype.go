package dispatch

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// The legacy package manager chooses a type of shards and does not store it. A unit that is added
// later must have the same type, or it gets no objects. So the type is read from the ClassRuntime
// when a unit that was taken over is first seen in Kubernetes.

// legacyShardType returns the type that was read; empty: none was, or the deployment has one.
func (l lesson) legacyShardType(d *model.Deployment) string {
	if d.ShardType != "" || d.ODGM != nil && d.ODGM.ShardType != nil {
		return ""
	}
	for _, o := range l.outcomes {
		if o.shardType != "" {
			return o.shardType
		}
	}
	return ""
}

// reopenAdoption returns the records so that they stand for the units of the next plan. It
// returns nil unless all are legacy units that run what p wants: no change may be swallowed.
func reopenAdoption(p *plan.Plan, units []model.UnitStatus) []model.UnitStatus {
	units = slices.Clone(units)
	for i := range units {
		record := &units[i]
		current := func(u model.DeploymentUnit) bool {
			return u.TargetCluster == record.Cluster && u.ID == record.Content()
		}
		if plan.OwnID(record.ID) || record.Runs != "" || !slices.ContainsFunc(p.Units, current) {
			return nil
		}
		record.Adoption = model.AdoptionOpen
	}
	return units
}
