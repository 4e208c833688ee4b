package decision

import (
	"fmt"
	"math"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// backupsWanted returns the clusters that need a backup now, each with the revision that the backup must precede.
func (r rolloutResult) backupsWanted() (wanted map[string]uint64) {
	for i, step := range r.Steps {
		if step.BackupBeforeRevision == 0 {
			continue
		}
		if wanted == nil {
			wanted = map[string]uint64{}
		}
		wanted[r.Clusters[i].Name] = step.BackupBeforeRevision
	}
	return wanted
}

// When a unit leaves its site, its volume remains, and a newer version of the class may open that volume later. No data
// grid will be running then to make the usual backup before a change. So that backup is made before the unit leaves.

// BackupBeforeLeaving is used in place of a revision number for the backup before a unit leaves its site, because the
// next revision there is unknown.
const BackupBeforeLeaving = math.MaxUint64

// saveLeaving postpones the deletion of units that a decision removes from their sites, until a backup of each has been
// attempted. It returns a Warning event for each unit that leaves without a backup.
func (in Input) saveLeaving(d *Decision) (events []model.Event) {
	if !in.BacksUpFirst && !in.CollectsChanges {
		return nil
	}
	for i, u := range d.Units {
		if u.Phase != model.UnitDeleting || u.Volume == nil || in.Desired.Plan.UnitIn(u.Cluster) != nil {
			continue
		}
		was, _ := storage.FindUnit(in.Units, storage.RefOf(u))
		backup := in.BackupsBefore[u.Cluster]
		link := in.Site(u.Cluster).Link
		switch {
		case was.Phase == model.UnitDeleting, !was.Served:
			continue
		case link != rollout.Online && in.CollectsChanges: // it sells on, and its unit could not stop before it returns anyway
			d.Units[i] = was
			continue
		case backup.BeforeRevision == BackupBeforeLeaving:
		case link == rollout.Offline:
			backup.Failure = "the cluster is offline"
		default:
			if d.Backups == nil {
				d.Backups = map[string]uint64{}
			}
			d.Units[i], d.Backups[u.Cluster] = was, BackupBeforeLeaving
			continue
		}
		if backup.Failure != "" {
			events = append(events, in.Warning("LeftWithoutBackup", u.Cluster, fmt.Sprintf("leaves cluster %s without a new backup: %s", u.Cluster, backup.Failure)))
		}
	}
	return events
}
