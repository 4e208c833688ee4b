package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// fullVolumeBackups requests a backup of each data grid that has kept running after its volume was full.
type fullVolumeBackups struct {
	*scope

	mu sync.Mutex
	// byKey holds the backups by deployment key, and then by cluster.
	byKey map[string]map[string]*fullVolumeBackup
}

// fullVolumeBackup is the backup of a data grid that has kept running after its volume was full. A power cut would
// delete the data grid's latest writes, so the backup starts automatically.
type fullVolumeBackup struct {
	// process identifies the data grid's process, as in model.UnitStatus.GridPod. backup is the id of the backup, and
	// is empty until an attempt has succeeded.
	process, backup string
	stop            context.CancelFunc
}

// start starts a backup for each of a deployment's units whose volume was full, and cancels the backups that are no
// longer needed.
func (x *fullVolumeBackups) start(ctx context.Context, key string, units []model.UnitStatus) {
	wanted := map[string]string{}
	for i := range units {
		if u := &units[i]; u.Fullness() == model.FullEarlier && x.deps.BackUpFullVolume != nil {
			wanted[u.Cluster] = u.GridPod
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	kept := map[string]*fullVolumeBackup{}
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
		one := &fullVolumeBackup{process: process, stop: stop}
		kept[cluster] = one
		x.wg.Go(func() { x.runBackup(ctx, key, cluster, one) })
	}
	keep(x.byKey, key, kept)
}

// runBackup attempts the backup until an attempt succeeds or ctx ends.
func (x *fullVolumeBackups) runBackup(ctx context.Context, key, cluster string, one *fullVolumeBackup) {
	for retries := 0; ctx.Err() == nil; retries++ {
		if id, err := x.deps.BackUpFullVolume(ctx, key, cluster); err == nil {
			x.mu.Lock()
			one.backup = id
			x.mu.Unlock()
			x.queue.Add(key)
			return
		}
		wait.For(ctx, backupPause(retries))
	}
}

// addTo writes the ids of the finished backups into a deployment's unit records.
func (x *fullVolumeBackups) addTo(key string, units []model.UnitStatus) {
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

func (x *fullVolumeBackups) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, one := range x.byKey[key] {
		one.stop()
	}
	delete(x.byKey, key)
}
