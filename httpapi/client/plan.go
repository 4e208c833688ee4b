package client

import (
	"net/url"

	"github.com/oprc/oprc-pm/model"
)

// dry turns a call into a dry run.
func (k call) dry() call {
	if k.Query == nil {
		k.Query = url.Values{}
	}
	k.Query.Set("dry_run", "true")
	return k
}

// The answers of dry runs. Package model declares them for the server and all clients.
type (
	// Plan describes where a deployment should run, and the changes needed to get there.
	Plan = model.Plan
	// Wave is a set of clusters that a rollout changes together.
	Wave = model.Wave
	// PlanRequirements is what a plan has to fulfill.
	PlanRequirements = model.PlanRequirements
	// Verdict explains why a cluster was or was not chosen.
	Verdict = model.ClusterVerdict
	// PlanChange is what happens to a unit.
	PlanChange = model.PlanChange
	// PackagePlan is the predicted result of storing a package.
	PackagePlan = model.PackagePlan
	// DeletionPlan is the predicted result of a deletion.
	DeletionPlan = model.DeletionPlan
	// DrainPlan is the predicted result of draining a cluster.
	DrainPlan = model.DrainPlan
	// DrainMove describes where a deployment moves.
	DrainMove = model.DrainMove
)
