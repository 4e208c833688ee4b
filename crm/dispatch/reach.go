package dispatch

import (
	"cmp"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// clusterFacts reads each cluster once for a reconcile, which asks about it many times. It belongs to one goroutine.
type clusterFacts struct {
	r     *run
	known map[string]*clusterFact
	// windows holds each window once, by its text.
	windows map[string]*model.Window
}

// clusterFact is what a decision needs to know of a cluster. outage is nil if the cluster is reachable.
type clusterFact struct {
	exists, open bool
	outage       *status.Outage
	site         rollout.Site
	capabilities plan.Capabilities
}

// of returns the facts of a cluster. The caller must not hold mu.
func (c clusterFacts) of(cluster string) *clusterFact {
	if f := c.known[cluster]; f != nil {
		return f
	}
	f := &clusterFact{open: c.r.mayCall(cluster)}
	c.r.mu.Lock()
	f.outage = c.r.outages[cluster]
	c.r.mu.Unlock()
	view, exists := c.r.deps.Inventory.Cluster(cluster)
	if f.exists = exists; exists {
		f.capabilities = view.Capabilities()
	}
	switch {
	case exists && !plan.Reachable(view.Health):
		f.site.Link, f.outage = rollout.Offline, cmp.Or(f.outage, status.OutageOf(view.Health))
		f.site.Eviction = view.Health.Eviction()
	case !f.open:
		f.site.Link = rollout.Faltering
	}
	f.site.Lost, f.site.Environments = f.outage != nil, view.Spec.Environments
	if text := view.Spec.Window; text != "" {
		if c.windows[text] == nil {
			c.windows[text] = model.WindowOf(text)
		}
		f.site.Window = c.windows[text]
	}
	c.known[cluster] = f
	return f
}

func (c clusterFacts) specOf(cluster string) model.Cluster {
	view, _ := c.r.deps.Inventory.Cluster(cluster)
	return view.Spec
}

func (c clusterFacts) capabilitiesOf(cluster string) plan.Capabilities {
	return c.of(cluster).capabilities
}

// mayCall reports whether a cluster may be called now.
func (r *run) mayCall(cluster string) bool {
	return r.deps.Fleet.Concurrency(cluster) > 0 && r.deps.Gate.Allow(cluster) // asking for the client would read its kubeconfig
}

// listen tracks whether a cluster is reachable, and reports whether its deployments need an update.
// The caller holds mu.
func (r *run) listen(c inventory.Change) (news bool) {
	if c.Before == nil || c.After == nil {
		delete(r.outages, c.Cluster)
		return false // adding or removing a cluster already triggers a reconcile
	}
	known := r.outages[c.Cluster]
	before, now := c.Before.Health, c.After.Health
	switch was, is := plan.Reachable(before), plan.Reachable(now); {
	case !is && known == nil:
		r.outages[c.Cluster] = status.OutageOf(now)
		return was || !decision.SameTime(before.Since, now.Since)
	case !is && known.Answering.IsZero(), is && was:
		return false
	case !is:
		r.outages[c.Cluster] = &status.Outage{Since: known.Since, Cause: known.Cause, Wavers: true}
		return !known.Wavers
	case isUnprobed(before.Reason), before.LastSeen.IsZero():
		delete(r.outages, c.Cluster) // its first answer
		return true
	case known == nil:
		known = status.OutageOf(before)
	}
	r.outages[c.Cluster] = &status.Outage{Since: known.Since, Cause: known.Cause, Answering: time.Now(), Back: now.Since, Wavers: known.Wavers}
	return !known.Wavers
}

// endOutages ends the outages of clusters that have answered for long enough. It returns these
// clusters, and the time until the next outage may end.
func (r *run) endOutages() (clusters []string, next time.Duration) {
	next = time.Hour
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for cluster, s := range r.outages {
		if s.Answering.IsZero() {
			continue
		}
		left := s.Answering.Add(r.cfg.CalmPeriod).Sub(now)
		if left > 0 {
			next = min(next, left)
			continue
		}
		delete(r.outages, cluster)
		clusters = append(clusters, cluster)
	}
	return clusters, next
}
