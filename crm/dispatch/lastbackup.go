package dispatch

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A volume outlasts a unit that leaves its site, and a newer version may open it later. No data grid runs before
// that change, so its backup is made before the unit leaves.

const (
	// beforeLeaving stands for the unknown revision of such a backup.
	beforeLeaving = math.MaxUint64
	// leavingPatience limits its only attempt, because a person may be waiting to switch the machine off.
	leavingPatience = 5 * time.Minute
)

// saveLeaving keeps the units that a decision takes from their sites, until their backups have been tried. It
// returns a Warning for each unit that leaves without one.
func (in input) saveLeaving(d *decision) (events []model.Event) {
	for i, u := range d.units {
		if !in.backsUpFirst || u.Phase != model.UnitDeleting || u.Volume == nil || in.desired.Plan.UnitIn(u.Cluster) != nil {
			continue
		}
		was, _ := storage.FindUnit(in.units, storage.RefOf(u))
		backup := in.backupsBefore[u.Cluster]
		switch {
		case was.Phase == model.UnitDeleting, !was.Served:
			continue
		case backup.Before == beforeLeaving:
		case in.site(u.Cluster).Link == rollout.Offline:
			backup.Failure = "the cluster is offline"
		default:
			if d.backups == nil {
				d.backups = map[string]uint64{}
			}
			d.units[i], d.backups[u.Cluster] = was, beforeLeaving
			continue
		}
		if backup.Failure != "" {
			events = append(events, in.warning("LeftWithoutBackup", u.Cluster, fmt.Sprintf("leaves cluster %s without a new backup: %s", u.Cluster, backup.Failure)))
		}
	}
	return events
}

// backUpLeaving makes the attempt. Its result has Before even if it has failed.
func (r *run) backUpLeaving(ctx context.Context, key, cluster string, b *backupBefore) {
	attempt, cancel := context.WithTimeout(ctx, leavingPatience)
	defer cancel()
	result := rollout.Backup{Before: beforeLeaving}
	if err := r.deps.BackUpBefore(attempt, key, cluster, 0); err != nil {
		result.Failure = err.Error()
		if attempt.Err() != nil {
			result.Failure = "it took longer than " + rollout.Span(leavingPatience)
		}
	}
	r.mu.Lock()
	if ctx.Err() == nil {
		b.Backup = result
	}
	r.mu.Unlock()
	r.queue.Add(key)
}
