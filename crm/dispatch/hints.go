package dispatch

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
)

// clusterWatch is the watch of a cluster's Kubernetes. It exists while the cluster has units, and run.mu
// guards it.
type clusterWatch struct {
	// start is called when the first unit has settled. Units on their way are polled, so their hints are of no use.
	start, stop func()
	// live means that every change arrives as a hint.
	live bool
	// inspectNow wakes runInspections.
	inspectNow chan struct{}
	// agent is the process of a site's agent after the last interruption.
	agent string
	// units is keyed by kube.RuntimeName.
	units map[string]*unitCache
}

// unitHints names a watched unit.
type unitHints struct{ deployment, name string }

// expectHints registers the unit of a call that is about to start, and reports whether the watch is live. The caller
// holds mu.
func (r *run) expectHints(ctx context.Context, c unitCall) bool {
	cluster, h := c.record.Cluster, &c.cache.hints
	name := kube.RuntimeName(cmp.Or(c.record.CRMID, c.record.ID))
	if h.name != name {
		r.dropHints(cluster, c.cache)
	}
	w := r.watches[cluster]
	if w == nil {
		ctx, stop := context.WithCancel(ctx)
		w = &clusterWatch{stop: stop, inspectNow: make(chan struct{}, 1), units: map[string]*unitCache{}}
		r.watches[cluster] = w
		w.start = sync.OnceFunc(func() {
			r.wg.Go(func() { r.runClusterWatch(ctx, cluster, w) })
			if r.cfg.InspectDelay > 0 {
				r.wg.Go(func() { r.runInspections(ctx, cluster, w) })
			}
		})
	}
	w.units[name] = c.cache
	h.deployment, h.name = c.key, name
	return w.live
}

// dropHints forgets a unit, and ends the watch with the last one. The caller holds mu.
func (r *run) dropHints(cluster string, t *unitCache) {
	w := r.watches[cluster]
	if w == nil || w.units[t.hints.name] != t {
		return
	}
	if delete(w.units, t.hints.name); len(w.units) == 0 {
		w.stop()
		delete(r.watches, cluster)
	}
	r.inspectAgain(w, t.hints.deployment) // the end of a data grid can cost the gateway its route to the successor
}

// runClusterWatch keeps a watch going until ctx ends. While none is live, the units are polled.
func (r *run) runClusterWatch(ctx context.Context, cluster string, w *clusterWatch) {
	to := kube.Watcher{
		Began:           func() { r.setLive(cluster, w, true) },
		Changed:         func(unit string) { r.unitChanged(cluster, w, unit) },
		PlatformChanged: func() { r.platformChanged(w) },
		Interrupted: func() {
			r.deps.Suspect(cluster)
			r.wg.Go(func() { r.inspectIfAgentIsNew(ctx, cluster, w) })
		},
	}
	for failures, pause := 0, time.Duration(0); wait.For(ctx, pause); {
		kubernetes, began := r.kubernetesOf(cluster), time.Now()
		if pause = r.pollInterval(cluster); kubernetes == nil {
			continue
		}
		err := kubernetes.Watch(ctx, to)
		r.setLive(cluster, w, false)
		r.deps.Logger.Debug("a watch has ended", "cluster", cluster, "err", err)
		if failures++; time.Since(began) > r.cfg.BackoffMax {
			failures = 1
		}
		if pause = r.timing.RetryDelay(failures, moment()); isForbidden(err) {
			pause = r.cfg.RefusedRetryInterval
		}
	}
}

// setLive notes that a watch has begun or ended. At its end, polling begins again.
func (r *run) setLive(cluster string, w *clusterWatch, live bool) {
	within := r.pollInterval(cluster)
	r.mu.Lock()
	defer r.mu.Unlock()
	w.live = live
	r.inspectAgain(w, "")
	for _, t := range w.units {
		r.advanceAndQueue(t, schedule.WatchChanged{Interval: within})
	}
}

// platformChanged takes a hint about the pods that all units of a cluster need.
func (r *run) platformChanged(w *clusterWatch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inspectAgain(w, "")
}

// unitChanged takes a hint.
func (r *run) unitChanged(cluster string, w *clusterWatch, unit string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := w.units[unit]
	if t == nil {
		return
	}
	if !t.inspection.due.IsZero() {
		r.inspectSoon(w, &t.inspection)
	}
	r.takeHint(cluster, t)
}

// takeHint has a unit looked at soon. The caller holds mu.
func (r *run) takeHint(cluster string, t *unitCache) {
	if t.queued != nil && t.queued.Priority == queue.Routine && !t.schedule.IsHinted() {
		r.queue.Add(t.hints.deployment) // the look gets a higher priority
	}
	r.advanceAndQueue(t, schedule.Hinted{Interval: r.pollInterval(cluster)})
}

// advanceAndQueue is advance for an event that no reconcile follows. The caller holds mu.
func (r *run) advanceAndQueue(t *unitCache, e schedule.Event) {
	before := t.schedule.Due()
	now := r.advance(t, e)
	if due := t.schedule.Due(); due.Before(before) {
		r.queue.AddAfter(t.hints.deployment, due.Sub(now))
	}
}

// VolumesChanged has the units of a cluster looked at, because the report of some guard there has changed. No watch
// shows that. It does not block.
func (d *Dispatcher) VolumesChanged(cluster string) {
	r := d.running()
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := r.watches[cluster]; w != nil {
		for _, t := range w.units {
			r.takeHint(cluster, t)
		}
	}
}
