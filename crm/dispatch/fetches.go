package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// An agent of release 0.9 drops a module that nothing has asked for in an hour. One that still fetches goes on by itself.
const fetchInterval, fetchRetry = 30 * time.Minute, time.Minute

// moduleFetch says when a site is next asked to fetch the modules of some content. It is guarded by run.mu.
type moduleFetch struct {
	content string
	due     time.Time
	busy    bool
}

// fetchModules has the sites fetch the modules of units that wait for a window. It returns the time until that is
// due again.
func (r *run) fetchModules(ctx context.Context, key string, units []model.DeploymentUnit) (again time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	known := k.fetches
	if k.fetches = nil; len(units) > 0 {
		k.fetches = make(map[string]*moduleFetch, len(units))
	}
	for _, unit := range units {
		f := known[unit.TargetCluster]
		if f == nil || f.content != unit.Content() {
			f = &moduleFetch{content: unit.Content()}
		}
		if k.fetches[unit.TargetCluster] = f; !f.busy && time.Until(f.due) <= 0 {
			f.busy, f.due = true, time.Now().Add(fetchInterval)
			r.turns.Submit(&queue.Ticket{Lane: queue.LaneKey{Cluster: unit.TargetCluster, Kind: queue.ReadLane}, Key: key, Priority: queue.Routine, Call: func() { r.fetch(ctx, unit, f) }})
		}
		again = decision.Sooner(again, max(time.Until(f.due), fetchRetry))
	}
	return again
}

func (r *run) fetch(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) {
	var err error
	if k := r.kubernetesOf(unit.TargetCluster); k != nil {
		_, err = k.CacheModules(ctx, crm.Origin{Deployment: unit.DeploymentKey}, unit)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.busy = false; err != nil && crm.ClassOf(err) != crm.ClassPending {
		f.due = time.Now().Add(fetchRetry)
		r.queue.AddAfter(unit.DeploymentKey, fetchRetry)
	}
}
