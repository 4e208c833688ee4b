package decision

import (
	"fmt"
	"math"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// backupsWanted returns the revisions before which clusters are to have a backup now.
func (r rolled) backupsWanted() (wanted map[string]uint64) {
	for i, step := range r.Steps {
		if step.BacksUp == 0 {
			continue
		}
		if wanted == nil {
			wanted = map[string]uint64{}
		}
		wanted[r.Clusters[i].Name] = step.BacksUp
	}
	return wanted
}

// A volume outlasts a unit that leaves its site, and a newer version may open it later. No data grid runs before
// that change, so its backup is made before the unit leaves.

// BeforeLeaving stands for the unknown revision of such a backup.
const BeforeLeaving = math.MaxUint64

// saveLeaving keeps the units that a decision takes from their sites, until their backups have been tried. It
// returns a Warning for each unit that leaves without one.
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
		case backup.Before == BeforeLeaving:
		case link == rollout.Offline:
			backup.Failure = "the cluster is offline"
		default:
			if d.Backups == nil {
				d.Backups = map[string]uint64{}
			}
			d.Units[i], d.Backups[u.Cluster] = was, BeforeLeaving
			continue
		}
		if backup.Failure != "" {
			events = append(events, in.Warning("LeftWithoutBackup", u.Cluster, fmt.Sprintf("leaves cluster %s without a new backup: %s", u.Cluster, backup.Failure)))
		}
	}
	return events
}
