package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// fetches asks sites to fetch the modules for their next window.
type fetches struct {
	*scope

	mu sync.Mutex
	// byKey holds each deployment's fetches, by cluster.
	byKey map[string]map[string]*moduleFetch
}

// An agent of release 0.9 drops a module that nothing has asked for in an hour. One that still fetches goes on by itself.
const fetchInterval, fetchRetry = 30 * time.Minute, time.Minute

// moduleFetch says when a site is next asked to fetch the modules of some content.
type moduleFetch struct {
	content string
	due     time.Time
	busy    bool
}

// start has the sites fetch the modules of units that wait for a window. It returns the time until that is
// due again.
func (x *fetches) start(ctx context.Context, key string, units []model.DeploymentUnit) (again time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	known, kept := x.byKey[key], make(map[string]*moduleFetch, len(units))
	for _, unit := range units {
		f := known[unit.TargetCluster]
		if f == nil || f.content != unit.Content() {
			f = &moduleFetch{content: unit.Content()}
		}
		kept[unit.TargetCluster] = f
		if !f.busy && time.Until(f.due) <= 0 {
			f.busy, f.due = true, time.Now().Add(fetchInterval)
			x.turns.Submit(&queue.Ticket{Lane: queue.LaneKey{Cluster: unit.TargetCluster, Kind: queue.ReadLane}, Key: key, Priority: queue.Routine, Call: func() { x.fetch(ctx, unit, f) }})
		}
		again = decision.Sooner(again, max(time.Until(f.due), fetchRetry))
	}
	keep(x.byKey, key, kept)
	return again
}

func (x *fetches) fetch(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) {
	var err error
	if k := x.kubernetesOf(unit.TargetCluster); k != nil {
		_, err = k.CacheModules(ctx, crm.Origin{Deployment: unit.DeploymentKey}, unit)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	f.busy = false
	if err != nil && crm.ClassOf(err) != crm.ClassPending {
		f.due = time.Now().Add(fetchRetry)
		x.queue.AddAfter(unit.DeploymentKey, fetchRetry)
	}
}

func (x *fetches) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byKey, key)
}
