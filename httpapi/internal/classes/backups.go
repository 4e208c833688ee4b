package classes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/restore/choice"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file lists and reads the backups of objects. A backup belongs to the project that owned its deployment when the
// backup was made, so these routes also work after the deployment is deleted.

// findBackups lists the backups of deployment key that the caller may use. id is the id or the name, such as "latest",
// of the backup that the caller wants. If findBackups succeeds, leave must be called to release the request's slot.
func (h *Handlers) findBackups(ctx context.Context, rq web.Request, key, id string) (l *choice.Listing, leave func(), err error) {
	l = &choice.Listing{Key: key}
	if l.Cluster, err = clusterChoice(rq); err != nil {
		return l, nil, err
	}
	// The deployment's project is not known yet, so the concurrency limit per project is applied to each caller
	// instead.
	caller, _ := web.PrincipalAndCredential(rq.Ctx)
	if leave, err = h.backupSlots.take(caller, key+" for "+caller); err != nil {
		rq.Node.Counters.Throttled.Inc()
		return l, nil, model.Errorf(model.CodeThrottled, "this node is reading too many backups; try again")
	}
	l.All, l.Err = rq.Node.ObjectBackups.List(ctx, key, l.Cluster)
	if err = filterByRights(rq, l, id); err == nil && !l.SufficesFor(id) {
		err = listAllClusters(ctx, rq, l, id)
	}
	switch {
	case err != nil, len(l.All) > 0:
	case l.Err != nil:
		err = l.Err
	case l.Owner == "":
		err = model.Errorf(model.CodeNotFound, "deployment %q does not exist, and has no backups that you may use", key)
	default:
		err = rq.Node.ObjectBackups.CheckConfigured()
	}
	if err != nil {
		leave()
	}
	return l, leave, err
}

// listAllClusters extends a listing of one cluster's backups to those of all clusters.
func listAllClusters(ctx context.Context, rq web.Request, l *choice.Listing, id string) error {
	if l.Cluster == "" || l.Err != nil {
		return nil //nolint:nilerr // the listing carries its error to the choice, which may do without it
	}
	l.All, l.Err = rq.Node.ObjectBackups.List(ctx, l.Key, "")
	return filterByRights(rq, l, id)
}

// resolveBackup asks package choice which backup the caller means, and passes its warnings on. It waits for a merge
// until that is done, unless the request limits the wait with a header such as "Prefer: wait=10".
func resolveBackup(ctx context.Context, rq web.Request, l *choice.Listing, asked choice.Request, isPreview bool) (b backup.Backup, _ error) {
	var seconds uint16
	_, _ = fmt.Sscanf(string(rq.Ctx.Request.Header.Peek("Prefer")), "wait=%d", &seconds) // any other preference is ignored
	c := &choice.Choice{}
	asked.Now = time.Now()
	err := viewAllProjects(rq, func(view storage.Reader) (err error) {
		c, err = l.Choose(view, asked)
		return err
	})
	if err == nil {
		b, err = c.Resolve(ctx, choice.Merging{
			Archive: rq.Node.ObjectBackups, Merger: rq.Node.Merger, IsPreview: isPreview, Patience: time.Duration(seconds) * time.Second,
			ListAllClusters: func() error { return listAllClusters(ctx, rq, l, asked.Name) },
		})
	}
	for _, text := range c.Warnings {
		rq.Warn(text)
	}
	return b, err
}

// filterByRights drops the backups of projects that the caller may not access, and reads the deployment. Only an admin
// may access the backups of a project that no longer exists.
func filterByRights(rq web.Request, l *choice.Listing, id string) error {
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	var d model.Deployment
	owners, project := map[string]string{}, ""
	for _, b := range l.All {
		owners[b.Project] = ""
	}
	// Read the store directly, because the request's own view hides other projects from a caller who has roles in only
	// some.
	_, err := rq.Node.Store.View(ctx, storage.ReadOptions{}, func(view storage.Reader) error {
		document, err := view.Get(storage.DeploymentKey(l.Key))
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
		l.Owner = owners[project]
		if d.Key != "" {
			l.Deployment = &d
		}
		l.OfEarlierProject = len(slices.DeleteFunc(l.OfCluster(), func(b backup.Backup) bool { return b.Project != project || b.Owner == l.Owner }))
	}
	l.All = slices.DeleteFunc(l.All, func(b backup.Backup) bool { return !may(b.Project, b.Owner) })
	if l.Deployment == nil {
		return nil
	}
	return viewAllProjects(rq, func(view storage.Reader) error { return l.ReadNameContext(view, id) })
}

// ListBackups lists the backups of a deployment's objects.
func (h *Handlers) ListBackups(rq web.Request, key string) error {
	l, leave, err := h.findBackups(rq.Node.Closing, rq, key, model.LatestBackup)
	if err != nil {
		return err
	}
	defer leave()
	if l.Err != nil {
		rq.Warn("the list may lack backups: " + web.AsModelError(l.Err).Message)
	}
	found := l.OfCluster()
	if l.CollectsChanges() && l.Err == nil {
		if err := rq.Node.ObjectBackups.SetChangesUntil(rq.Node.Closing, l.Owner, found); err != nil {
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

// ExportBackup streams the objects of a backup, in the format of an export.
func (h *Handlers) ExportBackup(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	if err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	l, leave, err := h.findBackups(ctx, rq, key, id)
	if err != nil {
		return err
	}
	defer leave()
	b, err := resolveBackup(ctx, rq, l, choice.Request{Name: id, Allowed: web.AllowedMistakes(rq)}, false)
	if err := cmp.Or(rq.CheckSpelling(), err); err != nil {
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
