package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inspection"
)

// This file passes the hints of the clusters' watches on to the schedules of the units.

// newInspector returns the part of a run that watches and inspects its units.
func (r *run) newInspector() *inspection.Inspector {
	cfg := inspection.Config{
		Delay: r.cfg.InspectDelay, Interval: r.cfg.WatchedPollInterval, StableAfter: r.cfg.BackoffMax, ForbiddenDelay: r.cfg.RefusedRetryInterval,
	}
	return inspection.New(cfg, inspection.Deps{
		Kubernetes: r.kubernetesOf, ReadSite: r.readSite, PollInterval: r.pollInterval, Go: r.wg.Go, Logger: r.deps.Logger,
		UnitChanged: r.takeHint, WatchChanged: r.watchChanged, Interrupted: r.deps.Suspect, Found: r.queue.Add,
		InTurn: func(ctx context.Context, cluster string, read func()) {
			r.turns.Read(ctx, cluster, queue.Routine, read)
		},
		RetryDelay: func(failures int) time.Duration { return r.timing.RetryDelay(failures, moment()) },
	})
}

// VolumesChanged has the units of a cluster looked at, because the report of some guard there has changed. No watch
// shows that. It does not block.
func (d *Dispatcher) VolumesChanged(cluster string) {
	if r := d.running(); r != nil {
		for _, unit := range r.inspector.UnitsIn(cluster) {
			r.takeHint(unit)
		}
	}
}

// takeHint has a unit looked at soon.
func (r *run) takeHint(unit inspection.UnitKey) {
	r.notify(unit, schedule.Hinted{Interval: r.pollInterval(unit.Cluster)})
	for _, x := range []*checks{r.checks, r.exams, r.spotChecks} {
		x.askAgain(unit)
	}
}

// watchChanged has the units of a cluster polled again.
func (r *run) watchChanged(cluster string, units []inspection.UnitKey) {
	event := schedule.WatchChanged{Interval: r.pollInterval(cluster)}
	for _, unit := range units {
		r.notify(unit, event)
	}
}

// notify passes an event to the schedule of a unit. It queues the deployment if a look is due earlier now, or
// deserves a higher priority.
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
	isQueuedAsRoutine := t.queued != nil && t.queued.Priority == queue.Routine
	switch due := t.schedule.Due(); {
	case due.Before(before.Due()):
		r.queue.AddAfter(unit.Deployment, due.Sub(now))
	case isQueuedAsRoutine && t.schedule.IsHinted() && !before.IsHinted():
		r.queue.Add(unit.Deployment)
	}
}
