package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// Fetch is the download of the modules of some content at a site.
type Fetch struct {
	Content string
	rollout.Download
}

// downloadOf returns what a site lacks of the modules of a plan, which may be nil. Only an agent fetches in advance.
func (in *Input) downloadOf(p *plan.Plan, cluster string) rollout.Download {
	unit := withModules(p, cluster)
	if unit == nil || !in.AsksSites || !model.IsSiteURL(in.Cluster(cluster).BaseURL) {
		return rollout.Download{}
	}
	if slices.ContainsFunc(plan.UnitsIn(in.Units, cluster), func(u model.UnitStatus) bool { return u.ID == unit.ID && u.CRMID != "" }) {
		return rollout.Download{} // a change in place keeps the modules
	}
	if f := in.Insight.Fetches[cluster]; f.Content == unit.Content() {
		return f.Download
	}
	return rollout.Download{Lacks: true}
}

// withModules returns the unit of a plan in a cluster if that has modules, and otherwise nil.
func withModules(p *plan.Plan, cluster string) *model.DeploymentUnit {
	if p == nil {
		return nil
	}
	if unit := p.UnitIn(cluster); unit != nil && unit.HasModules() {
		return unit
	}
	return nil
}

// unitsToFetch returns the units whose modules should reach their sites before these change.
func (r rolled) unitsToFetch(update *plan.Plan) (units []model.DeploymentUnit) {
	for i, step := range r.Steps {
		var p *plan.Plan
		if step.FetchesGood {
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
