package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// If a network share is unmounted, the next backup is written to the local disk under the mount point, and succeeds.
// The only sign of the problem is that the previous backup is missing, so this file checks for that.

// updateSummary stores f as the summary of a cluster's backups at one destination, unless the stored summary comes from
// a later listing. It warns if the previously newest backup has vanished.
func (k *keeper) updateSummary(ctx context.Context, one *series, destination int, f listingSummary) {
	before := one.summaries[destination]
	if f.number < before.number {
		return
	}
	if last := before.newest; last.ID != "" && hasVanished(last, f.found, k.subject.Load().EffectiveBackup().Kept()) {
		k.warnOfLoss(ctx, one.cluster, fmt.Sprintf("the last backup%s, %s, is gone from %s", ofCluster(one.cluster), last.ID, k.deps.Archive.Destinations[destination].SettingName))
	}
	f.found = nil
	one.summaries[destination] = f
}

// hasVanished reports whether a backup is missing or empty, although retention has not removed it.
func hasVanished(last model.ObjectBackup, found []Backup, keep int) bool {
	for _, b := range found {
		if b.ID == last.ID {
			return b.Damaged && !b.marked // a mark has an event of its own
		}
		if b.ID > last.ID && b.Kind() == last.Kind() {
			keep--
		}
	}
	return keep > 0
}

// compareWithRecord warns if this leader's first listing of a destination is empty, although an earlier leader has
// recorded a backup.
func (k *keeper) compareWithRecord(ctx context.Context, destination int, found map[string][]Backup) {
	if k.expected[destination] && len(found) == 0 {
		k.warnOfLoss(ctx, "", "the deployment has had backups, but "+k.deps.Archive.Destinations[destination].SettingName+" has none")
	}
	delete(k.expected, destination)
}

// warnOfLoss reports that a backup has vanished. It records at most one event per listEvery, because a missing
// directory makes the backups of all sites vanish at once.
func (k *keeper) warnOfLoss(ctx context.Context, cluster, what string) {
	if time.Since(k.warnedAt) < listEvery {
		return
	}
	k.warnedAt = time.Now()
	k.deps.Archive.Logger.Warn("a backup of objects is gone", "deployment", k.key, "what", what)
	k.deps.Archive.recordEvent(ctx, k.key, cluster, model.EventWarning, model.ReasonObjectBackupVanished, what+"; was a share unmounted, or were files removed?")
}
