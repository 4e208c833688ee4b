package dispatch

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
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

// unitHints decides when a watched unit is looked at.
type unitHints struct {
	deployment, name string
	// covered means that the watch has been live since the last look began, and hinted that it has
	// reported a change since then.
	covered, hinted bool
	// calm counts the looks in a row that found nothing to do. resting means that the unit is not polled.
	calm    int
	resting bool
	// wanted and note are what the last look compared the unit with.
	wanted bool
	note   crm.Note
	// spent is how far into the future the unit has used up its looks on a hint.
	spent time.Time
}

const (
	// calmLooks is 2 because the ClassRuntime is not watched: the CRM updates it after the pods.
	calmLooks = 2
	// hintBurst is how many hints are followed at once. Later ones get one look in each poll interval, so a
	// crash loop costs no more than polling.
	hintBurst = 5
)

// expectHints registers the unit of a call that is about to start. The caller holds mu.
func (r *run) expectHints(ctx context.Context, c unitCall) {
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
	h.deployment, h.name, h.wanted, h.note = c.key, name, c.unit.ID != "", c.note
	h.covered, h.hinted, h.resting = w.live, false, false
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
		if pause = r.settledWait(cluster); kubernetes == nil {
			continue
		}
		err := kubernetes.Watch(ctx, to)
		r.setLive(cluster, w, false)
		r.deps.Logger.Debug("a watch has ended", "cluster", cluster, "err", err)
		if failures++; time.Since(began) > r.cfg.BackoffMax {
			failures = 1
		}
		if pause = r.retryDelay(failures); isForbidden(err) {
			pause = r.cfg.RefusedRetryInterval
		}
	}
}

// setLive notes that a watch has begun or ended. At its end, polling begins again.
func (r *run) setLive(cluster string, w *clusterWatch, live bool) {
	within := r.settledWait(cluster)
	r.mu.Lock()
	defer r.mu.Unlock()
	w.live = live
	r.inspectAgain(w, "")
	for _, t := range w.units {
		if t.hints.covered = false; t.hints.resting {
			r.lookWithin(t, rand.N(within))
		}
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
	if t.hints.hinted {
		return
	}
	t.hints.hinted, t.hints.calm = true, 0
	if t.queued != nil && t.queued.Priority == queue.Routine {
		r.queue.Add(t.hints.deployment) // the look gets a higher priority
	}
	if !t.busy && t.failures == 0 && (t.phase == model.UnitRunning || t.phase == model.UnitDown || t.hints.resting) {
		r.lookWithin(t, r.hintWait(cluster, &t.hints))
	}
}

// lookWithin brings the next look at a unit forward. The caller holds mu.
func (r *run) lookWithin(t *unitCache, delay time.Duration) {
	t.hints.resting = false
	if due := time.Now().Add(delay); due.Before(t.due) {
		t.due = due
		r.queue.AddAfter(t.hints.deployment, delay)
	}
}

// hintWait returns the time until a hint is followed. One change causes several hints, so it is never 0.
func (r *run) hintWait(cluster string, h *unitHints) time.Duration {
	interval := r.settledWait(cluster)
	ahead := min(max(time.Until(h.spent), 0), hintBurst*interval) + interval
	h.spent = time.Now().Add(ahead)
	return max(r.cfg.PollMin, ahead-hintBurst*interval)
}

// watchedWait returns the time until the next call for a unit; polled is that time without a watch. The
// caller holds mu.
func (r *run) watchedWait(t *unitCache, cluster string, o *decision.Result, polled time.Duration) time.Duration {
	h, hasSettled := &t.hints, o.Err == nil && (o.Phase == model.UnitRunning || o.Phase == model.UnitDown)
	if w := r.watches[cluster]; w != nil && hasSettled {
		w.start()
	}
	if h.calm++; !o.AtRest || !h.covered || h.hinted || t.leaves {
		h.calm = 0
	}
	switch {
	case h.hinted && hasSettled:
		return min(polled, r.hintWait(cluster, h))
	case h.calm >= calmLooks:
		h.resting = true
		return wait.Jitter(r.cfg.WatchedPollInterval, 0.2)
	}
	return polled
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
