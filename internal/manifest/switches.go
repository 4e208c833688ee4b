package manifest

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/model"
)

// Kept is a switch that keeps the value that a user has set.
type Kept struct {
	Kind, Name string
	// Word is the state that is kept, and End holds the oprc-pm arguments that undo it.
	Word, End string
}

func (k Kept) String() string {
	return fmt.Sprintf("stays %s, although the file does not say so; to undo that, run oprc-pm %s", k.Word, k.End)
}

// KeepSwitches copies the switches that users have set in the store into the set: a pause, a
// cordon, a drain. Files seldom contain these, and a user who applies a file again does not mean to
// undo another user's hold. Only resume and uncordon do that. The window and the detected facts of a
// cluster are kept too, and so is an approval, which covers only its own revision. A file that keeps a rollback
// keeps its pinned class.
//
// judge is called for each deployment with its current and desired state. If it returns an error,
// KeepSwitches stops.
func (s *Set) KeepSwitches(ctx context.Context, c Stored, judge func(present, wanted model.Deployment) error) ([]Kept, error) {
	var kept []Kept
	for i := range s.Clusters {
		wanted := &s.Clusters[i]
		present, err := c.GetCluster(ctx, wanted.Name)
		if err != nil && model.CodeOf(err) != model.CodeNotFound {
			return kept, fmt.Errorf("read cluster/%s: %w", wanted.Name, err)
		}
		keep := func(present bool, wanted *bool, name, word string) {
			if present && !*wanted {
				*wanted = true
				kept = append(kept, Kept{Kind: "cluster", Name: name, Word: word, End: "uncordon " + name})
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
			kept = append(kept, Kept{Kind: "deployment", Name: wanted.Key, Word: "paused", End: "rollout resume " + wanted.Key})
		}
	}
	return kept, nil
}

func paused(d model.Deployment) bool { return d.Rollout != nil && d.Rollout.Paused }

// StaysAt returns a notice that a deployment was rolled back and so has its own functions, or "" if
// it was not.
func StaysAt(d model.Deployment) string {
	if d.PinnedTo() == 0 {
		return ""
	}
	kept := "class and functions"
	if d.PinnedClass() == nil {
		kept = "functions"
	}
	return fmt.Sprintf("was rolled back to revision %d, and keeps that revision's %s until its own file is applied again", d.PinnedTo(), kept)
}

// EndOfCollecting returns a warning if the changes of a deployment stop reaching the destination, and otherwise "".
// wanted is nil if the deployment is pruned.
func EndOfCollecting(present, wanted *model.Deployment) string {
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

// OwnedByAnother returns the refusal of a deployment that would move to another package by accident.
func OwnedByAnother(present, wanted *model.Deployment) error {
	return model.Errorf(model.CodeConflict, "deployment/%s belongs to package %s, not to %s: give it another key, or take it over with --take-over",
		wanted.Key, present.PackageName, wanted.PackageName)
}
