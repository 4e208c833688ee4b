package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// rescues asks for the backups after a full volume.
type rescues struct {
	*scope

	mu sync.Mutex
	// byKey holds each deployment's rescues, by cluster.
	byKey map[string]map[string]*rescue
}

// rescue is the backup of a data grid that has run on after a full volume. A power cut would delete its latest
// writes, so the backup waits for no person.
type rescue struct {
	// process is the GridPod of the unit's record. backup is empty until an attempt has succeeded.
	process, backup string
	stop            context.CancelFunc
}

// start starts the rescues that a deployment's records need, and ends all others.
func (x *rescues) start(ctx context.Context, key string, units []model.UnitStatus) {
	wanted := map[string]string{}
	for i := range units {
		if u := &units[i]; u.Fullness() == model.FullEarlier && x.deps.Rescue != nil {
			wanted[u.Cluster] = u.GridPod
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	kept := map[string]*rescue{}
	for cluster, one := range x.byKey[key] {
		if process, isWanted := wanted[cluster]; isWanted && process == one.process {
			kept[cluster] = one
		} else {
			one.stop()
		}
	}
	for cluster, process := range wanted {
		isSaved := slices.ContainsFunc(plan.UnitsIn(units, cluster), func(u model.UnitStatus) bool { return u.Disk.Backup != "" })
		if isSaved || kept[cluster] != nil {
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		one := &rescue{process: process, stop: stop}
		kept[cluster] = one
		x.wg.Go(func() { x.runRescue(ctx, key, cluster, one) })
	}
	keep(x.byKey, key, kept)
}

// runRescue makes attempts until one succeeds, or ctx ends.
func (x *rescues) runRescue(ctx context.Context, key, cluster string, one *rescue) {
	for retries := 0; ctx.Err() == nil; retries++ {
		if id, err := x.deps.Rescue(ctx, key, cluster); err == nil {
			x.mu.Lock()
			one.backup = id
			x.mu.Unlock()
			x.queue.Add(key)
			return
		}
		wait.For(ctx, backupPause(retries))
	}
}

// addTo notes the finished rescues in a deployment's records.
func (x *rescues) addTo(key string, units []model.UnitStatus) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for cluster, one := range x.byKey[key] {
		there := plan.UnitsIn(units, cluster)
		for i := range there {
			if u := &there[i]; one.process == u.GridPod && u.Disk.Full == model.FullEarlier {
				u.Disk.Backup = one.backup
			}
		}
	}
}

func (x *rescues) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, one := range x.byKey[key] {
		one.stop()
	}
	delete(x.byKey, key)
}
