package classes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file lists and reads the backups of objects. A backup belongs to the project that owned its deployment when the
// backup was made, so these routes also work after the deployment is deleted.

// accessibleBackups holds the backups of one deployment that the caller may use on this route, and what is needed to
// choose one of them.
type accessibleBackups struct {
	key, cluster string
	// all holds the backups, newest first. listErr is set if one of the places where backups are stored could not be
	// listed; the field all may then be incomplete.
	all     []backup.Backup
	listErr error
	// owner identifies the deployment's project (see backup.OwnerOf). It is empty if the deployment does not exist, or
	// if the caller may not access it.
	owner string
	// deployment is nil if the deployment does not exist, or if the caller may not access it.
	deployment *model.Deployment
	// ofEarlierProject counts the chosen cluster's backups that were made by a deleted project with the same name as
	// the deployment's project.
	ofEarlierProject int
	// revision is the stored revision N if the caller asked for "before-N", the backup made before revision N was
	// rolled out. Otherwise it is nil.
	revision *model.Revision
	// restore describes the last restore of the deployment's objects in the chosen cluster, or is the zero value. Until
	// the next backup is made, "latest" means the backup that was restored.
	restore model.RestoreSwitch
	// toRestore is true if the backup is being chosen for a restore, and not for an export.
	toRestore bool
	// allowed lists the safety checks that the caller has explicitly overridden for this export, such as the check
	// against using another site's backup.
	allowed model.Allowed
}

// ofCluster returns the backups that hold the objects of the chosen cluster.
func (r *accessibleBackups) ofCluster() []backup.Backup {
	return slices.DeleteFunc(slices.Clone(r.all), func(b backup.Backup) bool { return r.cluster != "" && b.Cluster != "" && b.Cluster != r.cluster })
}

// findBackups lists the backups of deployment key that the caller may use. id is the id or the name, such as "latest",
// of the backup that the caller wants. If findBackups succeeds, leave must be called to release the request's slot.
func (h *Handlers) findBackups(ctx context.Context, rq web.Request, key, id string) (r accessibleBackups, leave func(), err error) {
	r.key = key
	if r.cluster, err = clusterChoice(rq); err != nil {
		return r, nil, err
	}
	// The deployment's project is not known yet, so the concurrency limit per project is applied to each caller
	// instead.
	caller, _ := web.PrincipalAndCredential(rq.Ctx)
	if leave, err = h.backupSlots.take(caller, key+" for "+caller); err != nil {
		rq.Node.Counters.Throttled.Inc()
		return r, nil, model.Errorf(model.CodeThrottled, "this node is reading too many backups; try again")
	}
	r.all, r.listErr = rq.Node.ObjectBackups.List(ctx, key, r.cluster)
	if err = r.filterByRights(rq, id); err == nil && r.cluster != "" && r.listErr == nil && !r.sufficesFor(id) {
		r.all, r.listErr = rq.Node.ObjectBackups.List(ctx, key, "")
		err = r.filterByRights(rq, id)
	}
	switch {
	case err != nil, len(r.all) > 0:
	case r.listErr != nil:
		err = r.listErr
	case r.owner == "":
		err = model.Errorf(model.CodeNotFound, "deployment %q does not exist, and has no backups that you may use", key)
	default:
		err = rq.Node.ObjectBackups.CheckConfigured()
	}
	if err != nil {
		leave()
	}
	return r, leave, err
}

// sufficesFor reports whether the backups listed so far are enough to resolve id, so that the backups of other clusters
// need not be listed.
func (r *accessibleBackups) sufficesFor(id string) bool {
	if id == model.LatestBackup && r.isRestoredLatest() {
		id = r.restore.Backup
	}
	if model.IsBackupName(id) {
		return r.owner != "" || len(r.all) > 0
	}
	return slices.ContainsFunc(r.all, func(b backup.Backup) bool { return b.ID == id })
}

// filterByRights drops the backups of projects that the caller may not access, and reads the deployment. Only an admin
// may access the backups of a project that no longer exists.
func (r *accessibleBackups) filterByRights(rq web.Request, id string) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	var d model.Deployment
	owners, project := map[string]string{}, ""
	for _, b := range r.all {
		owners[b.Project] = ""
	}
	// Read the store directly, because the request's own view hides other projects from a caller who has roles in only
	// some.
	_, err := rq.Node.Store.View(ctx, storage.ReadOptions{}, func(view storage.Reader) error {
		document, err := view.Get(storage.DeploymentKey(r.key))
		if document != nil {
			project = cmp.Or(storage.ProjectOf(document), model.DefaultProject)
			owners[project] = ""
			d, err = model.ParseDeployment(bytes.Clone(document))
		}
		for name := range owners {
			if err == nil {
				owners[name], err = backup.OwnerOf(view, name)
			}
		}
		return err
	})
	now := rq.Authorization()
	if err := cmp.Or(err, now.Check(ctx)); err != nil {
		return err
	}
	c, wanted := now.Caller, string(rq.Ctx.Request.Header.Peek(web.HeaderProject))
	may := func(project, owner string) bool {
		return (wanted == "" || wanted == project) && (c == nil || c.Rights.Has(access.State, access.Read) ||
			owner == owners[project] && (c.Rights|c.Projects[project]).Has(rq.Route.Resource, rq.Route.Verb))
	}
	if may(project, owners[project]) {
		if r.owner = owners[project]; d.Key != "" {
			r.deployment = &d
		}
		r.ofEarlierProject = len(slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return b.Project != project || b.Owner == r.owner }))
	}
	r.all = slices.DeleteFunc(r.all, func(b backup.Backup) bool { return !may(b.Project, b.Owner) })
	if r.deployment == nil {
		return nil
	}
	return viewAllProjects(rq, func(view storage.Reader) error { return r.readNameContext(view, id) })
}

// readNameContext reads the state that is needed to resolve a backup's name: revision N for "before-N", and otherwise
// the cluster's last restore.
func (r *accessibleBackups) readNameContext(view storage.Reader, name string) error {
	if number := model.BackupBefore(name); number != 0 {
		revision, found, err := storage.DecodeRevision(view, r.key, number)
		if found {
			r.revision = &revision
		}
		return err
	}
	cluster := r.cluster
	if own := r.own(); cluster == "" && len(own) > 0 {
		newest, _ := backup.NewestIgnoringPins(own) // latest reports if the caller must choose a cluster
		cluster = newest.Cluster
	}
	record, err := storage.ReadObjectRestore(view, r.key, cluster)
	if record.Created.Equal(*r.deployment.CreatedAt) && record.Owner == r.owner {
		r.restore = record.LastSwitch()
	}
	return err
}

// own returns the chosen cluster's backups that belong to the deployment's current project.
func (r *accessibleBackups) own() []backup.Backup {
	return slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return r.owner != "" && b.Owner != r.owner })
}

// ownOrFormerProject chooses the backups to search. It returns own, the backups of the deployment's current project, if
// one of them was made at or before until; a zero until accepts any backup. Otherwise it looks for such backups in a
// project that the deployment belonged to earlier, because a deployment keeps its objects when it moves to another
// project.
func (r *accessibleBackups) ownOrFormerProject(rq web.Request, own []backup.Backup, until time.Time) []backup.Backup {
	precedes := func(b backup.Backup) bool { return until.IsZero() || !b.CreatedAt.After(until) }
	if r.deployment == nil || slices.ContainsFunc(own, precedes) {
		return own
	}
	former := slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return !precedes(b) || !b.BelongsTo(r.deployment) })
	if len(former) == 0 {
		return own
	}
	newest := former[0]
	rq.Warn("the backup is from project " + newest.Project + ", which had the deployment before")
	return slices.DeleteFunc(former, func(b backup.Backup) bool { return b.Owner != newest.Owner })
}

// isRestoredLatest reports whether the cluster's objects were restored, and have not been backed up since. "latest"
// then means the backup that was restored.
func (r *accessibleBackups) isRestoredLatest() bool {
	for _, b := range r.own() {
		if !b.Replaced {
			return backup.IsSupersededByRestore(r.restore, b.ID)
		}
	}
	return backup.IsSupersededByRestore(r.restore, "")
}

// ListBackups lists the backups of a deployment's objects.
func (h *Handlers) ListBackups(rq web.Request, key string) error {
	r, leave, err := h.findBackups(rq.Node.Closing, rq, key, model.LatestBackup)
	if err != nil {
		return err
	}
	defer leave()
	if r.listErr != nil {
		rq.Warn("the list may lack backups: " + web.AsModelError(r.listErr).Message)
	}
	found := r.ofCluster()
	if r.collectsChanges() && r.listErr == nil {
		if err := rq.Node.ObjectBackups.SetChangesUntil(rq.Node.Closing, r.owner, found); err != nil {
			rq.Warn("it is not known how far the changes reach: " + web.AsModelError(err).Message)
		}
	}
	list, c := []model.ObjectBackup{}, rq.Authorization().Caller
	for _, b := range found {
		if c != nil && !c.Rights.Has(access.Backups, access.Read) {
			b.Files = nil
		}
		rq.Node.ObjectBackups.ReadConflicts(rq.Node.Closing, &b)
		if c != nil && b.Loss != nil && !(c.Rights|c.Projects[b.Project]).Has(access.Objects, access.Read) {
			b.Loss.Examples = nil
		}
		list = append(list, b.ObjectBackup)
	}
	return rq.AnswerValue(list)
}

// futureLeeway is how far the caller's clock may be ahead of the node's.
const futureLeeway = time.Minute

// choose returns the backup that id selects. id is a backup's id, a name such as "latest" or "before-7" (the one before
// revision 7), or a time. An explicit id may select a backup of any cluster, so that one site can take over the objects
// of another.
func (r *accessibleBackups) choose(ctx context.Context, rq web.Request, id string) (backup.Backup, error) {
	if at := slices.IndexFunc(r.all, func(b backup.Backup) bool { return b.ID == id }); at >= 0 {
		return r.all[at], nil
	}
	own, until := r.own(), model.BackupTime(id)
	if id == model.LatestBackup || !until.IsZero() {
		own = r.ownOrFormerProject(rq, own, until)
	}
	switch revision := model.BackupBefore(id); {
	case r.listErr != nil:
		return backup.Backup{}, r.listErr
	case revision != 0 && r.deployment != nil:
		if own = slices.DeleteFunc(own, func(b backup.Backup) bool {
			return !b.IsBeforeRevision(r.deployment, revision) || b.Predates(r.revision)
		}); len(own) > 0 {
			if r.revision == nil {
				rq.Warn(fmt.Sprintf("revision %d is no longer stored, so %s matches only by its number; check the age of the backup", revision, id))
			}
			return backup.NewestIgnoringPins(own)
		}
		if err := viewAllProjects(rq, func(view storage.Reader) error {
			return cmp.Or(refuseNewMember(view, r.deployment, revision), r.suggestLaterBackup(view, revision))
		}); err != nil {
			return backup.Backup{}, err
		}
	case id == model.LatestBackup && r.isRestoredLatest():
		rq.Warn("latest is backup " + r.restore.Backup + ", because it was restored, and the cluster has had no backup since")
		return r.choose(ctx, rq, r.restore.Backup)
	case id == model.LatestBackup && slices.ContainsFunc(own, func(b backup.Backup) bool { return !b.Replaced }):
		latest, err := r.latest(rq, own)
		if err != nil {
			return latest, err
		}
		return r.withChanges(ctx, rq, rq.Node.ObjectBackups.BaseOfMerge(ctx, latest, own), time.Time{})
	case id == model.LostBackup:
		return backup.Backup{}, model.Errorf(model.CodeInvalid, "only a restore takes the name lost, because a site may have several losses; oprc-pm objects backups %s lists their ids", shell.Quote(r.key))
	case id == model.ReplacedBackup:
		if own = slices.DeleteFunc(own, func(b backup.Backup) bool { return !b.Replaced }); len(own) > 0 {
			if len(own) > 1 {
				rq.Warn("replaced is the backup of the last restore only; " + earlierReplacedText(own[1:]))
			}
			return backup.NewestIgnoringPins(own)
		}
	case time.Until(until) > futureLeeway:
		return backup.Backup{}, model.Errorf(model.CodeInvalid, "%s is in the future, because the node's time is %s; for the newest objects, use latest",
			id, time.Now().UTC().Format(time.RFC3339))
	case !until.IsZero():
		if own = slices.DeleteFunc(own, func(b backup.Backup) bool { return b.Replaced || b.Damaged || b.CreatedAt.After(until) }); len(own) > 0 {
			base, err := backup.NewestIgnoringPins(own)
			if err != nil {
				return base, err
			}
			return r.withChanges(ctx, rq, rq.Node.ObjectBackups.BaseOfMerge(ctx, base, own), until)
		}
		return backup.Backup{}, model.Errorf(model.CodeNotFound, "there is no backup from before %s; oprc-pm objects backups %s lists them", id, shell.Quote(r.key))
	case !model.IsBackupName(id) && !backup.IsID(id):
		return backup.Backup{}, model.Errorf(model.CodeNotFound, "there is no backup %.100q; name an id, latest, before-REVISION, replaced, or a time such as "+
			`2027-01-02T14:05:00+01:00. The command line also takes "2027-01-02 14:05", 14:05 and 2h`, id)
	}
	return backup.Backup{}, model.Errorf(model.CodeNotFound, "there is no backup %.100q; oprc-pm objects backups %s lists them", id, shell.Quote(r.key))
}

// earlierReplacedText names the backups with the objects that earlier restores have replaced. Those objects are in no
// other backup.
func earlierReplacedText(earlier []backup.Backup) string {
	ids := make([]string, len(earlier))
	for i := range earlier {
		ids[i] = earlier[i].ID
	}
	return "the objects that an earlier restore has replaced are in backup " + model.NameList(ids) + ", which you must name by its id"
}

// withChanges merges a backup with the later writes that the leader has collected from the site, up to the time until.
// A zero until includes all collected writes.
func (r *accessibleBackups) withChanges(ctx context.Context, rq web.Request, base backup.Backup, until time.Time) (backup.Backup, error) {
	merged, err := r.merge(ctx, rq, base, until)
	if err == nil && merged.Outage != nil {
		err = r.refuseOutage(rq, merged, until)
	}
	if !errors.Is(err, backup.ErrNoFeed) {
		return merged, err
	}
	if r.collectsChanges() {
		rq.Warn("backup " + base.ID + " comes without later changes, because " + err.Error())
	}
	return base, nil
}

// maxMergeWait limits the wait that a request can ask for with "Prefer: wait=N". It is well below the minute after
// which proxies end a silent request.
const maxMergeWait = 30 * time.Second

// merge merges a backup with its later changes. It waits until the merge is done, unless the request limits the wait
// with a header such as "Prefer: wait=10".
func (r *accessibleBackups) merge(ctx context.Context, rq web.Request, base backup.Backup, until time.Time) (backup.Backup, error) {
	var seconds uint16
	if _, err := fmt.Sscanf(string(rq.Ctx.Request.Header.Peek("Prefer")), "wait=%d", &seconds); err != nil || seconds == 0 {
		return rq.Node.ObjectBackups.Merge(ctx, r.deployment, base, until)
	}
	return rq.Node.ObjectBackups.MergeWithTimeout(rq.Node.Closing, min(time.Duration(seconds)*time.Second, maxMergeWait), r.deployment, base, until)
}

func (r *accessibleBackups) collectsChanges() bool {
	return r.deployment != nil && r.deployment.EffectiveBackup().Collects()
}

// suggestLaterBackup is called if there is no backup "before-N" for revision N, the given number. The cluster may have
// skipped revision N, and received the same change only with a later revision M. In that case suggestLaterBackup
// returns an error that suggests "before-M".
func (r *accessibleBackups) suggestLaterBackup(view storage.Reader, number uint64) error {
	later := slices.DeleteFunc(r.own(), func(b backup.Backup) bool { return b.Before <= number || !b.IsBeforeRevision(r.deployment, b.Before) })
	if len(later) == 0 {
		return nil
	}
	b, members := later[len(later)-1], []model.Deployment{*r.deployment}
	var err error
	if group := r.deployment.Group(); group != "" {
		members, err = storage.DecodeGroup(view, r.deployment.PackageName, group)
	}
	for i := 0; i < len(members) && err == nil; i++ {
		content := func(number uint64) string {
			revision, _, failed := storage.DecodeRevision(view, members[i].Key, number)
			err = cmp.Or(err, failed)
			return revision.ContentText()
		}
		if brought := content(number); r.revision != nil && brought != content(number-1) && brought == content(b.Before) {
			command := fmt.Sprintf("oprc-pm objects restore %s --from-backup before-%d --cluster %s", shell.Quote(r.key), b.Before, b.Cluster)
			return model.Errorf(model.CodeNotFound, "there is no backup before-%d, but revision %d has the same change; if the cluster got it only then, run %s",
				number, b.Before, strings.TrimSuffix(command, " --cluster "))
		}
	}
	return err
}

// refuseNewMember returns an error if the deployment joined its rollout group (deployments that share revision numbers)
// with the given revision or later. Such a deployment has no backup from before that revision.
func refuseNewMember(view storage.Reader, d *model.Deployment, number uint64) error {
	if d.Group() == "" {
		return nil
	}
	own, isStored, err := storage.DecodeRevision(view, d.Key, number-1)
	if err != nil || isStored && !own.Withdrawn {
		return err
	}
	members, err := storage.DecodeGroup(view, d.PackageName, d.Group())
	for i := 0; i < len(members) && err == nil; i++ {
		var theirs model.Revision
		// A group's revision is kept for all of its members or for none. So if another member has the previous
		// revision, this deployment was not a member then.
		if theirs, _, err = storage.DecodeRevision(view, members[i].Key, number-1); theirs.Group.Name == d.Group() {
			return model.Errorf(model.CodeNotFound, "deployment %q was no part of group %s before revision %d, so it has no backup before-%[3]d; leave it out", d.Key, d.Group(), number)
		}
	}
	return err
}

// latest returns the latest of the deployment's own backups. It warns about skipped backups that a user might have
// expected instead.
func (r *accessibleBackups) latest(rq web.Request, own []backup.Backup) (backup.Backup, error) {
	if others := max(r.ofEarlierProject, len(r.ofCluster())-len(own)); others > 0 {
		rq.Warn(fmt.Sprintf("latest passes over %s that another project, or an earlier one with this name, has made; an admin can name one by its id", model.Counted(others, "backup")))
	}
	if own[0].Replaced {
		rq.Warn("latest passes over backup " + own[0].ID + ", which has the objects that a restore replaced; to undo that restore, name it by its id")
	}
	own = slices.DeleteFunc(own, func(b backup.Backup) bool { return b.Replaced })
	if len(own) > 1 && own[0].IsOnlyForLossCheck() && own[1].IsOpenLoss() { // no schedule and no user has asked for it
		own = own[1:]
	}
	if warning := backup.FutureBackupWarning(own); warning != "" {
		rq.Warn(warning)
	}
	latest, err := backup.Latest(own)
	if err == nil && r.toRestore && r.deployment != nil {
		err = viewAllProjects(rq, func(view storage.Reader) error { return r.refuseEmptied(view, own) })
	}
	return latest, err
}

// refuseEmptied refuses to restore "latest" if the site's volume lost its files, and the latest backup was made after
// that. Comparing the numbers of objects in the backups would not detect this, because publications (sets of objects
// that the leader delivers to the sites) may have recreated all ids.
func (r *accessibleBackups) refuseEmptied(view storage.Reader, own []backup.Backup) error {
	refuse := func(id, other string) error {
		return model.Errorf(model.CodeConflict, "the volume lost its files after backup %s, and the latest backup, %s, was made after that. Name one of them by its id%s",
			id, own[0].ID, other).Because(model.ReasonObjectBackupPinned)
	}
	list := make([]model.ObjectBackup, len(own))
	for i, b := range own {
		if i > 0 && b.PrecedesLoss() && !backup.IsSupersededByRestore(r.restore, b.ID) {
			return refuse(b.ID, ", or keep both with "+model.MendCommand(r.key, b.Cluster))
		}
		list[i] = b.ObjectBackup
	}
	return storage.ScanPrefix(view, storage.UnitKey(r.key, own[0].Cluster, ""), func(_, record []byte) (bool, error) {
		unit, err := model.ParseUnit(record)
		if id := model.LastBackupBefore(list, time.UnixMilli(unit.EmptiedAt)); id != model.LatestBackup {
			err = refuse(id, "")
		}
		return true, err
	})
}

// ExportBackup streams the objects of a backup, in the format of an export.
func (h *Handlers) ExportBackup(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	if err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	r, leave, err := h.findBackups(ctx, rq, key, id)
	if err != nil {
		return err
	}
	defer leave()
	r.allowed = web.AllowedMistakes(rq)
	b, err := r.choose(ctx, rq, id)
	if err := cmp.Or(rq.CheckSpelling(), err); err != nil {
		return err
	}
	if err := r.refuseOtherSite(rq, b, id); err != nil {
		return err
	}
	rq.SetAuditName(key + "/" + b.ID)
	export, err := rq.Node.ObjectBackups.VerifyAndOpen(ctx, b)
	if err != nil {
		return err
	}
	rq.SetAuditObjectCount(b.Objects)
	rq.Ctx.Response.Header.Set(model.HeaderBackup, b.ID)
	rq.Ctx.Response.Header.SetLastModified(b.CreatedAt)
	body, allowed, owner := startExport(rq, &grids.LargeObjectPermit{}, cancel), rq.Authorization(), &model.Deployment{Key: key, Meta: model.Meta{Project: b.Project}}
	err = export(ctx, guardedWriter{body, func() error { return rq.AuthorizeForDeployment(ctx, &allowed, owner) }})
	body.finish(err == nil)
	return err
}

// guardedWriter calls allowed before each write, and fails the write if allowed returns an error.
type guardedWriter struct {
	io.Writer
	allowed func() error
}

// Write implements io.Writer.
func (w guardedWriter) Write(p []byte) (int, error) {
	if err := w.allowed(); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}
