package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inspection"
)

// This file passes the events of the clusters' Kubernetes watches on to the call schedules of the units.

// newInspector returns the component that watches and inspects the units while this node is the leader.
func (r *run) newInspector() *inspection.Inspector {
	cfg := inspection.Config{
		Delay: r.cfg.InspectDelay, Interval: r.cfg.WatchedPollInterval, StableAfter: r.cfg.BackoffMax, ForbiddenDelay: r.cfg.RefusedRetryInterval,
	}
	return inspection.New(cfg, inspection.Deps{
		Kubernetes: r.kubernetesOf, ReadSite: r.readSite, PollInterval: r.pollInterval, Go: r.wg.Go, Logger: r.deps.Logger,
		UnitChanged: r.onUnitChanged, WatchChanged: r.watchChanged, Interrupted: r.deps.ProbeSoon, FindingsChanged: r.queue.Add,
		RunLimited: func(ctx context.Context, cluster string, read func()) {
			r.limiter.Read(ctx, cluster, queue.PriorityRoutine, read)
		},
		RetryDelay: func(failures int) time.Duration { return r.timing.RetryDelay(failures, moment()) },
	})
}

// VolumesChanged schedules a status call for each unit of a cluster. It is called when a guard there, the sidecar in a
// data grid's pod, has changed its report about the volume. No Kubernetes watch shows such a change. VolumesChanged
// does not block.
func (d *Dispatcher) VolumesChanged(cluster string) {
	if r := d.running(); r != nil {
		for _, unit := range r.inspector.UnitsIn(cluster) {
			r.onUnitChanged(unit)
		}
	}
}

// onUnitChanged schedules an early status call for a unit that has changed in its cluster, and an early retry of its
// failing checks.
func (r *run) onUnitChanged(unit inspection.UnitKey) {
	r.notify(unit, schedule.WatchEvent{PollInterval: r.pollInterval(unit.Cluster)})
	for _, x := range []*checks{r.checks, r.preChecks, r.spotChecks} {
		x.requestRetry(unit)
	}
}

// watchChanged resumes polling the units of a cluster, because the cluster's Kubernetes watch has begun or ended, and
// events may have been missed.
func (r *run) watchChanged(cluster string, units []inspection.UnitKey) {
	event := schedule.WatchChanged{PollInterval: r.pollInterval(cluster)}
	for _, unit := range units {
		r.notify(unit, event)
	}
}

// notify passes an event to the schedule of a unit. It queues the deployment if the unit's next status call is now due
// earlier, or needs a higher priority.
func (r *run) notify(unit inspection.UnitKey, e schedule.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.deployments[unit.Deployment]
	if k == nil || k.units[unit.UnitRef] == nil {
		return
	}
	t := k.units[unit.UnitRef]
	before := t.schedule
	now := r.advance(t, e)
	isQueuedAsRoutine := t.queued != nil && t.queued.Priority == queue.PriorityRoutine
	switch due := t.schedule.Due(); {
	case due.Before(before.Due()):
		r.queue.AddAfter(unit.Deployment, due.Sub(now))
	case isQueuedAsRoutine && t.schedule.HasWatchEvent() && !before.HasWatchEvent():
		r.queue.Add(unit.Deployment)
	}
}
