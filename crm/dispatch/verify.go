package dispatch

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// verify advances the verification of an input's records, and sets its doubts. It must precede plan.Keep, because
// it decides what the units are known to run.
func (r *run) verify(ctx context.Context, in *decision.Input) error {
	if !in.Stored.WasRestored() && !slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Verification.State != "" }) {
		return nil
	}
	var older []plan.Plan
	if in.Stored.WasRestored() && in.IsGuarded() {
		var err error
		if older, err = r.planRevisions(ctx, in); err != nil {
			return err
		}
	}
	in.Verify(older, r.digestOf)
	return nil
}

// planRevisions returns the plans of those stored revisions that have one.
func (r *run) planRevisions(ctx context.Context, in *decision.Input) (plans []plan.Plan, err error) {
	var update *plan.Plan
	if !in.Desired.Unplanned {
		update = &in.Desired.Plan
	}
	history, err := r.loadRevisions(ctx, in.Stored.Deployment.Key)
	classes := plan.KnownClasses(history, in.Stored.Package)
	for _, revision := range history {
		if revision, known := plan.Complete(revision, in.Stored.Deployment.Project, classes...); known {
			if made, unfit := r.replanner(*in)(revision, update); unfit == nil {
				plans = append(plans, made)
			}
		}
	}
	return plans, err
}

// digestOf returns a digest of a unit's functions as they would be in a cluster, or "" if we can't look there.
func (r *run) digestOf(cluster string, unit *model.DeploymentUnit) string {
	if kubernetes := r.reach(cluster).Kubernetes; kubernetes != nil {
		return kubernetes.DigestFunctions(unit.Functions)
	}
	return ""
}
