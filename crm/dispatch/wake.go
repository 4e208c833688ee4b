package dispatch

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// clusterUpdate describes the changes to a cluster that may require reconciling deployments.
type clusterUpdate struct {
	// came and went mean that the cluster was added or removed. This affects deployments that
	// target it.
	came, went bool
	// document means that the cluster's stored document, which planning uses, has changed.
	document bool
	// returned means that the cluster may be called or used again.
	returned bool
	// probed means that the cluster was probed for the first time, or that a probe has shown whether there is access to
	// its Kubernetes. A first plan may be waiting for either.
	probed bool
	// reach means that the cluster became unreachable or reachable.
	reach bool
}

func (n clusterUpdate) none() bool { return n == clusterUpdate{} }

// classifyClusterChange classifies a change to a cluster.
func classifyClusterChange(c inventory.Change) clusterUpdate {
	switch {
	case c.After == nil:
		return clusterUpdate{went: true}
	case c.Before == nil:
		return clusterUpdate{came: true, returned: true}
	case !decision.SameTime(c.Before.Spec.CreatedAt, c.After.Spec.CreatedAt):
		return clusterUpdate{came: true, went: true, returned: true} // a different cluster now has this name
	}
	return clusterUpdate{
		document: c.Before.Spec.ResourceVersion != c.After.Spec.ResourceVersion,
		returned: usable(c.After.Health) && !usable(c.Before.Health) ||
			c.After.Health.Status == model.ClusterHealthy && c.Before.Health.Status != model.ClusterHealthy ||
			c.After.Capabilities().HasKubernetesAccess() && !c.Before.Capabilities().HasKubernetesAccess() ||
			hasNewTunnel(c.Before.Health.Agent, c.After.Health.Agent),
		probed: isUnprobed(c.Before.Health.Reason) && !isUnprobed(c.After.Health.Reason) ||
			c.Before.IsAccessUndetected() && !c.After.IsAccessUndetected(),
	}
}

// hasNewTunnel reports whether a site's agent has connected again. If that took only a moment, no probe has seen the
// site offline. But a new join may have removed the reason for which a unit was refused.
func hasNewTunnel(before, after *model.AgentStatus) bool {
	return before != nil && after != nil && after.Connected && !after.Since.Equal(before.Since)
}

func isUnprobed(reason string) bool { return reason == inventory.ReasonNotProbed }

func usable(h model.ClusterHealth) bool {
	return h.Status != model.ClusterUnhealthy && h.Circuit != model.CircuitOpen
}

func reachDiffers(a, b model.ClusterHealth) bool {
	return plan.Reachable(a) != plan.Reachable(b) || a.IsSilent() != b.IsSilent() || a.Eviction() != b.Eviction()
}

// clusterChanged receives a change to a cluster. It is called by the inventory and does not block.
func (r *run) clusterChanged(c inventory.Change) {
	news := classifyClusterChange(c)
	r.mu.Lock()
	// A cluster that keeps going offline and online changes no condition of a deployment, so outages.follow does not
	// report it. But a rollout must still learn whether the cluster is offline.
	news.reach = r.outages.follow(c) || c.Before != nil && c.After != nil && reachDiffers(c.Before.Health, c.After.Health)
	if c.Before == nil || c.After == nil || news.document || c.Before.Health.Status != c.After.Health.Status {
		r.planner.outdateAll()
	}
	if !news.none() {
		known := r.changed[c.Cluster]
		r.changed[c.Cluster] = clusterUpdate{
			came: known.came || news.came, went: known.went || news.went,
			document: known.document || news.document, returned: known.returned || news.returned,
			probed: known.probed || news.probed, reach: known.reach || news.reach,
		}
	}
	recovers := r.outages.of(c.Cluster) != nil
	r.mu.Unlock()
	if news.none() && !recovers {
		return
	}
	wait.Wake(r.clustersNow)
}

// runClusters queues the deployments affected by cluster changes.
func (r *run) runClusters(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.clustersNow:
		case <-timer.C:
		}
		recovered, next := r.outages.endRecovered()
		timer.Reset(next)
		for _, cluster := range recovered {
			r.wakeThere(cluster)
		}
		r.mu.Lock()
		changed := r.changed
		r.changed = map[string]clusterUpdate{}
		r.mu.Unlock()
		for cluster, news := range changed {
			r.wakeFor(ctx, cluster, news)
		}
		if len(changed) > 0 {
			r.wakeWanting()
		}
	}
}

// wakeThere queues all deployments with units in a cluster.
func (r *run) wakeThere(cluster string) {
	for _, deployment := range r.deps.Inventory.DeploymentsOn(cluster) {
		r.queue.AddRoutine(deployment)
	}
}

// wakeNeighbours queues the deployments with a required term about one that has got or lost a unit. Their term may now
// hold, or be broken.
func (r *run) wakeNeighbours(s *decision.Stored, d *decision.Decision) {
	if len(d.Units) == len(s.Units) && !d.RemoveDeployment {
		return
	}
	for _, rule := range r.deps.Inventory.RulesAbout(s.Deployment.Key, s.Deployment.PackageName+"."+s.Deployment.ClassKey) {
		r.planner.forget(rule.Deployment)
		r.queue.AddRoutine(rule.Deployment)
	}
}

// wakeFormer queues the deployments that had units in a removed cluster. A forced removal also deletes the unit
// records, so only the leader's in-memory state still knows those deployments.
func (r *run) wakeFormer(cluster string) {
	var former []string
	r.mu.Lock()
	delete(r.waiting, cluster)
	for deployment, k := range r.deployments {
		for ref := range k.units {
			if ref.Cluster == cluster {
				former = append(former, deployment)
				break
			}
		}
	}
	r.mu.Unlock()
	slices.Sort(former)
	for _, deployment := range former {
		r.queue.AddRoutine(deployment)
	}
}

func (r *run) wakeFor(ctx context.Context, cluster string, news clusterUpdate) {
	if news.went {
		r.wakeFormer(cluster)
	}
	if news.returned {
		r.clusterReturned(cluster)
	}
	if news.document || news.came || news.went || news.reach {
		r.wakeThere(cluster)
	}
	if !news.came && !news.went {
		return
	}
	targeting, err := r.list(ctx, storage.ByEnvironment, cluster)
	if err != nil && ctx.Err() == nil {
		r.deps.Logger.Warn("cannot list the deployments of a cluster, reconciling all deployments", "cluster", cluster, "err", err)
		r.requestResync()
	}
	for _, deployment := range targeting {
		r.queue.AddRoutine(deployment)
	}
}

// clusterReturned queues the deployments that have pending work in a cluster, and resets their
// backoff there. Running units need no work: package drift detects what happened to them in the
// meantime.
func (r *run) clusterReturned(cluster string) {
	deployments := r.deps.Inventory.DeploymentsOn(cluster)
	r.mu.Lock()
	concerned := slices.Sorted(maps.Keys(r.waiting[cluster]))
	delete(r.waiting, cluster)
	for _, deployment := range deployments {
		k, known := r.deployments[deployment]
		if !known {
			continue // not yet reconciled by this run
		}
		waits := false
		for ref, t := range k.units {
			if ref.Cluster == cluster {
				waits = waits || t.schedule.HasWork()
				r.advance(t, schedule.ClusterReturned{})
			}
		}
		if waits {
			concerned = append(concerned, deployment)
		}
	}
	r.mu.Unlock()
	for _, deployment := range concerned {
		r.queue.Add(deployment)
	}
}

// wakeWanting queues the deployments that would use another cluster if they could, and those whose last reconcile
// failed.
func (r *run) wakeWanting() {
	r.mu.Lock()
	r.wantingWakes.Add(1)
	wanting := slices.Collect(maps.Keys(r.wanting))
	r.mu.Unlock()
	slices.Sort(wanting)
	for _, deployment := range wanting {
		r.queue.AddRoutine(deployment)
	}
}

// repeatMissedWake queues those members of a reconcile that want another cluster, if wakeWanting has run since the
// reconcile began. Their plans may be older than the change to the cluster, and they may not have been in wanting yet.
// wakesBefore is the value that wantingWakes had at the beginning.
func (r *run) repeatMissedWake(members []decision.Stored, wakesBefore uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wantingWakes.Load() == wakesBefore {
		return
	}
	for i := range members {
		if key := members[i].Deployment.Key; r.wanting[key] {
			r.queue.AddRoutine(key)
		}
	}
}

// wants returns two facts about a deployment. another means that it would use another cluster if it could. soon means
// that whatever prevents this may disappear without any change to a cluster, so planning must be retried on a timer.
func wants(desired status.Desired, d model.DeploymentObserved) (another, soon bool) {
	if desired.Deleting {
		return false, false
	}
	transientError := desired.PlanErr != nil && (desired.PlanErr.Reason == plan.ReasonNoFit || desired.PlanErr.Reason == model.ReasonModuleMissing)
	soon = desired.Plan.Shortfall != "" || len(desired.StrandedClusters()) > 0 || desired.AwaitsProbes() || transientError
	soon = soon || len(desired.Plan.AccessUndetected) > 0
	another = soon || desired.PlanErr != nil || len(desired.Plan.UnknownEnvs) > 0 || len(desired.Avoided) > 0 || len(desired.Plan.Blocked) > 0
	another = another || desired.Plan.Everywhere() || len(d.RolloutStatus.BehindClusters()) > 0 // a cluster without a unit wakes nobody else
	for _, place := range d.PlacedOn {
		another = another || place.For != "" || place.Unfit
	}
	return another, soon
}

// noteWants remembers whether a deployment would use another cluster if it could. It returns the time after which to
// plan the deployment again even if nothing changes, or 0 for never.
func (r *run) noteWants(key string, desired status.Desired, d decision.Decision) time.Duration {
	another, soon := wants(desired, d.Observed)
	r.mu.Lock()
	defer r.mu.Unlock()
	if another {
		r.wanting[key] = true
	} else {
		delete(r.wanting, key)
	}
	if !soon {
		return 0
	}
	r.planner.forget(key) // otherwise the cached plan would be reused
	return wait.Jitter(r.cfg.ReplanInterval, 0.2)
}

// await remembers that a deployment has a pending call to a cluster that cannot be called now. This
// is needed because the inventory may not know the unit yet when the cluster comes back. The caller
// holds mu.
func (r *run) await(cluster, deployment string) {
	if r.waiting[cluster] == nil {
		r.waiting[cluster] = map[string]bool{}
	}
	r.waiting[cluster][deployment] = true
}

// list returns the names that a store index has under the lookup value term, such as the deployments that target an
// environment.
func (r *run) list(ctx context.Context, index storage.Index, term string) (names []string, err error) {
	_, err = r.view(ctx, func(reader storage.Reader) error {
		names = nil
		return index.Scan(reader, term, "", func(name string) (bool, error) {
			names = append(names, name)
			return true, nil
		})
	})
	return names, err
}
