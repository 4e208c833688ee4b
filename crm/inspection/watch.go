package inspection

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
)

// clusterWatch is the watch of a cluster's Kubernetes. It exists while the cluster has tracked units.
type clusterWatch struct {
	cluster     string
	start, stop func()
	// isConnected means that the watch is established, so every change in the cluster is reported to us.
	isConnected bool
	// inspectNow wakes runInspections.
	inspectNow chan struct{}
	// agent identifies the process of the site's agent, as read after the last interruption of the watch. A different
	// value means that the agent has restarted.
	agent string
	// units is keyed by kube.RuntimeName.
	units map[string]*trackedUnit
}

func (w *clusterWatch) keys() []UnitKey {
	keys := make([]UnitKey, 0, len(w.units))
	for _, u := range w.units {
		keys = append(keys, u.key)
	}
	return keys
}

// watchOf returns the watch of a cluster, and creates it if there is none. It does not start a new watch. The caller
// holds mu.
func (x *Inspector) watchOf(ctx context.Context, cluster string) *clusterWatch {
	if w := x.watches[cluster]; w != nil {
		return w
	}
	ctx, stop := context.WithCancel(ctx)
	w := &clusterWatch{cluster: cluster, stop: stop, inspectNow: make(chan struct{}, 1), units: map[string]*trackedUnit{}}
	w.start = sync.OnceFunc(func() {
		x.deps.Go(func() { x.runWatch(ctx, w) })
		if x.cfg.Delay > 0 {
			x.deps.Go(func() { x.runInspections(ctx, w) })
		}
	})
	x.watches[cluster] = w
	return w
}

// unwatch removes a unit from its cluster's watch, and stops the watch if no unit is left. The caller holds mu.
func (x *Inspector) unwatch(u *trackedUnit) {
	w := x.watches[u.key.Cluster]
	if w == nil || w.units[u.name] != u {
		return
	}
	delete(w.units, u.name)
	if len(w.units) == 0 {
		w.stop()
		delete(x.watches, w.cluster)
	}
	x.inspectAgain(w, u.key.Deployment) // the end of a data grid can cost the gateway its route to the successor
}

// runWatch watches a cluster until ctx ends, and reconnects after failures. While the watch is not connected, the
// Inspector's owner polls the units.
func (x *Inspector) runWatch(ctx context.Context, w *clusterWatch) {
	to := kube.WatchHandlers{
		Began:           func() { x.setLive(w, true) },
		Changed:         func(name string) { x.unitChanged(w, name) },
		PlatformChanged: func() { x.platformChanged(w) },
		Interrupted: func() {
			x.deps.Interrupted(w.cluster)
			x.deps.Go(func() { x.inspectIfAgentIsNew(ctx, w) })
		},
	}
	for failures, pause := 0, time.Duration(0); wait.For(ctx, pause); {
		kubernetes, began := x.deps.Kubernetes(w.cluster), time.Now()
		if kubernetes == nil {
			pause = x.deps.PollInterval(w.cluster)
			continue
		}
		err := kubernetes.Watch(ctx, to)
		x.setLive(w, false)
		x.deps.Logger.Debug("a watch has ended", "cluster", w.cluster, "err", err)
		if time.Since(began) > x.cfg.StableAfter {
			failures = 0
		}
		failures++
		pause = x.deps.RetryDelay(failures)
		if crm.IsForbidden(err) {
			pause = x.cfg.ForbiddenDelay
		}
	}
}

// setLive records that a watch has connected or ended, schedules an inspection of its units, and tells the owner.
func (x *Inspector) setLive(w *clusterWatch, isLive bool) {
	x.mu.Lock()
	w.isConnected = isLive
	x.inspectAgain(w, "")
	units := w.keys()
	x.mu.Unlock()
	x.deps.WatchChanged(w.cluster, units)
}

// platformChanged handles a change of a gateway or router pod. All units of the cluster depend on those pods, so all
// are inspected again.
func (x *Inspector) platformChanged(w *clusterWatch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.inspectAgain(w, "")
}

// unitChanged handles a change of a unit's pods or Deployments. It schedules an inspection, and tells the owner.
func (x *Inspector) unitChanged(w *clusterWatch, name string) {
	x.mu.Lock()
	u := w.units[name]
	if u != nil && u.hasRun() {
		x.inspectSoon(w, u)
	}
	x.mu.Unlock()
	if u != nil {
		x.deps.UnitChanged(u.key)
	}
}

// inspectIfAgentIsNew is called after a watch was interrupted. It inspects the site's units again only if the agent has
// restarted, because only then can the agent have lost its cached modules. A load balancer may interrupt the watch
// every 30 seconds.
func (x *Inspector) inspectIfAgentIsNew(ctx context.Context, w *clusterWatch) {
	if !wait.For(ctx, x.cfg.Delay) {
		return
	}
	site, err := x.deps.ReadSite(ctx, w.cluster)
	x.mu.Lock()
	defer x.mu.Unlock()
	if err == nil && site.Process != w.agent {
		w.agent = site.Process
		x.inspectAgain(w, "")
	}
}
