package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
)

// This file queues the calls for units, and measures how long they wait in the call queue. That time does not count
// against any deadline.

// queuedAfter is how long a change must wait in the call queue before the deployment's status reports it as queued.
// Shorter waits are not reported, because each new status is a write to the store.
const queuedAfter = 3 * time.Second

// clusterChange is the state of a deployment's change in one cluster. It exists until the units there need only routine
// polls, so it outlives a unit that is replaced. It is guarded by the mu of its run, the dispatcher's work in one term
// as leader, and its times come from run.clock.
type clusterChange struct {
	// order is the queue.Ticket.Order of the change's calls. begun means that one of those calls has started.
	order uint64
	begun bool
	// waiting counts the change's calls that are in the call queue. since is the start of the waiting time that waited
	// does not include yet.
	waiting int
	since   time.Time
	// waited is the total queue time before since. beforeProgress is the total queue time at the rollout's last
	// progress. beforePhase is the total queue time when a unit in the cluster last entered a phase.
	waited, beforeProgress, beforePhase time.Duration
}

// delay returns the total time for which the change has had a call waiting in the call queue.
func (c *clusterChange) delay(now time.Time) time.Duration {
	if c.waiting == 0 {
		return c.waited
	}
	return c.waited + now.Sub(c.since)
}

// count adds n to the number of the change's queued calls. c may be nil.
func (c *clusterChange) count(n int, now time.Time) {
	if c != nil {
		c.waited, c.since, c.waiting = c.delay(now), now, c.waiting+n
	}
}

// delays returns how long a deployment's changes have waited in the call queue, by cluster, and updates maxQueueDelay.
// The caller holds mu.
func (k *deploymentCache) delays(now time.Time) map[string]status.Delay {
	delays := make(map[string]status.Delay, len(k.changes))
	for cluster, c := range k.changes {
		total := c.delay(now)
		k.maxQueueDelay = max(k.maxQueueDelay, total-c.beforeProgress)
		delays[cluster] = status.Delay{InPhase: total - c.beforePhase, SinceProgress: total - c.beforeProgress, Queued: !c.begun && c.waiting > 0 && total >= queuedAfter}
	}
	return delays
}

// isChanging reports whether any of the given deployments has a change under way in any cluster.
func (r *run) isChanging(keys []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(keys, func(key string) bool { return len(r.cacheOf(key).changes) > 0 })
}

// changeIn returns the change that the next call for a record belongs to. The caller holds mu.
func (r *run) changeIn(k *deploymentCache, record *model.UnitStatus) *clusterChange {
	c := k.changes[record.Cluster]
	if c == nil {
		if k.changes == nil {
			k.changes = map[string]*clusterChange{}
		}
		c = &clusterChange{order: r.limiter.NextOrder(), beforeProgress: -k.maxQueueDelay}
		k.changes[record.Cluster] = c
	}
	// An earlier leader may already have begun the change.
	c.begun = c.begun || record.Phase == model.UnitDeploying && record.Runs == ""
	return c
}

// maxDeletionQueueTime applies to a unit whose objects move to other clusters. Its delete call is timed to follow a
// periodic copy of the objects, and may wait at most this long in the call queue. After a longer wait, the call is
// dropped, and the objects are compared with their copies again.
const maxDeletionQueueTime = time.Second

// queuedCall is a unit's call while it waits in the call queue.
type queuedCall struct {
	queue.Ticket
	purpose callPurpose
	change  *clusterChange
}

// callPurpose holds the state that a queued call was built from. A call may wait for minutes, and is rebuilt if this
// state changes meanwhile.
type callPurpose struct {
	call, content   string
	generation      uint64
	began           int64
	wanted, allowed bool
}

// enqueue puts a unit's call into the call queue. The caller holds mu.
func (r *run) enqueue(ctx context.Context, c *unitCall, q *queuedCall) {
	q.Limit, q.Key, c.cache.queued = queue.LimitKey{Cluster: c.record.Cluster}, c.key, q
	if q.change != nil {
		q.Order = q.change.order
	}
	q.change.count(1, r.clock())
	queuedAt := time.Now()
	q.Call = func() {
		r.mu.Lock()
		r.dequeued(c.cache)
		if q.change != nil {
			q.change.begun = true
		}
		isTooLate := c.cache.schedule.AwaitsScheduledDeletion() && time.Since(queuedAt) > maxDeletionQueueTime
		r.mu.Unlock()
		if isTooLate {
			r.release(*c, schedule.DeletionMissed{})
			return
		}
		r.perform(ctx, *c)
	}
	r.limiter.Submit(&q.Ticket)
}

// withdraw cancels the queued call of a unit, unless it has started. The caller holds mu.
func (r *run) withdraw(t *unitCache) {
	if t.queued != nil && r.limiter.Withdraw(&t.queued.Ticket) {
		r.dequeued(t)
		r.advance(t, schedule.CallWithdrawn{})
	}
}

func (r *run) dequeued(t *unitCache) {
	t.queued.change.count(-1, r.clock())
	t.queued = nil
}
