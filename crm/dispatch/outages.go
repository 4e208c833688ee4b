package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
)

// follow tracks whether a cluster is reachable, and reports whether its deployments need an update.
// The caller holds mu.
func (r *run) follow(c inventory.Change) (news bool) {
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
