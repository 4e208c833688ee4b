package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// If a share is unmounted, the next backup goes to the disk below it, and succeeds. Only the absence of the last
// one shows that.

// shelve replaces a shelf of a series, unless a later listing has done so.
func (k *keeper) shelve(ctx context.Context, one *series, destination int, f shelf) {
	before := one.shelves[destination]
	if f.listed.Before(before.listed) {
		return
	}
	if last := before.newest; last.ID != "" && hasVanished(last, f.found, k.subject.Load().EffectiveBackup().Kept()) {
		k.warnOfLoss(ctx, one.cluster, fmt.Sprintf("the last backup%s, %s, is gone from %s", ofCluster(one.cluster), last.ID, k.deps.Archive.Destinations[destination].Setting))
	}
	f.found = nil
	one.shelves[destination] = f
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
		k.warnOfLoss(ctx, "", "the deployment has had backups, but "+k.deps.Archive.Destinations[destination].Setting+" has none")
	}
	delete(k.expected, destination)
}

// warnOfLoss records one event, although a lost directory takes the backups of all sites with it.
func (k *keeper) warnOfLoss(ctx context.Context, cluster, what string) {
	if time.Since(k.warnedAt) < listEvery {
		return
	}
	k.warnedAt = time.Now()
	k.deps.Archive.Logger.Warn("a backup of objects is gone", "deployment", k.key, "what", what)
	k.deps.Archive.tell(ctx, k.key, cluster, model.EventWarning, model.ReasonObjectBackupVanished, what+"; was a share unmounted, or were files removed?")
}
