package dispatch

import (
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
)

// outages tracks which clusters are unreachable. An entry stays until the cluster has answered for stablePeriod.
type outages struct {
	stablePeriod time.Duration

	// mu guards the map. Its entries are replaced, and never changed.
	mu        sync.Mutex
	byCluster map[string]*status.Outage
}

// of returns the outage of a cluster, or nil.
func (o *outages) of(cluster string) *status.Outage {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byCluster[cluster]
}

// follow updates a cluster's outage after a change of the cluster, and reports whether the deployments there need a new
// status.
func (o *outages) follow(c inventory.Change) (news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.Before == nil || c.After == nil {
		delete(o.byCluster, c.Cluster)
		return false // adding or removing a cluster already triggers a reconcile
	}
	known := o.byCluster[c.Cluster]
	before, now := c.Before.Health, c.After.Health
	switch was, is := plan.Reachable(before), plan.Reachable(now); {
	case !is && known == nil:
		o.byCluster[c.Cluster] = status.OutageOf(now)
		return was || !decision.SameTime(before.Since, now.Since)
	case !is && known.AnsweringSince.IsZero(), is && was:
		return false
	case !is:
		o.byCluster[c.Cluster] = &status.Outage{Since: known.Since, Cause: known.Cause, Flapping: true}
		return !known.Flapping
	case isUnprobed(before.Reason), before.LastSeen.IsZero():
		delete(o.byCluster, c.Cluster) // its first answer
		return true
	case known == nil:
		known = status.OutageOf(before)
	}
	o.byCluster[c.Cluster] = &status.Outage{Since: known.Since, Cause: known.Cause, AnsweringSince: time.Now(), RecordedBackAt: now.Since, Flapping: known.Flapping}
	return !known.Flapping
}

// endRecovered ends the outages of clusters that have answered for long enough. It returns these
// clusters, and the time until the next outage may end.
func (o *outages) endRecovered() (clusters []string, next time.Duration) {
	next = time.Hour
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	for cluster, s := range o.byCluster {
		if s.AnsweringSince.IsZero() {
			continue
		}
		left := s.AnsweringSince.Add(o.stablePeriod).Sub(now)
		if left > 0 {
			next = min(next, left)
			continue
		}
		delete(o.byCluster, cluster)
		clusters = append(clusters, cluster)
	}
	return clusters, next
}
