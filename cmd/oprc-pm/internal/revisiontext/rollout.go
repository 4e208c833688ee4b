package revisiontext

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// CurrentRevision returns the revision that a deployment runs or is rolling out, or zero if there
// is none.
func CurrentRevision(ctx context.Context, c *client.Client, d model.Deployment) (model.Revision, error) {
	if d.RolloutStatus == nil || d.RolloutStatus.Revision == 0 {
		return model.Revision{}, nil
	}
	number := cli.UintText(d.RolloutStatus.Revision)
	revision, err := client.Get[model.Revision](ctx, c, client.APIPath(client.Deployments, d.Key, "revisions", number), url.Values{})
	if err != nil && !client.IsNotFound(err) {
		return model.Revision{}, fmt.Errorf("read revision %s of deployment/%s: %w", number, d.Key, err)
	}
	return revision, nil
}

// RolloutText formats the state of a rollout; cause is why its revision exists. The text has no
// times, so that it changes only when the rollout does.
func RolloutText(d model.Deployment, cause string) string {
	r := d.RolloutStatus
	switch {
	case d.DeletionRequestedAt != nil:
		return "is being deleted"
	case r == nil:
		return "has not been acted on yet"
	case d.ObservedGeneration < d.Generation:
		return fmt.Sprintf("generation %d has not been acted on yet", d.Generation)
	case unplannedChange(d):
		return fmt.Sprintf("generation %d cannot be planned; revision %d stays where it is", d.Generation, r.Revision)
	}
	if cause != "" {
		cause = " (" + cli.Cell(cause) + ")"
	}
	text := fmt.Sprintf("%s: revision %d%s runs in %d of %d clusters", r.Phase, r.Revision, cause, r.Updated, r.Total)
	if r.Text() != "" {
		text += ": " + cli.Cell(r.Text())
	}
	return text
}

// RolloutNext returns the user's next steps for a rollout that can't proceed by itself. A step has at most one
// command, at its end.
func RolloutNext(d model.Deployment) []string {
	r, key := d.RolloutStatus, shell.Quote(d.Key)
	resume, undo := "oprc-pm rollout resume "+key, "oprc-pm rollout undo "+key
	switch {
	case r == nil || d.DeletionRequestedAt != nil || d.ObservedGeneration < d.Generation:
		return nil
	case d.ClustersDiffer():
		return []string{"To replace what runs there: " + resume}
	case WaitsForObjects(d):
		return []string{"To see your options: oprc-pm describe deployment " + key}
	case WaitsForAccess(d):
		return []string{"It then continues by itself."}
	case r.Cause == model.CauseGroup: // the message says how they differ, and a resume would not help
		return []string{"It goes on when the members agree. To see them: oprc-pm get deployments -o yaml --package " + shell.Quote(d.PackageName)}
	case d.AwaitsApproval():
		return []string{fmt.Sprintf("To go on: %s --revision %d", resume, r.Revision), "To reject it: " + undo}
	case r.Reason == model.RolloutClustersOffline && r.Phase == model.RolloutFailed:
		return []string{"It goes on when a cluster returns. To finish without the offline ones, raise rollout.max_offline."}
	case r.Phase == model.RolloutRolledBack && !r.AboutToReturn():
		return []string{"No revision has passed yet, so there is none to go back to. Units that may hold objects stay until you apply another version."}
	case r.Cause == model.CauseRollbackHindered:
		return []string{"Apply the former package, or a fixed one."}
	case r.Phase == model.RolloutFailed && r.Revision == 1:
		return []string{"To try it again: " + resume}
	case r.Phase == model.RolloutFailed:
		return []string{"To go back: " + undo, "To try it again: " + resume}
	case r.Phase == model.RolloutPaused:
		return []string{"To go on: " + resume}
	case r.Cause == model.CauseFrozen:
		return []string{"It goes on when a cluster gets another window than never."}
	case d.Rollout != nil && d.Rollout.Paused:
		return []string{"It is paused. To let changes through: " + resume}
	}
	return nil
}

// RolloutOver reports whether nothing more will happen by itself.
func RolloutOver(d model.Deployment) bool {
	if d.RolloutStatus == nil || d.ObservedGeneration < d.Generation || unplannedChange(d) {
		return false
	}
	return d.RolloutStatus.Phase != model.RolloutProgressing
}

// unplannedChange reports whether the newest generation was reconciled but could not be planned.
// The recorded rollout then belongs to an earlier generation.
func unplannedChange(d model.Deployment) bool {
	return d.ObservedGeneration >= d.Generation && d.RolloutStatus != nil && d.RolloutStatus.Generation < d.Generation
}

// WaitsForObjects reports whether a deployment's change is on hold because it would lose objects.
func WaitsForObjects(d model.Deployment) bool { return IsHeldBy(d, model.ReasonObjectsAtStake) }

// WaitsForAccess reports whether a deployment's change is on hold because a cluster can't set secrets.
func WaitsForAccess(d model.Deployment) bool { return IsHeldBy(d, model.ReasonSecretsNeedAccess) }

// IsHeldBy reports whether the condition Progressing of a deployment has this reason.
func IsHeldBy(d model.Deployment, reason string) bool {
	return slices.ContainsFunc(d.Conditions, func(c model.Condition) bool {
		return c.Type == model.ConditionProgressing && c.Reason == reason
	})
}
