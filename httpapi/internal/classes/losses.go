package classes

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// planMend returns the record of a new mend, with the losses that are open now. The record has ended if there is nothing
// to mend. It asks no cluster.
func (room *Room) planMend(rq web.Request, d *model.Deployment, unit model.UnitStatus) (record storage.ObjectRestore, _ error) {
	r, leave, err := room.reachBackups(rq.Node.Closing, rq, d.Key, model.LostBackup)
	if err != nil {
		return record, err
	}
	defer leave()
	if err := viewAll(rq, func(view storage.Reader) (err error) {
		record, err = records.NewMend(view, d, unit.Cluster)
		return err
	}); err != nil {
		return record, err
	}
	for _, b := range r.openLosses(unit.Cluster) {
		record.Losses = append(record.Losses, records.Described(b))
	}
	switch {
	case len(record.Losses) > 0, unit.StartedEmpty && d.EffectiveBackup() != nil: // the leader has yet to decide the latter
	case r.unlisted != nil:
		return record, r.unlisted
	case unit.StartedEmpty:
		return record, model.Errorf(model.CodeConflict, "the deployment has no field backup, so it is not known what cluster %s has lost; restore a backup that oprc-pm objects backups %s lists",
			unit.Cluster, shell.Quote(d.Key))
	default:
		if unit.Phase != model.UnitRunning {
			rq.Warn("the unit in " + unit.Cluster + " does not run, and a loss is known only once its data grid has started on another volume")
		}
		records.Enter(&record, model.RestoreDone, "the site has no open loss")
	}
	return record, nil
}

// openLosses returns those of a cluster that the deployment's project has, the newest first.
func (r *reachableBackups) openLosses(cluster string) []backup.Backup {
	return slices.DeleteFunc(r.own(), func(b backup.Backup) bool { return !b.IsOpenLoss() || b.Cluster != cluster })
}

// DismissLoss closes a loss, whose objects a user does not want back.
func (room *Room) DismissLoss(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	if err := cmp.Or(err, rq.CheckSpelling()); err != nil {
		return err
	}
	r, leave, err := room.reachBackups(rq.Node.Closing, rq, key, id)
	if err != nil {
		return err
	}
	defer leave()
	at := slices.IndexFunc(r.all, func(b backup.Backup) bool { return b.ID == id && b.Loss != nil })
	if at < 0 {
		return cmp.Or(r.unlisted, error(model.Errorf(model.CodeNotFound, "there is no loss with the id %.100q; oprc-pm objects backups %s lists them", id, shell.Quote(key))))
	}
	loss := r.all[at]
	rq.ActsOn(loss.Cluster)
	rq.IsAbout(key + "/" + id)
	if loss.IsOpenLoss() {
		err = rq.Node.ObjectBackups.Dismiss(rq.Node.Closing, key, loss)
	}
	loss.Loss.Closed = true
	return rq.AnswerResult(records.Described(loss), err)
}
