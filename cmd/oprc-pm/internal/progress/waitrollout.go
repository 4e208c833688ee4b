package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// pausedError means that a rollout waits for a user.
type pausedError struct {
	deployment model.Deployment
	// passed says which canaries have passed with which images, if the rollout waits for an approval.
	passed string
}

func (e *pausedError) Error() string {
	d := e.deployment
	return withAfterword(d, cmp.Or(e.passed, "the rollout of deployment/"+d.Key+" is paused: "+d.RolloutStatus.Text()))
}

func withAfterword(d model.Deployment, text string) string {
	return strings.Join(append([]string{text}, afterword(d)...), "\n")
}

// nameCanaries completes the error of a rollout that waits for an approval.
func (r *rollout) nameCanaries(ctx context.Context, paused *pausedError) {
	d := paused.deployment
	var canaries []string
	for _, u := range r.sorted(d.Key) {
		if u.Revision == d.RolloutStatus.Revision && u.Phase == model.UnitRunning {
			canaries = append(canaries, u.Cluster)
		}
	}
	revision, _ := show.CurrentRevision(ctx, r.c, d) // only the images are lost
	if d.RolloutStatus.Reason != model.RolloutAwaitingApproval || len(canaries) == 0 {
		return
	}
	what := fmt.Sprint("revision ", d.RolloutStatus.Revision)
	if images := revisiontext.Images(revision, canaries[0]); images != "" {
		what = images + " (" + what + ")"
	}
	paused.passed = fmt.Sprintf("deployment/%s: %s has passed in %s. The other clusters wait for your approval.", d.Key, what, model.NameList(slices.Compact(canaries)))
}

// exitCode returns the exit code of a wait that ends at a rollout that is not complete.
func exitCode(d model.Deployment) int {
	if d.RolloutStatus.Reason == model.RolloutAwaitingApproval {
		return cli.ExitApproval
	}
	return cli.ExitFailure
}

// givenUp returns an error if the rollout of a deployment can't proceed by itself.
func (r *rollout) givenUp(d model.Deployment) error {
	s := d.RolloutStatus
	if s == nil || s.Generation != d.Generation {
		return nil
	}
	if s.Phase == model.RolloutPaused {
		return cli.ExitWith(exitCode(d), &pausedError{deployment: d})
	}
	if before := r.before[d.Key]; r.applied[d.Key].Repackaged && s.Revision == before.Revision && s.Since.Equal(before.Since) {
		return nil // that is the earlier rollout; the package's change is still to come
	}
	switch {
	case s.AboutToReturn():
		return rolledBack(d.Key, s.Message)
	case s.Phase == model.RolloutRolledBack:
		return errors.New(withAfterword(d, "deployment/"+d.Key+": "+s.Message))
	case s.Phase == model.RolloutFailed:
		return errors.New(withAfterword(d, "the rollout of deployment/"+d.Key+" has failed: "+s.Text()))
	}
	return nil
}

// final reports, once all deployments are running, whether they run what was applied. It returns
// false if more units are to come, and an error if the applied change was replaced.
func (r *rollout) final(ctx context.Context) (bool, error) {
	for _, key := range r.order {
		if err := r.replaced(ctx, r.deployments[key]); err != nil {
			return true, err
		}
		caughtUp, err := r.caughtUp(ctx, key)
		if err != nil || !caughtUp {
			return false, err
		}
	}
	return true, nil
}

// rolledBack returns the error of a change that was given up. The bad version may still answer.
func rolledBack(key, cause string) error {
	return fmt.Errorf("deployment/%s is being rolled back: %s\nTo follow the rollback: oprc-pm rollout status %s --wait", key, cause, shell.Quote(key))
}

// causeOfRollback returns why the leader made a rollback, if it was the leader that made it.
func causeOfRollback(ctx context.Context, c *client.Client, key string, rollback model.Revision) string {
	events, _ := c.ListEvents(ctx, url.Values{"kind": {model.EventAboutDeployment}, "name": {key}, "reason": {"RolledBack"}}) // only the cause is lost
	if last := len(events) - 1; last >= 0 && rollback.CreatedAt.Sub(events[last].At).Abs() < time.Minute {
		return events[last].Message
	}
	return rollback.Cause + "; describe deployment tells why"
}

// replaced returns an error if a deployment was rolled back. A rollback creates a new generation,
// which may be running before this command reads the state.
func (r *rollout) replaced(ctx context.Context, d model.Deployment) error {
	wrote := r.applied[d.Key].Generation
	if wrote == 0 || d.Generation <= wrote {
		return nil
	}
	revisions, err := r.c.ListRevisions(ctx, d.Key)
	if err != nil && !client.NotFound(err) {
		return fmt.Errorf("list revisions of deployment/%s: %w", d.Key, err)
	}
	for _, revision := range slices.Backward(revisions) {
		if revision.IsReturn() && revision.Generation > wrote {
			return rolledBack(d.Key, causeOfRollback(ctx, r.c, d.Key, revision))
		}
	}
	return nil
}

// caughtUp reports whether a deployment runs the current version of its changed package. Such a
// change leaves the generation as it is, so only the plan tells whether the status is about it.
func (r *rollout) caughtUp(ctx context.Context, key string) (bool, error) {
	applied := r.applied[key]
	if !applied.Repackaged {
		return true, nil
	}
	planned, err := plans.Get(ctx, r.c, key)
	if err != nil && model.CodeOf(err) != model.CodeUnavailable && !client.NotFound(err) {
		return false, fmt.Errorf("plan deployment/%s: %w", key, err)
	}
	if planned.Reason != "" {
		return false, fmt.Errorf("deployment/%s cannot be planned (%s): %s; what it runs is left as it is", key, planned.Reason, planned.Message)
	}
	d, err := r.c.GetDeployment(ctx, key) // the stream may lag behind the plan
	if err == nil {
		r.behind[key], err = isAhead(ctx, r.c, planned, d)
	}
	if err != nil {
		return false, fmt.Errorf("wait for deployment/%s: %w", key, err)
	}
	if r.deployments[key] = d; r.behind[key] || !runs(d) {
		r.touched = append(r.touched, key)
		return false, nil
	}
	if err := r.replaced(ctx, d); err != nil {
		return false, err
	}
	delete(r.behind, key)
	applied.Repackaged = false
	r.applied[key] = applied
	return true, nil
}

// runs reports whether a deployment's rollout is complete. A node of release 0.8 says RUNNING during a soak.
func runs(d model.Deployment) bool {
	return d.Condition == model.DeploymentRunning && d.ObservedGeneration >= d.Generation && (d.RolloutStatus == nil || d.RolloutStatus.Phase == model.RolloutComplete)
}

// isAhead reports whether a plan has changes that the rollout of a deployment does not cover yet.
func isAhead(ctx context.Context, c *client.Client, planned plans.Plan, d model.Deployment) (bool, error) {
	if !slices.ContainsFunc(planned.Changes, comes) {
		return false, nil
	}
	// A complete rollout may have left offline clusters behind.
	revision, err := show.CurrentRevision(ctx, c, d)
	return revision.Template != planned.Template, err
}

// comes reports whether a change will start something that is not running yet.
func comes(c plan.Change) bool {
	return c.Action == plan.ChangeCreate || c.Action == plan.ChangeReplace || c.Action == plan.ChangeInPlace
}

// outdated reports whether a failure refers to a status that the leader has yet to replace. A change
// of the package leaves the deployment's generation as it is, so only the plan can tell.
func (r *rollout) outdated(ctx context.Context, failure error) bool {
	if paused, is := errors.AsType[*pausedError](failure); is && (show.WaitsForObjects(paused.deployment) || show.WaitsForAccess(paused.deployment)) {
		planned, err := plans.Get(ctx, r.c, paused.deployment.Key)
		return err == nil && planned.Reason == "" && planned.Waits == ""
	}
	if paused, is := errors.AsType[*pausedError](failure); is && r.applied[paused.deployment.Key].Repackaged {
		planned, err := plans.Get(ctx, r.c, paused.deployment.Key)
		revision, unread := show.CurrentRevision(ctx, r.c, paused.deployment)
		return err == nil && unread == nil && planned.Reason == "" && planned.Template != revision.Template
	}
	if failed, is := errors.AsType[*moduleError](failure); is {
		u := failed.unit
		planned, err := plans.Get(ctx, r.c, u.DeploymentKey)
		return err == nil && planned.Reason == "" && !slices.ContainsFunc(planned.Changes, func(c plan.Change) bool {
			return c.Cluster == u.Cluster && c.Unit == u.ID && c.Action == plan.ChangeKeep
		})
	}
	down, is := errors.AsType[*downError](failure)
	if !is || !r.applied[down.key].Repackaged {
		return false
	}
	planned, err := plans.Get(ctx, r.c, down.key)
	return err == nil && slices.ContainsFunc(planned.Changes, func(c plan.Change) bool {
		phase := r.units[down.key][c.Cluster+"/"+c.Unit].Phase
		unseen := phase == "" && c.Action == plan.ChangeKeep // the stream lags behind the plan
		return comes(c) || unseen || phase == model.UnitPending || phase == model.UnitDeploying
	})
}

// unplanned returns why a deployment has no plan, which leaves its units unchanged. It returns ""
// if there is a plan, or may be one once the clusters are probed.
func unplanned(d model.Deployment) string {
	if !slices.ContainsFunc(d.Conditions, func(c model.Condition) bool {
		return c.Type == model.ConditionProgressing && c.Reason == model.ReasonNotPlanned
	}) {
		return ""
	}
	for _, c := range d.Conditions {
		if c.Type == model.ConditionPlanned && c.Reason != model.ReasonAwaitingProbes {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}

// warn warns about deployments that are running, but not as specified or without confirmation.
func (r *rollout) warn() {
	for _, key := range r.order {
		for _, u := range r.sorted(key) {
			if u.Phase == model.UnitRunning && u.Modules.State == model.ModulesUnverified {
				r.p.Warn("deployment/"+key, "in "+u.Cluster+", "+u.Modules.Message)
			}
		}
		if d := r.deployments[key]; d.Sites() != nil {
			for _, site := range d.Sites().Worst {
				r.p.Errorf("warning: deployment/%s: %s is %s: %s\n", key, cli.Cell(site.Cluster), cli.Cell(string(site.State)), cli.Cell(site.Why))
			}
			continue
		}
		if s := r.deployments[key].RolloutStatus; len(s.BehindClusters()) > 0 {
			r.p.Errorf("warning: deployment/%s: %s\n", key, cli.Cell(s.Text()))
		}
		for _, c := range r.deployments[key].Conditions {
			switch {
			case c.Status != model.ConditionFalse:
			case c.Type == model.ConditionPlanned:
				_, _ = fmt.Fprintf(r.p.Err, "warning: deployment/%s runs, but not as asked for (%s): %s\n", key, cli.Cell(c.Reason), cli.Cell(c.Message))
			case c.Type == model.ConditionPersistent && !slices.Contains(r.p.Warned.Ended, cli.Message(c.Message)):
				r.p.Warn("deployment/"+key, c.Message) // some causes show only once the data grid has started
			case c.Type == model.ConditionReplicated:
				r.p.Warn("deployment/"+key, c.Message)
			case c.Type == model.ConditionReachable:
				_, _ = fmt.Fprintf(r.p.Err, "warning: deployment/%s runs as far as is known: %s\n", key, cli.Cell(c.Message))
			}
		}
	}
}
