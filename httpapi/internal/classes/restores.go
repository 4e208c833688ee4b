package classes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/internal/objects/restore/choice"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file requests, lists and cancels restores of objects. The leader carries them out, see package restore.

// Restore stores the request to restore a backup that the caller may use. If the same restore is
// already running, Restore responds with its status.
func (h *Handlers) Restore(rq web.Request) error {
	cluster, err := clusterChoice(rq)
	id, _, badID := rq.Query("backup")
	dryRun, _, badSwitch := rq.QueryBool("dry_run")
	key, _, badKey := rq.WriteOptions()
	if err := cmp.Or(err, badID, badKey, rq.RefuseEmpty("dry_run"), badSwitch, rq.CheckSpelling()); err != nil {
		return err
	}
	if strings.TrimSpace(id) == "" {
		return web.InvalidField("backup", "must be the id of a backup, latest, lost, replaced, a time, or a name such as before-7")
	}
	d, units, err := rq.AuthorizedDeploymentInCluster(cluster)
	if err != nil {
		return err
	}
	serving, err := grids.ServingUnit(d.Key, units, cluster)
	if err := cmp.Or(grids.RequireSite(&d, cluster), err); err != nil {
		return err
	}
	rq.SetAuditCluster(serving.Cluster)
	var b backup.Backup
	if id != model.LostBackup {
		if b, err = h.backupToRestore(rq, d.Key, serving.Cluster, id, dryRun); err != nil {
			return err
		}
	}
	var last storage.ObjectRestore
	if err := viewAllProjects(rq, func(r storage.Reader) (err error) {
		last, err = storage.ReadObjectRestore(r, d.Key, serving.Cluster)
		return err
	}); err != nil {
		return err
	}
	isOwn := last.Created.Equal(*d.CreatedAt)
	isSame, isRepeat := isOwn && last.Backup.ID == b.ID, isOwn && key != "" && key == last.RequestKey
	if id == model.LostBackup {
		isSame = isOwn && last.Mends
	}
	switch {
	case isRepeat && (isSame || model.IsBackupName(id)): // a restore changes what a name means
		return rq.AnswerValue(last.ObjectRestore) // a second restore would replace what callers have written since
	case last.ID == "" || last.Step.HasEnded():
	case isSame && last.Step != model.RestoreCanceling:
		return rq.AnswerResult(last.ObjectRestore, preview.Check(rq, last.ID))
	default:
		return model.Errorf(model.CodeConflict, "another restore in cluster %[1]s has not ended; to follow it, run oprc-pm objects restore %[2]s --cluster %[1]s", last.Cluster, shell.Quote(d.Key))
	}
	var next storage.ObjectRestore
	if id == model.LostBackup {
		next, err = h.planRecovery(rq, &d, serving)
	} else {
		next, err = planRestore(rq, &d, plan.UnitsIn(units, serving.Cluster), b)
	}
	if err == nil {
		err = checkRestorePreview(rq, &d, last.ID, &next.ObjectRestore)
	}
	isBare := id == b.ID && !b.Merged && !b.Replaced
	if dryRun && isBare && d.EffectiveBackup().Collects() {
		rq.Warn("backup " + id + " comes without the changes that were collected after it; to include them, name a time instead")
	}
	if err != nil || dryRun || next.Step.HasEnded() {
		return rq.AnswerResult(next.ObjectRestore, err)
	}
	next.RequestKey = key
	command, err := records.RequestCommand(last, &next, rq.ID())
	if err == nil {
		_, err = rq.Apply(command, "")
	}
	rq.SetAuditName(d.Key + "/" + next.Cluster + "/" + cmp.Or(b.ID, id))
	rq.SetAuditObjectCount(b.Objects)
	return rq.AnswerResult(next.ObjectRestore, err)
}

// checkRestorePreview calls CheckPreview for the restore next. lastID is the id of the restore before it, whose objects
// it would replace.
func checkRestorePreview(rq web.Request, d *model.Deployment, lastID string, next *model.ObjectRestore) error {
	backups := []string{next.Backup.ID}
	for _, loss := range next.Losses {
		backups = append(backups, loss.ID)
	}
	return preview.Check(rq, d.CreatedAt, lastID, backups)
}

// backupToRestore returns the backup that a caller means by an id or a name. A merged one is only previewed, and the
// leader stores it as a part of the restore. A leader of the previous release can't do that, so during a rolling upgrade
// it is stored now.
func (h *Handlers) backupToRestore(rq web.Request, key, cluster, id string, dryRun bool) (backup.Backup, error) {
	l, leave, err := h.findBackups(rq.Node.Closing, rq, key, id)
	if err != nil {
		return backup.Backup{}, err
	}
	defer leave()
	isPreview := dryRun || rq.Node.AllUpgraded == nil || rq.Node.AllUpgraded() == nil
	b, err := resolveBackup(rq.Node.Closing, rq, l, choice.Request{Name: id, ToRestore: true}, isPreview)
	if err == nil && slices.ContainsFunc(l.OpenLosses(cluster), func(loss backup.Backup) bool { return loss.ID != b.ID }) {
		rq.Warn("the site has an open loss that this restore does not recover; to keep the objects of all its volumes, run " + model.MendCommand(key, cluster))
	}
	return b, err
}

// planRestore returns the record of a new restore of backup b. It asks the cluster about the PersistentVolumeClaims
// that the restore would use. The parameter named there lists the deployment's units in that cluster.
func planRestore(rq web.Request, d *model.Deployment, there []model.UnitStatus, b backup.Backup) (record storage.ObjectRestore, _ error) {
	unit, err := records.UnitToRestore(there)
	if err != nil {
		return record, err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	claims, err := rq.Node.Kubernetes.ClaimsForRestore(ctx, unit)
	if err != nil {
		return record, err
	}
	if unit.Fullness() != "" {
		rq.Warn("the volume has been full, so the backup of the replaced objects may lack the writes since then; to keep those, first run oprc-pm objects export")
	}
	// The backup is compressed, so the size of the current objects is usually the better estimate of the space needed.
	if space := claims.Room; space != nil && space.Spare < max(space.Held, b.Size) {
		rq.Warn(fmt.Sprintf("both claims share a disk that has %d MiB to spare, and the objects may need %d MiB; the restore is canceled before it fills that disk",
			max(space.Spare, 0)>>20, max(space.Held, b.Size)>>20+1))
	}
	if b.Cluster != "" && b.Cluster != unit.Cluster {
		rq.Warn("backup " + b.ID + " has the objects of cluster " + b.Cluster + ", not those of " + unit.Cluster)
	}
	err = viewAllProjects(rq, func(r storage.Reader) (err error) {
		names, _, err := publications.WantedAt(r, d.Key, unit.Cluster)
		if err != nil {
			return err
		}
		if len(names) > 0 {
			rq.Warn("the site then serves the backup's values until the newest version of " + model.NameList(names) + " is delivered again; oprc-pm objects publish " + shell.Quote(d.Key) + " shows that")
		}
		record, err = records.New(r, d, unit, b, claims)
		return err
	})
	if record.Previous.Backup == b.ID {
		rq.Warn("cluster " + unit.Cluster + " got this backup already, at " + record.Previous.At.Format(time.RFC3339) + "; another restore takes back the writes since then")
	}
	return record, err
}

// viewAllProjects reads the store without hiding the projects that the caller may not see. The caller's rights must
// have been checked before.
func viewAllProjects(rq web.Request, read func(storage.Reader) error) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	_, err := rq.Node.Store.View(ctx, storage.ReadOptions{}, read)
	return err
}

// restoresOf returns the records of a deployment's restores in the cluster that the request names, or in all clusters
// if it names none.
func restoresOf(rq web.Request, d *model.Deployment) (found []storage.ObjectRestore, _ error) {
	cluster, err := clusterChoice(rq)
	if err != nil {
		return nil, err
	}
	err = viewAllProjects(rq, func(r storage.Reader) (err error) {
		found, err = storage.ObjectRestores(r, d.Key, true)
		return err
	})
	return slices.DeleteFunc(found, func(record storage.ObjectRestore) bool {
		return !record.Created.Equal(*d.CreatedAt) || cluster != "" && record.Cluster != cluster
	}), err
}

// ListRestores lists the newest restore of a deployment in each cluster.
func ListRestores(rq web.Request, key string) error {
	d, err := web.Query(rq, func(r storage.Reader) (model.Deployment, error) { return web.ExistingDeployment(r, key) })
	if err != nil {
		return err
	}
	found, err := restoresOf(rq, &d)
	list := make([]model.ObjectRestore, len(found))
	for i := range found {
		list[i] = found[i].ObjectRestore
	}
	return rq.AnswerResult(list, err)
}

// cancelTries is how often a cancellation is tried. It can conflict with the leader, which writes the restore's
// progress to the same record.
const cancelTries = 5

// CancelRestore cancels a restore, if the cluster has not yet switched to the restored objects.
func CancelRestore(rq web.Request) error {
	cluster, err := clusterChoice(rq)
	if err := cmp.Or(err, rq.CheckSpelling()); err != nil {
		return err
	}
	d, _, err := rq.AuthorizedDeployment()
	if err != nil {
		return err
	}
	for tries := 1; ; tries++ {
		record, err := restoreToCancel(rq, &d, cluster)
		if err != nil || record.Step == model.RestoreCanceling || record.Step == model.RestoreCanceled {
			return rq.AnswerResult(record.ObjectRestore, err)
		}
		command, err := records.Cancel(&record)
		if err != nil {
			return err
		}
		rq.SetAuditCluster(command.Cluster)
		if _, err = rq.Apply(command, ""); model.CodeOf(err) != model.CodeConflict || tries == cancelTries {
			return rq.AnswerResult(record.ObjectRestore, err)
		}
	}
}

// restoreToCancel returns the most recently requested restore of a deployment, in the given cluster if one is named.
func restoreToCancel(rq web.Request, d *model.Deployment, cluster string) (none storage.ObjectRestore, _ error) {
	if err := grids.RequireSite(d, cluster); err != nil {
		return none, err
	}
	found, err := restoresOf(rq, d)
	switch {
	case err != nil:
		return none, err
	case len(found) == 0:
		return none, model.Errorf(model.CodeNotFound, "there is no restore to cancel")
	}
	return slices.MaxFunc(found, func(a, b storage.ObjectRestore) int { return a.RequestedAt.Compare(b.RequestedAt) }), nil
}
