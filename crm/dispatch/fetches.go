package dispatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// fetches asks sites to fetch the modules for their turn, or for their next window.
type fetches struct {
	*scope

	mu sync.Mutex
	// byKey holds each deployment's fetches, by cluster.
	byKey map[string]map[string]*moduleFetch
}

// An agent drops a module that nothing has asked for in an hour, and ends a download after two minutes.
const fetchInterval, longestFetchPause = 30 * time.Minute, 30 * time.Second

// moduleFetch follows the modules of some content at a site, until stop is called.
type moduleFetch struct {
	decision.Fetch
	stop context.CancelFunc
}

// states returns the state of a deployment's fetches, by cluster.
func (x *fetches) states(key string) map[string]decision.Fetch {
	x.mu.Lock()
	defer x.mu.Unlock()
	states := make(map[string]decision.Fetch, len(x.byKey[key]))
	for cluster, f := range x.byKey[key] {
		states[cluster] = f.Fetch
	}
	return states
}

// start has the sites fetch the modules of some units, and stops asking for all others.
func (x *fetches) start(ctx context.Context, key string, units []model.DeploymentUnit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	known, kept := x.byKey[key], make(map[string]*moduleFetch, len(units))
	for _, unit := range units {
		f := known[unit.TargetCluster]
		if f == nil || f.Content != unit.Content() {
			ctx, stop := context.WithCancel(ctx)
			f = &moduleFetch{decision.Fetch{Content: unit.Content(), Download: rollout.Download{Lacks: true}}, stop}
			x.wg.Go(func() { x.follow(ctx, unit, f) })
		}
		kept[unit.TargetCluster] = f
	}
	for cluster, f := range known {
		if kept[cluster] != f {
			f.stop()
		}
	}
	keep(x.byKey, key, kept)
}

// follow asks the site again and again. The pause grows with the length of the download.
func (x *fetches) follow(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) {
	lane := queue.LaneKey{Cluster: unit.TargetCluster, Kind: queue.ReadLane}
	for began, priority := time.Now(), queue.Begins; ctx.Err() == nil; {
		lacks := make(chan bool, 1)
		x.turns.Submit(&queue.Ticket{Lane: lane, Key: unit.DeploymentKey, Priority: priority, Call: func() { lacks <- x.ask(ctx, unit, f) }})
		select {
		case <-ctx.Done():
		case more := <-lacks:
			pause := min(x.cfg.PollMin+time.Since(began)/4, longestFetchPause)
			if !more {
				pause, priority = fetchInterval, queue.Routine
			}
			wait.For(ctx, pause)
		}
	}
}

// ask reports whether the site is to be asked again soon. A call that fails leaves the state as it is.
func (x *fetches) ask(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) bool {
	k := x.kubernetesOf(unit.TargetCluster)
	if k == nil || ctx.Err() != nil {
		return true
	}
	var now rollout.Download
	if _, err := k.CacheModules(ctx, crm.Origin{Deployment: unit.DeploymentKey}, unit); crm.ClassOf(err) == crm.ClassPending {
		now = rollout.Download{Lacks: true, Progress: causeText(err), Unusable: errors.Is(err, crm.ErrModuleUnusable)}
	} else if err != nil {
		return true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if now != f.Download {
		f.Download = now
		x.queue.Add(unit.DeploymentKey)
	}
	return now.Lacks
}

func (x *fetches) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, f := range x.byKey[key] {
		f.stop()
	}
	delete(x.byKey, key)
}
