package manifest

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// KeptState describes a state that a user has set by command (a paused rollout, or a cordoned or draining cluster), and
// that an apply keeps although the applied file does not have it.
type KeptState struct {
	Kind, Name string
	// State is "paused", "cordoned" or "draining". UndoArgs holds the oprc-pm arguments that end that state.
	State, UndoArgs string
}

func (k KeptState) String() string {
	return fmt.Sprintf("stays %s, although the file does not say so; to undo that, run oprc-pm %s", k.State, k.UndoArgs)
}

// KeepManualState copies into the set the stored state that users have set by command: paused rollouts, and cordoned or
// draining clusters. Files seldom contain this state, and a user who applies a file again does not mean to undo what
// another user has set. Only the commands resume and uncordon do that.
//
// It also keeps a cluster's maintenance window and its automatically detected properties, and a user's approval of a
// rollout beyond its canaries, which is valid only for the approved revision. If a deployment was rolled back and the
// file keeps that rollback, the class definition that the rollback restored is kept as well.
//
// judge is called for each deployment with its current and desired state. If it returns an error, KeepManualState
// stops.
func (s *Set) KeepManualState(ctx context.Context, c Stored, judge func(present, wanted model.Deployment) error) ([]KeptState, error) {
	var kept []KeptState
	for i := range s.Clusters {
		wanted := &s.Clusters[i]
		present, err := c.GetCluster(ctx, wanted.Name)
		if err != nil && model.CodeOf(err) != model.CodeNotFound {
			return kept, fmt.Errorf("read cluster/%s: %w", wanted.Name, err)
		}
		keep := func(present bool, wanted *bool, name, word string) {
			if present && !*wanted {
				*wanted = true
				kept = append(kept, KeptState{Kind: "cluster", Name: name, State: word, UndoArgs: "uncordon " + name})
			}
		}
		keep(present.Cordoned, &wanted.Cordoned, wanted.Name, "cordoned")
		keep(present.Draining, &wanted.Draining, wanted.Name, "draining")
		if err == nil {
			wanted.KeepDetected(present)
			wanted.KeepWindow(present)
		}
	}
	for i := range s.Deployments {
		wanted := &s.Deployments[i]
		present, err := c.GetDeployment(ctx, wanted.Key)
		if err != nil && model.CodeOf(err) != model.CodeNotFound {
			return kept, fmt.Errorf("read deployment/%s: %w", wanted.Key, err)
		}
		if err := judge(present, *wanted); err != nil {
			return kept, err
		}
		wanted.KeepPinnedClass(&present)
		if len(present.Rollout.Canaries()) > 0 && len(wanted.Rollout.Canaries()) > 0 && present.DeletionRequestedAt == nil {
			wanted.ChangeRollout(func(r *model.Rollout) { r.Approved = present.Rollout.Approved })
		}
		if paused(present) && present.DeletionRequestedAt == nil && !paused(*wanted) {
			wanted.ChangeRollout(func(r *model.Rollout) { r.Paused = true })
			kept = append(kept, KeptState{Kind: "deployment", Name: wanted.Key, State: "paused", UndoArgs: "rollout resume " + wanted.Key})
		}
	}
	return kept, nil
}

func paused(d model.Deployment) bool { return d.Rollout != nil && d.Rollout.Paused }

// RollbackNotice returns a notice for a deployment that was rolled back. The notice says that the deployment keeps the
// functions of the revision that it returned to, instead of following its package. The result is "" if the deployment
// was not rolled back.
func RollbackNotice(d model.Deployment) string {
	switch {
	case d.PinnedTo() == 0:
		return ""
	case d.Pin() != "":
		return fmt.Sprintf("was rolled back to revision %d, and keeps version %s until another one is promoted or applied", d.PinnedTo(), d.Pin())
	case d.PackageVersion != "":
		return fmt.Sprintf("was rolled back to revision %d, which had no pin, and keeps that revision's class and functions until a version is promoted or applied", d.PinnedTo())
	}
	kept := "class and functions"
	if d.PinnedClass() == nil {
		kept = "functions"
	}
	return fmt.Sprintf("was rolled back to revision %d, and keeps that revision's %s until its own file is applied again", d.PinnedTo(), kept)
}

// ChangeCollectionWarning returns a warning if an apply would stop the control plane from collecting the changes to a
// deployment's objects from its sites, and otherwise "". wanted is nil if the apply deletes the deployment.
func ChangeCollectionWarning(present, wanted *model.Deployment) string {
	const effect = ", so its changes are no longer collected; later writes stay at the sites"
	switch {
	case !present.EffectiveBackup().Collects():
	case wanted == nil:
		return "--prune --yes deletes it" + effect
	case wanted.Backup == nil && present.Defaults.Safe && present.VolumeClaim != "": // the default collects them
	case !wanted.Backup.Collects():
		return "these files lack backup.changes" + effect
	}
	return ""
}

// OwnedByOtherPackageError returns the error for an apply that would move a deployment to another package without
// --take-over.
func OwnedByOtherPackageError(present, wanted *model.Deployment) error {
	return model.Errorf(model.CodeConflict, "deployment/%s belongs to package %s, not to %s: give it another key, or take it over with --take-over",
		wanted.Key, present.PackageName, wanted.PackageName)
}
