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

// This file lists and reads the backups of objects. A backup belongs to the project that had its deployment at the
// time, so these routes need no deployment.

// reachableBackups is the part of a deployment's backups that a caller has the route's right for.
type reachableBackups struct {
	key, cluster string
	// all are sorted, the newest first. unlisted is why those of one destination may be missing, or nil.
	all      []backup.Backup
	unlisted error
	// owner is that of the deployment, if it exists and the caller has the right for it.
	owner string
	// deployment is nil if it does not exist, or if the caller has no right for it.
	deployment *model.Deployment
	// namesakes counts the backups of the chosen cluster that an earlier project with the owner's name has made.
	namesakes int
	// revision is the stored one that the caller means by before-N, or nil.
	revision *model.Revision
	// restore is the last one in the cluster whose latest backup the caller wants, or the zero value.
	restore model.RestoreSwitch
	// toRestore means that the chosen backup will replace objects.
	toRestore bool
	// allowed has the mistakes that an export may make.
	allowed model.Allowed
}

// ofCluster returns the backups that hold the objects of the chosen cluster.
func (r *reachableBackups) ofCluster() []backup.Backup {
	return slices.DeleteFunc(slices.Clone(r.all), func(b backup.Backup) bool { return r.cluster != "" && b.Cluster != "" && b.Cluster != r.cluster })
}

// reachBackups lists the backups of the key in the path, for a caller who wants the one with an id, or the latest.
// If it succeeds, leave must be called.
func (room *Room) reachBackups(ctx context.Context, rq web.Request, key, id string) (r reachableBackups, leave func(), err error) {
	r.key = key
	if r.cluster, err = clusterChoice(rq); err != nil {
		return r, nil, err
	}
	// The project is not known yet, so each caller gets the slots of one.
	caller, _ := web.Sender(rq.Ctx)
	if leave, err = room.backupSlots.take(caller, key+" for "+caller); err != nil {
		rq.Node.Counters.Throttled.Inc()
		return r, nil, model.Errorf(model.CodeThrottled, "this node is reading too many backups; try again")
	}
	r.all, r.unlisted = rq.Node.ObjectBackups.List(ctx, key, r.cluster)
	if err = r.narrow(rq, id); err == nil && r.cluster != "" && r.unlisted == nil && !r.answers(id) {
		r.all, r.unlisted = rq.Node.ObjectBackups.List(ctx, key, "")
		err = r.narrow(rq, id)
	}
	switch {
	case err != nil, len(r.all) > 0:
	case r.unlisted != nil:
		err = r.unlisted
	case r.owner == "":
		err = model.Errorf(model.CodeNotFound, "deployment %q does not exist, and has no backups that you may use", key)
	default:
		err = rq.Node.ObjectBackups.Configured()
	}
	if err != nil {
		leave()
	}
	return r, leave, err
}

// answers reports whether the backups of other clusters can't matter to a caller who wants the one with an id.
func (r *reachableBackups) answers(id string) bool {
	if id == model.LatestBackup && r.isRestoredLatest() {
		id = r.restore.Backup
	}
	if model.IsBackupName(id) {
		return r.owner != "" || len(r.all) > 0
	}
	return slices.ContainsFunc(r.all, func(b backup.Backup) bool { return b.ID == id })
}

// narrow drops the backups of other projects. Only an admin reaches those of a project that no longer exists.
func (r *reachableBackups) narrow(rq web.Request, id string) error {
	ctx := rq.Deadline(rq.Node.Live.Load().RequestTimeout)
	defer ctx.Release()
	var d model.Deployment
	owners, project := map[string]string{}, ""
	for _, b := range r.all {
		owners[b.Project] = ""
	}
	// The request's own view would hide the projects from a tenant.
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
	now := rq.Standing()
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
		r.namesakes = len(slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return b.Project != project || b.Owner == r.owner }))
	}
	r.all = slices.DeleteFunc(r.all, func(b backup.Backup) bool { return !may(b.Project, b.Owner) })
	if r.deployment == nil {
		return nil
	}
	return viewAll(rq, func(view storage.Reader) error { return r.readMeaning(view, id) })
}

// readMeaning reads what the state says about a name that stands for an id.
func (r *reachableBackups) readMeaning(view storage.Reader, name string) error {
	if number := model.BackupBefore(name); number != 0 {
		revision, found, err := storage.DecodeRevision(view, r.key, number)
		if found {
			r.revision = &revision
		}
		return err
	}
	cluster := r.cluster
	if own := r.own(); cluster == "" && len(own) > 0 {
		newest, _ := backup.Newest(own) // latest reports if the caller must choose a cluster
		cluster = newest.Cluster
	}
	record, err := storage.ReadObjectRestore(view, r.key, cluster)
	if record.Created.Equal(*r.deployment.CreatedAt) && record.Owner == r.owner {
		r.restore = record.LastSwitch()
	}
	return err
}

// own returns the backups of the chosen cluster that the deployment's project has made.
func (r *reachableBackups) own() []backup.Backup {
	return slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return r.owner != "" && b.Owner != r.owner })
}

// orFormer returns own, unless none of them precedes a time, or exists at all for the zero time. It then returns those that
// the deployment has made in the project that it had at that time, because its objects have moved with it.
func (r *reachableBackups) orFormer(rq web.Request, own []backup.Backup, until time.Time) []backup.Backup {
	precedes := func(b backup.Backup) bool { return until.IsZero() || !b.CreatedAt.After(until) }
	if r.deployment == nil || slices.ContainsFunc(own, precedes) {
		return own
	}
	former := slices.DeleteFunc(r.ofCluster(), func(b backup.Backup) bool { return !precedes(b) || !b.IsOf(r.deployment) })
	if len(former) == 0 {
		return own
	}
	newest := former[0]
	rq.Warn("the backup is from project " + newest.Project + ", which had the deployment before")
	return slices.DeleteFunc(former, func(b backup.Backup) bool { return b.Owner != newest.Owner })
}

// isRestoredLatest reports whether the cluster has had no backup since its last restore.
func (r *reachableBackups) isRestoredLatest() bool {
	for _, b := range r.own() {
		if !b.Replaced {
			return backup.Supersedes(r.restore, b.ID)
		}
	}
	return backup.Supersedes(r.restore, "")
}

// ListBackups lists the backups of a deployment's objects.
func (room *Room) ListBackups(rq web.Request, key string) error {
	r, leave, err := room.reachBackups(rq.Node.Closing, rq, key, model.LatestBackup)
	if err != nil {
		return err
	}
	defer leave()
	if r.unlisted != nil {
		rq.Warn("the list may lack backups: " + web.AsModelError(r.unlisted).Message)
	}
	found := r.ofCluster()
	if r.collectsChanges() && r.unlisted == nil {
		if err := rq.Node.ObjectBackups.NoteChanges(rq.Node.Closing, r.owner, found); err != nil {
			rq.Warn("it is not known how far the changes reach: " + web.AsModelError(err).Message)
		}
	}
	list, c := []model.ObjectBackup{}, rq.Standing().Caller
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

// choose returns the backup with an id. That may be from any cluster, so that another site can take the objects.
func (r *reachableBackups) choose(ctx context.Context, rq web.Request, id string) (backup.Backup, error) {
	if at := slices.IndexFunc(r.all, func(b backup.Backup) bool { return b.ID == id }); at >= 0 {
		return r.all[at], nil
	}
	own, until := r.own(), model.BackupTime(id)
	if id == model.LatestBackup || !until.IsZero() {
		own = r.orFormer(rq, own, until)
	}
	switch revision := model.BackupBefore(id); {
	case r.unlisted != nil:
		return backup.Backup{}, r.unlisted
	case revision != 0 && r.deployment != nil:
		if own = slices.DeleteFunc(own, func(b backup.Backup) bool {
			return !b.IsBefore(r.deployment, revision) || b.Predates(r.revision)
		}); len(own) > 0 {
			if r.revision == nil {
				rq.Warn(fmt.Sprintf("revision %d is no longer stored, so %s matches only by its number; check the age of the backup", revision, id))
			}
			return backup.Newest(own)
		}
		if err := viewAll(rq, func(view storage.Reader) error {
			return cmp.Or(refuseNewMember(view, r.deployment, revision), r.offerLater(view, revision))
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
			return backup.Newest(own)
		}
	case time.Until(until) > futureLeeway:
		return backup.Backup{}, model.Errorf(model.CodeInvalid, "%s is in the future, because the node's time is %s; for the newest objects, use latest",
			id, time.Now().UTC().Format(time.RFC3339))
	case !until.IsZero():
		if own = slices.DeleteFunc(own, func(b backup.Backup) bool { return b.Replaced || b.Damaged || b.CreatedAt.After(until) }); len(own) > 0 {
			base, err := backup.Newest(own)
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

// withChanges merges a backup with the changes up to a time, or with all if that is zero.
func (r *reachableBackups) withChanges(ctx context.Context, rq web.Request, base backup.Backup, until time.Time) (backup.Backup, error) {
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

// longestMergeWait is well below the minute after which proxies end a silent request.
const longestMergeWait = 30 * time.Second

// merge waits for the end, unless the request has a header such as "Prefer: wait=10".
func (r *reachableBackups) merge(ctx context.Context, rq web.Request, base backup.Backup, until time.Time) (backup.Backup, error) {
	var seconds uint16
	if _, err := fmt.Sscanf(string(rq.Ctx.Request.Header.Peek("Prefer")), "wait=%d", &seconds); err != nil || seconds == 0 {
		return rq.Node.ObjectBackups.Merge(ctx, r.deployment, base, until)
	}
	return rq.Node.ObjectBackups.MergeWithin(rq.Node.Closing, min(time.Duration(seconds)*time.Second, longestMergeWait), r.deployment, base, until)
}

func (r *reachableBackups) collectsChanges() bool {
	return r.deployment != nil && r.deployment.EffectiveBackup().Collects()
}

// offerLater returns an error that names the cluster's next backup before a change, if that change had the content which
// a revision has brought. The cluster may have skipped that number.
func (r *reachableBackups) offerLater(view storage.Reader, number uint64) error {
	later := slices.DeleteFunc(r.own(), func(b backup.Backup) bool { return b.Before <= number || !b.IsBefore(r.deployment, b.Before) })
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

// refuseNewMember returns an error if a deployment came to its group with a revision, or after it.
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
		// A group keeps a number for all its members, or for none.
		if theirs, _, err = storage.DecodeRevision(view, members[i].Key, number-1); theirs.Group.Name == d.Group() {
			return model.Errorf(model.CodeNotFound, "deployment %q was no part of group %s before revision %d, so it has no backup before-%[3]d; leave it out", d.Key, d.Group(), number)
		}
	}
	return err
}

// latest returns the latest of the deployment's own backups, and warns of those that a user might expect instead.
func (r *reachableBackups) latest(rq web.Request, own []backup.Backup) (backup.Backup, error) {
	if others := max(r.namesakes, len(r.ofCluster())-len(own)); others > 0 {
		rq.Warn(fmt.Sprintf("latest passes over %s that another project, or an earlier one with this name, has made; an admin can name one by its id", model.Counted(others, "backup")))
	}
	if own[0].Replaced {
		rq.Warn("latest passes over backup " + own[0].ID + ", which has the objects that a restore replaced; to undo that restore, name it by its id")
	}
	own = slices.DeleteFunc(own, func(b backup.Backup) bool { return b.Replaced })
	if len(own) > 1 && own[0].OnlyDecides() && own[1].IsOpenLoss() { // no schedule and no user has asked for it
		own = own[1:]
	}
	if warning := backup.PassedOver(own); warning != "" {
		rq.Warn(warning)
	}
	latest, err := backup.Latest(own)
	if err == nil && r.toRestore && r.deployment != nil {
		err = viewAll(rq, func(view storage.Reader) error { return r.refuseEmptied(view, own) })
	}
	return latest, err
}

// refuseEmptied keeps a restore from the latest backup if that was made after its volume had lost its files. Counts can't
// tell, because publications may bring all ids back.
func (r *reachableBackups) refuseEmptied(view storage.Reader, own []backup.Backup) error {
	refuse := func(id, other string) error {
		return model.Errorf(model.CodeConflict, "the volume lost its files after backup %s, and the latest backup, %s, was made after that. Name one of them by its id%s",
			id, own[0].ID, other).Because(model.ReasonObjectBackupPinned)
	}
	list := make([]model.ObjectBackup, len(own))
	for i, b := range own {
		if i > 0 && b.PrecedesLoss() && !backup.Supersedes(r.restore, b.ID) {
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

// ExportBackup streams the export in a backup.
func (room *Room) ExportBackup(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	if err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	r, leave, err := room.reachBackups(ctx, rq, key, id)
	if err != nil {
		return err
	}
	defer leave()
	r.allowed = web.Allowed(rq)
	b, err := r.choose(ctx, rq, id)
	if err := cmp.Or(rq.CheckSpelling(), err); err != nil {
		return err
	}
	if err := r.refuseOtherSite(rq, b, id); err != nil {
		return err
	}
	rq.IsAbout(key + "/" + b.ID)
	export, err := rq.Node.ObjectBackups.Check(ctx, b)
	if err != nil {
		return err
	}
	rq.CountObjects(b.Objects)
	rq.Ctx.Response.Header.Set(model.HeaderBackup, b.ID)
	rq.Ctx.Response.Header.SetLastModified(b.CreatedAt)
	body, allowed, owner := startExport(rq, &grids.LargeTurn{}, cancel), rq.Standing(), &model.Deployment{Key: key, Meta: model.Meta{Project: b.Project}}
	err = export(ctx, guardedWriter{body, func() error { return rq.StillDeveloper(ctx, &allowed, owner) }})
	body.finish(err == nil)
	return err
}

// guardedWriter writes as long as allowed returns nil.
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
