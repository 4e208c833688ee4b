package classes

import (
	"cmp"

	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// planRecovery returns the record of a new recovery, which imports the objects that a site lost when its volume was
// emptied or replaced. The record lists the site's open losses: the backups that hold objects which the site still
// lacks. If there is nothing to recover, the record is already marked as done. planRecovery does not contact the
// cluster.
func (h *Handlers) planRecovery(rq web.Request, d *model.Deployment, unit model.UnitStatus) (record storage.ObjectRestore, _ error) {
	l, leave, err := h.findBackups(rq.Node.Closing, rq, d.Key, model.LostBackup)
	if err != nil {
		return record, err
	}
	defer leave()
	if err := viewAllProjects(rq, func(view storage.Reader) (err error) {
		record, err = records.NewRecovery(view, d, unit.Cluster)
		return err
	}); err != nil {
		return record, err
	}
	for _, b := range l.OpenLosses(unit.Cluster) {
		record.Losses = append(record.Losses, records.RedactBackup(b))
	}
	switch {
	case len(record.Losses) > 0, unit.StartedEmpty && d.EffectiveBackup() != nil: // the leader has yet to decide the latter
	case l.Err != nil:
		return record, l.Err
	case unit.StartedEmpty:
		return record, model.Errorf(model.CodeConflict, "the deployment has no field backup, so it is not known what cluster %s has lost; restore a backup that oprc-pm objects backups %s lists",
			unit.Cluster, shell.Quote(d.Key))
	default:
		if unit.Phase != model.UnitRunning {
			rq.Warn("the unit in " + unit.Cluster + " does not run, and a loss is known only once its data grid has started on another volume")
		}
		records.SetStep(&record, model.RestoreDone, "the site has no open loss")
	}
	return record, nil
}

// DismissLoss handles a backup that holds objects which a site has lost. It records that the user does not want those
// objects back, so the backup no longer counts as an open loss of the site.
func (h *Handlers) DismissLoss(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	dryRun, _, badSwitch := rq.QueryBool("dry_run")
	if err := cmp.Or(err, badSwitch, rq.CheckSpelling()); err != nil {
		return err
	}
	l, leave, err := h.findBackups(rq.Node.Closing, rq, key, id)
	if err != nil {
		return err
	}
	defer leave()
	loss, _ := l.Find(id)
	if loss.Loss == nil {
		return cmp.Or(l.Err, error(model.Errorf(model.CodeNotFound, "there is no loss with the id %.100q; oprc-pm objects backups %s lists them", id, shell.Quote(key))))
	}
	rq.SetAuditCluster(loss.Cluster)
	rq.SetAuditName(key + "/" + id)
	newest := backup.NewestAfter(l.All, loss)
	if err := preview.Check(rq, loss.IsOpenLoss(), newest.ID); err != nil {
		return err
	}
	answer := records.RedactBackup(loss)
	if !loss.IsOpenLoss() {
		return rq.AnswerValue(answer)
	}
	if err := refuseDuringRecovery(rq, key, loss.Cluster); err != nil {
		return err
	}
	if dryRun {
		answer.Loss.Lacking, answer.Loss.LackingIDs, err = rq.Node.ObjectBackups.LackingObjects(rq.Node.Closing, key, loss, newest)
		return rq.AnswerResult(answer, err)
	}
	err = rq.Node.ObjectBackups.DismissLoss(rq.Node.Closing, key, loss)
	answer.Loss.Closed = true
	return rq.AnswerResult(answer, err)
}

// refuseDuringRecovery returns an error if a recovery of a site has not ended. The recovery would find no open loss, and
// report the dismissed one as recovered.
func refuseDuringRecovery(rq web.Request, key, cluster string) error {
	return viewAllProjects(rq, func(view storage.Reader) error {
		last, err := storage.ReadObjectRestore(view, key, cluster)
		if err == nil && last.Mends && !last.Step.HasEnded() && last.Step != model.RestoreCanceling {
			err = model.Errorf(model.CodeConflict, "the lost objects of %s are being recovered, so nothing was dismissed; to give them up, first run oprc-pm objects restore %s --cluster %[1]s --cancel",
				cluster, shell.Quote(key))
		}
		return err
	})
}
