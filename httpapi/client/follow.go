package client

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/oprc/oprc-pm/model"
)

// Follow yields a deployment now and after each change, until ctx is done. It ends with ErrNotFound
// once the deployment is gone.
func (s Deployments) Follow(ctx context.Context, key string) iter.Seq2[model.Deployment, error] {
	return func(yield func(model.Deployment, error) bool) {
		var seen uint64
		for {
			var at Answer
			d, err := s.Get(ctx, key, Answered(&at))
			if err != nil {
				yield(model.Deployment{}, err)
				return
			}
			if d.ResourceVersion != seen && !yield(d, nil) {
				return
			}
			seen = d.ResourceVersion
			if !s.followFrom(ctx, key, at.Index, &seen, yield) {
				return
			}
		}
	}
}

// followFrom yields the changes after an index. It reports whether the deployment must be read
// again because those changes are no longer retained.
func (s Deployments) followFrom(ctx context.Context, key string, index uint64, seen *uint64, yield func(model.Deployment, error) bool) (anew bool) {
	for change, err := range s.c.Watch(ctx, WatchFilter{Since: index, Kinds: []Kind{KindDeployment}}) {
		var d model.Deployment
		switch {
		case errors.Is(err, ErrCompacted):
			return true
		case err != nil:
		case change.Key != key:
			continue
		case change.Deleted:
			err = &Error{Code: model.CodeNotFound, Message: fmt.Sprintf("deployment %q was deleted", key)}
		default:
			err = change.Decode(&d)
		}
		*seen = d.ResourceVersion
		if !yield(d, err) || err != nil {
			return false
		}
	}
	return false
}

// WaitRunning waits until a deployment's latest desired state is running everywhere. It returns an
// error if that will not happen without help: the deployment is down, its rollout has failed, or it
// was deleted.
func (s Deployments) WaitRunning(ctx context.Context, key string) (model.Deployment, error) {
	for d, err := range s.Follow(ctx, key) {
		if err != nil {
			return d, err
		}
		if d.DeletionRequestedAt != nil || d.ObservedGeneration < d.Generation {
			continue
		}
		failed := d.RolloutStatus != nil && d.RolloutStatus.Generation == d.Generation &&
			(d.RolloutStatus.Phase == model.RolloutFailed || d.RolloutStatus.Phase == model.RolloutRolledBack)
		switch {
		case failed || d.Condition == model.DeploymentDown:
			return d, &Error{Code: model.CodeFailedPrecondition, Message: fmt.Sprintf("deployment %q is not running: %s", key, d.Summary().Why)}
		case d.Condition == model.DeploymentRunning:
			return d, nil
		}
	}
	return model.Deployment{}, ctx.Err()
}
