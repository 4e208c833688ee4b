package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// Fetch is the state of a site's download of a unit's WebAssembly modules. Content identifies the version of the unit
// that the modules belong to.
type Fetch struct {
	Content string
	rollout.ModuleDownload
}

// downloadOf returns the state of a site's download of the modules in plan p, which may be nil. It returns the zero
// value for a cluster without an agent, because only agents download modules in advance.
func (in *Input) downloadOf(p *plan.Plan, cluster string) rollout.ModuleDownload {
	unit := withModules(p, cluster)
	if unit == nil || !in.WaitsForSites || !model.IsSiteURL(in.Cluster(cluster).BaseURL) {
		return rollout.ModuleDownload{}
	}
	if slices.ContainsFunc(plan.UnitsIn(in.Units, cluster), func(u model.UnitStatus) bool { return u.ID == unit.ID && u.CRMID != "" }) {
		return rollout.ModuleDownload{} // a change in place keeps the modules
	}
	if f := in.LeaderState.ModuleFetches[cluster]; f.Content == unit.Content() {
		return f.ModuleDownload
	}
	return rollout.ModuleDownload{Incomplete: true}
}

// withModules returns the unit that plan p has in a cluster, if that unit has WebAssembly modules. Otherwise it returns
// nil.
func withModules(p *plan.Plan, cluster string) *model.DeploymentUnit {
	if p == nil {
		return nil
	}
	if unit := p.UnitIn(cluster); unit != nil && unit.HasModules() {
		return unit
	}
	return nil
}

// unitsToFetch returns the units whose modules their sites should download before the rollout changes those sites.
func (r rolloutResult) unitsToFetch(update *plan.Plan) (units []model.DeploymentUnit) {
	for i, step := range r.Steps {
		var p *plan.Plan
		if step.FetchesGoodModules {
			p = r.GoodPlan
		} else if step.FetchesModules {
			p = update
		}
		if unit := withModules(p, r.Clusters[i].Name); unit != nil {
			units = append(units, *unit)
		}
	}
	return units
}
