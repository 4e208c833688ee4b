package progress

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/revisiontext"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// pausedError means that a rollout waits for a user.
type pausedError struct{ release release }

func (e *pausedError) Error() string {
	return withAfterword(e.release, "the rollout of "+e.release.name()+" is paused: "+e.release.lead().RolloutStatus.Text())
}

func withAfterword(rel release, text string) string {
	return strings.Join(append([]string{text}, rel.afterword()...), "\n")
}

// askForApproval returns the error of a rollout that waits for an approval. It says which canaries have passed with
// which images.
func (r *rollout) askForApproval(ctx context.Context, rel release) error {
	number := rel.lead().RolloutStatus.Revision
	var canaries, images []string
	for _, d := range rel {
		for _, u := range r.sorted(d.Key) {
			if u.Revision == number && u.Phase == model.UnitRunning && !slices.Contains(d.RolloutStatus.ExcusedClusters(), u.Cluster) {
				canaries = append(canaries, u.Cluster)
			}
		}
	}
	if len(canaries) == 0 {
		return cli.ExitWith(cli.ExitApproval, &pausedError{rel})
	}
	slices.Sort(canaries)
	for _, d := range rel {
		revision, _ := revisiontext.CurrentRevision(ctx, r.c, d) // only the images are lost
		units := r.sorted(d.Key)
		at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return slices.Contains(canaries, u.Cluster) })
		if at < 0 { // no canary runs this member
			continue
		}
		if own := revisiontext.Images(revision, units[at].Cluster); own != "" && takesPart(d) {
			images = append(images, own)
		}
	}
	what := fmt.Sprint("revision ", number)
	if len(images) > 0 {
		what = strings.Join(images, ", ") + " (" + what + ")"
	}
	passed := fmt.Sprintf("%s: %s has passed in %s. The other clusters wait for your approval.", rel.name(), what, model.NameList(slices.Compact(canaries)))
	if waits := rel.lead().RolloutStatus.Waits; waits != "" {
		passed += "\nBut note: " + cli.Cell(waits)
	}
	return cli.ExitWith(cli.ExitApproval, errors.New(withAfterword(rel, passed)))
}

// exitCode returns the exit code of a wait that ends at a rollout that is not complete.
func exitCode(d model.Deployment) int {
	if d.RolloutStatus.Reason == model.RolloutAwaitingApproval {
		return cli.ExitApproval
	}
	return cli.ExitFailure
}

// givenUp returns an error if a rollout can't proceed by itself.
func (r *rollout) givenUp(rel release) error {
	d := rel.lead()
	if lacksRollout(d) {
		return nil
	}
	s := d.RolloutStatus
	if s.Phase == model.RolloutPaused {
		return cli.ExitWith(exitCode(d), &pausedError{rel})
	}
	if r.mayPrecedePackage(d) {
		return nil // that is the earlier rollout; the package's change is still to come
	}
	switch {
	case s.AboutToReturn():
		return rolledBack(rel, s.Message)
	case s.Phase == model.RolloutRolledBack:
		return errors.New(withAfterword(rel, rel.name()+": "+s.Message))
	case s.Phase == model.RolloutFailed:
		return errors.New(withAfterword(rel, "the rollout of "+rel.name()+" has failed: "+s.Text()))
	}
	return nil
}

// mayPrecedePackage reports whether a deployment's package was changed, and it still has the rollout that was over at
// the first read.
func (r *rollout) mayPrecedePackage(d model.Deployment) bool {
	s, before := d.RolloutStatus, r.before[d.Key]
	return r.applied[d.Key].Repackaged && s.Revision == before.Revision && s.Since.Equal(before.Since)
}

// final reports, once all deployments have passed, whether that is true of what was applied. It returns false if more
// units are to come, and an error if the applied change was replaced, or waits for an approval.
func (r *rollout) final(ctx context.Context) (bool, error) {
	var unapproved []release
	for _, rel := range r.releases(r.order) {
		if rel.awaitsApproval() {
			if r.pauseIsOutdated(ctx, rel) {
				return false, nil
			}
			unapproved = append(unapproved, rel)
		} else if runs, err := r.runsApplied(ctx, rel); err != nil || !runs {
			return false, err
		}
	}
	var last error
	for _, rel := range unapproved {
		r.p.Finish(ctx, last) // each gets a paragraph of its own
		last = r.askForApproval(ctx, rel)
	}
	return true, last
}

// runsApplied is final for one release that runs.
func (r *rollout) runsApplied(ctx context.Context, rel release) (bool, error) {
	for _, d := range rel {
		if err := r.replaced(ctx, d); err != nil {
			return false, err
		}
		if caughtUp, err := r.caughtUp(ctx, d.Key); err != nil || !caughtUp {
			return false, err
		}
	}
	return true, nil
}

// rolledBack returns the error of a change that was given up. The bad version may still answer.
func rolledBack(rel release, cause string) error {
	return fmt.Errorf("%s is being rolled back: %s\nTo follow the rollback: oprc-pm rollout status %s --wait", rel.name(), cause, shell.Quote(rel[0].Key))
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
	if err != nil && !client.IsNotFound(err) {
		return fmt.Errorf("list revisions of deployment/%s: %w", d.Key, err)
	}
	for _, revision := range slices.Backward(revisions) {
		if revision.IsReturn() && revision.Generation > wrote {
			return rolledBack(r.releaseOf(d.Key), causeOfRollback(ctx, r.c, d.Key, revision))
		}
	}
	return nil
}

// caughtUp reports whether a deployment runs the current version of its changed package. Such a
// change leaves the generation as it is, so only the plan tells whether the status is about it.
func (r *rollout) caughtUp(ctx context.Context, key string) (bool, error) {
	applied := r.applied[key]
	if !applied.Repackaged || !takesPart(r.deployments[key]) {
		return true, nil
	}
	// A deployment is stored after its package, so a status that has seen the one has seen the other.
	if d := r.deployments[key]; applied.Changed && d.ObservedGeneration >= applied.Generation && unplanned(d) == "" {
		return true, nil
	}
	if r.hasAppliedUnits(key) {
		return true, nil
	}
	planned, err := plans.Get(ctx, r.c, key)
	if err != nil && model.CodeOf(err) != model.CodeUnavailable && !client.IsNotFound(err) {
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

// hasAppliedUnits reports whether the revision in a deployment's status has all the units that the write has asked for.
// That is the usual end of a rollout, and needs no request.
func (r *rollout) hasAppliedUnits(key string) bool {
	d, wanted := r.deployments[key], r.applied[key].Contents
	if len(wanted) == 0 || d.RolloutStatus == nil || unplanned(d) != "" {
		return false
	}
	running := map[string]bool{}
	for _, u := range r.units[key] {
		if u.Phase == model.UnitRunning && u.Runs == "" && u.Revision == d.RolloutStatus.Revision {
			running[u.Content()] = true
		}
	}
	return !slices.ContainsFunc(wanted, func(content string) bool { return !running[content] })
}

// runs reports whether a deployment's rollout is complete.
func runs(d model.Deployment) bool {
	isInPlace := d.Condition == model.DeploymentRunning || d.IsWithdrawn() || len(d.RolloutStatus.ExcusedClusters()) > 0
	return isInPlace && d.ObservedGeneration >= d.Generation && (d.RolloutStatus == nil || d.RolloutStatus.Phase == model.RolloutComplete)
}

// isAhead reports whether a plan has changes that the rollout of a deployment does not cover yet.
func isAhead(ctx context.Context, c *client.Client, planned model.Plan, d model.Deployment) (bool, error) {
	if !slices.ContainsFunc(planned.Changes, comes) {
		return false, nil
	}
	// A complete rollout may have left offline clusters behind.
	revision, err := revisiontext.CurrentRevision(ctx, c, d)
	return revision.Template != planned.Template, err
}

// comes reports whether a change will start something that is not running yet.
func comes(c model.PlanChange) bool {
	return c.Action == plan.ChangeCreate || c.Action == plan.ChangeReplace || c.Action == plan.ChangeInPlace
}

// outdated reports whether a failure refers to a status that the leader has yet to replace. A change
// of the package leaves the deployment's generation as it is, so only the plan can tell.
func (r *rollout) outdated(ctx context.Context, failure error) bool {
	if paused, is := errors.AsType[*pausedError](failure); is {
		return r.pauseIsOutdated(ctx, paused.release)
	}
	if failed, is := errors.AsType[*moduleError](failure); is {
		u := failed.unit
		planned, err := plans.Get(ctx, r.c, u.DeploymentKey)
		return err == nil && planned.Reason == "" && !slices.ContainsFunc(planned.Changes, func(c model.PlanChange) bool {
			return c.Cluster == u.Cluster && c.Unit == u.ID && c.Action == plan.ChangeKeep
		})
	}
	down, is := errors.AsType[*downError](failure)
	if !is || !r.applied[down.key].Repackaged {
		return false
	}
	if r.lacksRevision(ctx, r.releaseOf(down.key)) {
		return true
	}
	planned, err := plans.Get(ctx, r.c, down.key)
	return err == nil && slices.ContainsFunc(planned.Changes, func(c model.PlanChange) bool {
		phase := r.units[down.key][c.Cluster+"/"+c.Unit].Phase
		unseen := phase == "" && c.Action == plan.ChangeKeep // the stream lags behind the plan
		return comes(c) || unseen || phase == model.UnitPending || phase == model.UnitDeploying
	})
}

// pauseIsOutdated is outdated for a rollout that waits for a user.
func (r *rollout) pauseIsOutdated(ctx context.Context, rel release) bool {
	if rel.any(revisiontext.WaitsForObjects) || rel.any(revisiontext.WaitsForAccess) {
		return !rel.any(func(d model.Deployment) bool {
			planned, err := plans.Get(ctx, r.c, d.Key)
			return takesPart(d) && (err != nil || planned.Reason != "" || planned.Waits != "")
		})
	}
	return r.lacksRevision(ctx, rel)
}

// lacksRevision reports whether the changed package gives some member a revision that its status does not show yet.
func (r *rollout) lacksRevision(ctx context.Context, rel release) bool {
	return rel.any(func(d model.Deployment) bool {
		if !r.applied[d.Key].Repackaged || !takesPart(d) {
			return false
		}
		planned, err := plans.Get(ctx, r.c, d.Key)
		revision, unread := revisiontext.CurrentRevision(ctx, r.c, d)
		return err == nil && unread == nil && planned.Reason == "" && planned.Template != revision.Template
	})
}

// unplanned returns why a deployment has no plan, which leaves its units unchanged. It returns ""
// if there is a plan, or may be one once the clusters are probed.
func unplanned(d model.Deployment) string {
	if !revisiontext.IsHeldBy(d, model.ReasonNotPlanned) {
		return ""
	}
	for _, c := range d.Conditions {
		if c.Type == model.ConditionPlanned && c.Reason != model.ReasonAwaitingProbes {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}
