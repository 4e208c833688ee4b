package dispatch

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// rescue is the backup of a data grid that has run on after a full volume. A power cut would delete its latest
// writes, so the backup waits for no person. It is guarded by run.mu.
type rescue struct {
	// process is the GridPod of the unit's record. backup is empty until an attempt has succeeded.
	process, backup string
	stop            context.CancelFunc
}

// rescueObjects starts the rescues that a deployment's records need, and ends all others.
func (r *run) rescueObjects(ctx context.Context, key string, units []model.UnitStatus) {
	wanted := map[string]string{}
	for i := range units {
		if u := &units[i]; u.Fullness() == model.FullEarlier && r.deps.Rescue != nil {
			wanted[u.Cluster] = u.GridPod
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	for cluster, one := range k.rescues {
		if process, isWanted := wanted[cluster]; !isWanted || process != one.process {
			one.stop()
			delete(k.rescues, cluster)
		}
	}
	for cluster, process := range wanted {
		isSaved := slices.ContainsFunc(plan.UnitsIn(units, cluster), func(u model.UnitStatus) bool { return u.Disk.Backup != "" })
		if isSaved || k.rescues[cluster] != nil {
			continue
		}
		if k.rescues == nil {
			k.rescues = map[string]*rescue{}
		}
		ctx, stop := context.WithCancel(ctx)
		one := &rescue{process: process, stop: stop}
		k.rescues[cluster] = one
		r.wg.Go(func() { r.runRescue(ctx, key, cluster, one) })
	}
}

// runRescue makes attempts until one succeeds, or ctx ends.
func (r *run) runRescue(ctx context.Context, key, cluster string, one *rescue) {
	for pause := firstBackupPause; ctx.Err() == nil; pause = min(2*pause, longestBackupPause) {
		if id, err := r.deps.Rescue(ctx, key, cluster); err == nil {
			r.mu.Lock()
			one.backup = id
			r.mu.Unlock()
			r.queue.Add(key)
			return
		}
		wait.For(ctx, pause)
	}
}

// addTo notes a finished rescue in a record. one may be nil.
func (one *rescue) addTo(record *model.UnitStatus) {
	if one != nil && one.process == record.GridPod && record.Disk.Full == model.FullEarlier {
		record.Disk.Backup = one.backup
	}
}
