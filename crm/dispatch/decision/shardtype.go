package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// The legacy package manager, which oprc-pm replaces, chooses a shard type for a deployment's data grids and does not
// store it. A unit that is added later must have the same type, or it gets no objects. So when a unit adopted from the
// legacy package manager is first seen in Kubernetes, the type is read from its ClassRuntime resource.

// LegacyShardType returns the shard type that a status call has read from an adopted unit's ClassRuntime. It returns ""
// if none was read, or if the deployment already has a shard type.
func (p Pending) LegacyShardType(d *model.Deployment) string {
	if d.ShardType != "" || d.ODGM != nil && d.ODGM.ShardType != nil {
		return ""
	}
	for _, o := range p.Results {
		if o.ShardType != "" {
			return o.ShardType
		}
	}
	return ""
}

// ReopenAdoption returns the records with their Adoption set back to open, so that they are matched again with the
// units of the next plan. That would drop any pending change. So it returns nil unless all units come from the legacy
// package manager and already run what p wants.
func ReopenAdoption(p *plan.Plan, units []model.UnitStatus) []model.UnitStatus {
	units = slices.Clone(units)
	for i := range units {
		record := &units[i]
		current := func(u model.DeploymentUnit) bool {
			return u.TargetCluster == record.Cluster && u.ID == record.Content()
		}
		if plan.IsOwnUnitID(record.ID) || record.Runs != "" || !slices.ContainsFunc(p.Units, current) {
			return nil
		}
		record.Adoption = model.AdoptionOpen
	}
	return units
}
