package dispatch

import "github.com/oprc/oprc-pm/model"

// The dispatcher makes no backups. It only records their state, because it alone writes a deployment's status.

// backupsOf returns the status of a deployment's backups, and its condition BackedUp if it has one.
func (r *run) backupsOf(d *model.Deployment) (model.BackupStatus, []model.Condition) {
	if d.Backup == nil {
		return model.BackupStatus{}, nil
	}
	if r.deps.Backups != nil {
		if status, c := r.deps.Backups(d); c.Type != "" {
			return status, []model.Condition{c}
		}
	}
	if recorded := d.BackedUp(); recorded.Type != "" {
		return d.BackupStatus, []model.Condition{recorded}
	}
	return model.BackupStatus{}, nil
}
