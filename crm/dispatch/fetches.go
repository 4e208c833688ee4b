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

// fetches asks sites to download a revision's WebAssembly modules in advance: before the rollout reaches the sites, or
// before their next maintenance window.
type fetches struct {
	*scope

	mu sync.Mutex
	// byKey holds each deployment's fetches, by cluster.
	byKey map[string]map[string]*moduleFetch
}

// fetchInterval is the time between requests once a site has the modules, and maxFetchPause is the longest time between
// requests during a download. A site's agent drops a cached module that nobody has asked for in an hour, and cancels a
// download that nobody has asked about for two minutes.
const fetchInterval, maxFetchPause = 30 * time.Minute, 30 * time.Second

// moduleFetch tracks the download of one unit's modules at a site, until stop is called.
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

// start asks the sites of the given units to download those units' modules, and cancels the deployment's other fetches.
func (x *fetches) start(ctx context.Context, key string, units []model.DeploymentUnit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	known, kept := x.byKey[key], make(map[string]*moduleFetch, len(units))
	for _, unit := range units {
		f := known[unit.TargetCluster]
		if f == nil || f.Content != unit.Content() {
			ctx, stop := context.WithCancel(ctx)
			f = &moduleFetch{decision.Fetch{Content: unit.Content(), ModuleDownload: rollout.ModuleDownload{Incomplete: true}}, stop}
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

// follow asks the site for the unit's modules repeatedly, until ctx ends. The longer a download takes, the longer the
// pause between requests.
func (x *fetches) follow(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) {
	lane := queue.LimitKey{Cluster: unit.TargetCluster, Kind: queue.ReadCalls}
	for began, priority := time.Now(), queue.PriorityNew; ctx.Err() == nil; {
		lacks := make(chan bool, 1)
		x.limiter.Submit(&queue.Ticket{Limit: lane, Key: unit.DeploymentKey, Priority: priority, Call: func() { lacks <- x.ask(ctx, unit, f) }})
		select {
		case <-ctx.Done():
		case more := <-lacks:
			pause := min(x.cfg.PollMin+time.Since(began)/4, maxFetchPause)
			if !more {
				pause, priority = fetchInterval, queue.PriorityRoutine
			}
			wait.For(ctx, pause)
		}
	}
}

// ask asks the site once to download the unit's modules, and reports whether to ask again soon. If the call fails, f
// stays unchanged.
func (x *fetches) ask(ctx context.Context, unit model.DeploymentUnit, f *moduleFetch) bool {
	k := x.kubernetesOf(unit.TargetCluster)
	if k == nil || ctx.Err() != nil {
		return true
	}
	var now rollout.ModuleDownload
	if _, err := k.CacheModules(ctx, crm.Origin{Deployment: unit.DeploymentKey}, unit); crm.ClassOf(err) == crm.ClassPending {
		now = rollout.ModuleDownload{Incomplete: true, Progress: causeText(err), Unusable: errors.Is(err, crm.ErrModuleUnusable)}
	} else if err != nil {
		return true
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if now != f.ModuleDownload {
		f.ModuleDownload = now
		x.queue.Add(unit.DeploymentKey)
	}
	return now.Incomplete
}

func (x *fetches) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, f := range x.byKey[key] {
		f.stop()
	}
	delete(x.byKey, key)
}
