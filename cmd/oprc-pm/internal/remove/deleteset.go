package remove

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// deletionsAtOnce limits one request, because each deletion is a log entry.
const deletionsAtOnce = 1000

// loss is what is deleted with a target. collected says how far the changes of each deployment are saved.
type loss struct {
	deployments []model.Deployment
	collected   map[string]string
}

// isInSet reports whether a target goes to the server's code for sets. The deletion of a cluster depends on units that the
// set only begins to delete.
func (d *deletion) isInSet(t show.Target) bool {
	return d.isSet && t.Kind.Collection != client.Clusters
}

// deleteAll deletes the targets in order, once the server has accepted them as a whole.
func (d *deletion) deleteAll(ctx context.Context, targets []show.Target) (err error) {
	if err := d.validate(ctx, targets); err != nil {
		return err
	}
	if d.isSet {
		if d.listed, err = apply.DeploymentsOf(ctx, d.c, slices.Compact(slices.Sorted(maps.Values(d.owners)))); err != nil {
			return err
		}
	}
	for len(targets) > 0 && err == nil {
		first, count := targets[0], 1
		// A package or cluster can be deleted only after its deployments are gone.
		if first.Kind.Collection != client.Deployments && len(d.o.files) > 0 {
			if err := d.waitGone(ctx); err != nil {
				return err
			}
		}
		if d.isInSet(first) {
			for count < min(len(targets), deletionsAtOnce) && targets[count].Kind == first.Kind {
				count++
			}
			err = d.deleteSet(ctx, targets[:count])
		} else {
			err = d.delete(ctx, first)
		}
		targets = targets[count:]
	}
	return err
}

// validate returns the error that one of the targets in the set would meet.
func (d *deletion) validate(ctx context.Context, targets []show.Target) error {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t show.Target) bool { return !d.isInSet(t) })
	if len(targets) < 2 {
		return nil
	}
	answer, err := d.sendSet(ctx, targets, true)
	for i := 0; err == nil && i < len(targets) && !d.o.ignoreNotFound; i++ {
		if t := &answer.Items[i]; t.Outcome == manifest.DeletionNotFound {
			return fmt.Errorf("delete %s: %w", t.ID(), errorOf(t))
		}
	}
	return err
}

func (d *deletion) lossOf(ctx context.Context, t show.Target) (loss, error) {
	ending, err := d.ending(ctx, t)
	if err != nil {
		return loss{}, fmt.Errorf("delete %s/%s: %w", t.Kind.Singular, t.Name, err)
	}
	lost := loss{ending, map[string]string{}}
	for _, deployment := range ending {
		if collectsChanges(deployment) { // afterwards, the list no longer says it
			lost.collected[deployment.Key] = d.collectedText(ctx, deployment.Key)
		}
	}
	return lost, nil
}

func (d *deletion) deleteSet(ctx context.Context, targets []show.Target) (err error) {
	losses := make([]loss, len(targets))
	for i, t := range targets {
		if losses[i], err = d.lossOf(ctx, t); err != nil {
			return err
		}
	}
	answer, err := d.sendSet(ctx, targets, false)
	for i := 0; err == nil && i < len(targets); i++ {
		err = d.tell(targets[i], losses[i], client.WriteResult{Meta: client.Meta{Index: answer.Index}}, errorOf(&answer.Items[i]))
	}
	return err
}

// sendSet returns an answer with one thing for each target.
func (d *deletion) sendSet(ctx context.Context, targets []show.Target, dryRun bool) (plans.ApplyResult, error) {
	var batch manifest.Batch
	for _, t := range targets {
		one := manifest.Deletion{Kind: manifest.KindPackage, Name: t.Name, Cascade: d.o.cascade}
		if t.Kind.Collection == client.Deployments {
			one = manifest.Deletion{Kind: manifest.KindDeployment, Name: t.Name, Package: d.owners[t.Name]}
		}
		batch.Deletions = append(batch.Deletions, one)
	}
	answer, err := plans.Apply(ctx, d.c, batch, plans.ApplyOptions{DryRun: dryRun})
	switch {
	case model.ReasonOf(err) == model.ReasonHasDeployments:
		return answer, fmt.Errorf("delete: %w (--cascade)", err)
	case err != nil:
		return answer, fmt.Errorf("delete: %w", err)
	case len(answer.Items) != len(targets):
		return answer, fmt.Errorf("delete: the answer has %d outcomes for %d resources", len(answer.Items), len(targets))
	}
	return answer, nil
}

// errorOf returns the error that the deletion of a single document has for an outcome.
func errorOf(t *plans.ItemResult) error {
	switch t.Outcome {
	case manifest.DeletionNotFound:
		return model.Errorf(model.CodeNotFound, "%s does not exist", model.About(t.Kind, t.Name))
	case manifest.DeletionSkippedOtherPackage:
		return &apply.ForeignError{Owner: t.OwnerPackage}
	}
	return nil
}
