package rehearse

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// quiet is how long nothing must change before a fleet counts as settled. It is longer than the
	// leader's retry delays.
	quiet = 90 * time.Second
	// settleCheckInterval is the interval between checks for whether the fleet has settled.
	settleCheckInterval = 15 * time.Second
	// maxWindowWait is the total time that one step may wait for the sites' maintenance windows to open.
	maxWindowWait = 31 * 24 * time.Hour
)

// waitUntilSettled waits until the simulated fleet has settled, which means that nothing more will change by itself, or
// until Config.StepTimeout has passed. It reports whether the fleet settled. Time spent waiting for the sites'
// maintenance windows does not count, up to maxWindowWait.
func (r *rehearsal) waitUntilSettled(ctx context.Context, name string, began time.Time) (finished bool, err error) {
	for closed := time.Duration(0); time.Since(began)-closed < r.cfg.StepTimeout; {
		if r.cfg.OnProgress != nil {
			r.cfg.OnProgress(name, time.Since(began))
		}
		r.store.checkCanceled()
		if !wait.For(ctx, settleCheckInterval) {
			return false, context.Cause(ctx)
		}
		if _, last := r.store.recorded(); time.Since(last) < quiet {
			continue
		}
		now, err := r.takeSnapshot()
		if err != nil {
			return false, err
		}
		if !r.underWay(now) {
			return true, nil
		}
		if left := time.Until(nextWindow(now)); left > 0 && closed < maxWindowWait {
			left = min(left, time.Hour) // to tell the progress
			if closed += left + settleCheckInterval; !wait.For(ctx, left) {
				return false, context.Cause(ctx)
			}
		}
	}
	return false, nil
}

// nextWindow returns when the first maintenance window opens, if all rollouts wait for one. Otherwise it returns the
// zero time.
func nextWindow(now fleetSnapshot) (first time.Time) {
	for _, d := range now.deployments {
		if !rolls(d) {
			continue
		}
		opens := d.RolloutStatus.Windows.Opens
		if opens.IsZero() {
			return opens
		}
		if first.IsZero() || opens.Before(first) {
			first = opens
		}
	}
	return first
}

// underWay reports whether more changes will happen without user action.
func (r *rehearsal) underWay(now fleetSnapshot) bool {
	for _, d := range now.deployments {
		if d.DeletionRequestedAt == nil && (d.ObservedGeneration != d.Generation || rolls(d) || r.willLeave(now, d)) {
			return true
		}
		for _, u := range now.units[d.Key] {
			moves := u.Phase == model.UnitPending || u.Phase == model.UnitDeploying || u.Phase == model.UnitDeleting
			if moves && now.answers(u.Cluster) {
				return true
			}
		}
	}
	return false
}

// rolls reports whether a rollout is progressing, or will fail at its progress deadline.
func rolls(d *model.Deployment) bool {
	c := conditionOf(d, model.ConditionProgressing)
	s := d.RolloutStatus
	if c.Status != model.ConditionTrue || s == nil || s.Phase != model.RolloutProgressing {
		return false
	}
	// These waits have no deadline. If the dependency is on its way, its own rollout counts.
	return s.Cause != model.CauseFrozen && !awaitsDependency(d)
}

// willLeave reports whether failover will move a deployment out of an unhealthy cluster, once the cluster has been
// unhealthy for as long as the deployment tolerates.
func (r *rehearsal) willLeave(now fleetSnapshot, d *model.Deployment) bool {
	if d.Failover == nil || !d.Failover.Enabled {
		return false
	}
	toleration := d.Failover.Toleration.Or(r.cfg.Control.Failover.Toleration)
	for _, p := range d.PlacedOn {
		h := now.health[p.Cluster]
		if h.Status == model.ClusterUnhealthy && h.Since != nil && time.Since(*h.Since) < toleration+quiet {
			return true
		}
	}
	return false
}

// conditionOf returns a deployment's condition of the given type, or an empty one.
func conditionOf(d *model.Deployment, kind string) model.Condition {
	for _, c := range d.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return model.Condition{}
}
