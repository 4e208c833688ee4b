package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// The legacy package manager chooses a shard type and does not store it. A unit that is added later
// must have the same type, or it gets no objects. So the type is read from the ClassRuntime when an
// adopted unit is first seen in Kubernetes.

// LegacyShardType returns the shard type that was read. It returns "" if none was read or the
// deployment already has one.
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

// ReopenAdoption returns the records with their adoption reopened, so that they are matched again with the units of the
// next plan. To lose no pending change, it returns nil unless all units come from the legacy package manager and
// already run what p wants.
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
