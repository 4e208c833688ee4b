package rehearse

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// groupOf returns the group that a deployment belongs to, with its members, or nil if it belongs to none. A group is a
// set of deployments that share one rollout.
func (p fleetSnapshot) groupOf(d *model.Deployment) *model.GroupPlan {
	if d.Group() == "" {
		return nil
	}
	g := &model.GroupPlan{Name: d.Group(), Package: d.PackageName}
	for _, other := range p.deployments {
		if other.Group() == g.Name && other.PackageName == g.Package {
			g.Members = append(g.Members, other.Key)
		}
	}
	return g
}

// releases returns the groups that began a new revision between before and after, which are the states around one step
// of a rehearsal. Each group lists in Changing the members whose units appear in changes.
func releases(before map[string]*model.Deployment, after fleetSnapshot, changes []UnitChange) (groups []model.GroupPlan) {
	changed, seen := map[string]bool{}, map[string]bool{}
	for _, c := range changes {
		changed[c.Deployment] = true
	}
	for _, d := range after.deployments {
		if former := before[d.Key]; d.Group() == "" || seen[d.Key] || former != nil && former.Revision == d.Revision {
			continue
		}
		g := after.groupOf(d)
		for _, key := range g.Members {
			seen[key] = true
		}
		g.Changing = slices.DeleteFunc(slices.Clone(g.Members), func(key string) bool { return !changed[key] })
		groups = append(groups, *g)
	}
	return groups
}
