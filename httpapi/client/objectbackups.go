package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Backups lists the backups of a deployment's objects, newest first, even after the deployment was deleted. The viewer
// role is enough. If one of two destinations fails, Backups lists the backups at the other. It accepts [InCluster].
func (s Objects) Backups(ctx context.Context, key string, opts ...Option) ([]model.ObjectBackup, error) {
	k := write(http.MethodGet, useCluster, nil, core.Deployments, key, "backups")
	if err := k.with(opts); err != nil {
		return nil, err
	}
	list, _, err := s.c.core.ObjectBackups(ctx, key, k.Query.Get("cluster"))
	if err != nil {
		return nil, publicError(ctx, err)
	}
	return list, nil
}

// BackUp makes a backup of a deployment's objects, and waits until the backup has been verified by reading it back. It
// has no time limit, and accepts [InCluster].
func (s Objects) BackUp(ctx context.Context, key string, opts ...Option) (model.ObjectBackup, error) {
	k := write(http.MethodPost, useCluster, nil, core.Deployments, key, "backups")
	if err := k.with(opts); err != nil {
		return model.ObjectBackup{}, err
	}
	last, err := s.c.core.BackUpObjects(ctx, key, k.Query.Get("cluster"), new(atomic.Int64))
	if err != nil {
		return model.ObjectBackup{}, publicError(ctx, err)
	}
	return *last.Backup, nil
}

// ExportBackup is like Export, but reads the backup with the given id, which may be model.LatestBackup. An id that
// names a time during a site's outage, or another site's backup, is refused as a likely mistake; pass [Allow] to use
// that id anyway.
func (s Objects) ExportBackup(ctx context.Context, key, id string, w io.Writer, opts ...Option) (int, error) {
	if id == "" {
		return 0, &Error{Code: model.CodeInvalid, Message: "the id of the backup is empty"}
	}
	return s.export(ctx, key, id, w, opts)
}

// Restore asks the leader to replace the objects on a deployment's volume with those of a backup. id may be
// model.LatestBackup, a name such as before-7, or model.LostBackup to recover the objects that the site is known to
// have lost. Restore returns once the request is stored; use Restores to follow its progress. It accepts [InCluster].
func (s Objects) Restore(ctx context.Context, key, id string, opts ...Option) (model.ObjectRestore, error) {
	k := write(http.MethodPost, useCluster, nil, core.Deployments, key, "restores")
	k.Query = url.Values{"backup": {id}}
	return get[model.ObjectRestore](ctx, s.c, k, opts)
}

// Restores lists the newest restore in each cluster. The viewer role is enough. It accepts [InCluster].
func (s Objects) Restores(ctx context.Context, key string, opts ...Option) ([]model.ObjectRestore, error) {
	return get[[]model.ObjectRestore](ctx, s.c, write(http.MethodGet, useCluster, nil, core.Deployments, key, "restores"), opts)
}

// CancelRestore cancels a restore that has not yet switched the data grid to the restored volume. It accepts
// [InCluster].
func (s Objects) CancelRestore(ctx context.Context, key string, opts ...Option) (model.ObjectRestore, error) {
	return get[model.ObjectRestore](ctx, s.c, write(http.MethodPost, useCluster, nil, core.Deployments, key, "restores", "cancel"), opts)
}

// DismissLoss is for a site that is reported to have lost objects, for example because its volume was replaced by an
// empty one. It accepts that loss without recovering the objects. id names the backup that has the lost objects. The
// loss is then no longer reported, although the site still lacks some of those objects. The call accepts [InCluster].
func (s Objects) DismissLoss(ctx context.Context, key, id string, opts ...Option) (model.ObjectBackup, error) {
	if id == "" {
		return model.ObjectBackup{}, &Error{Code: model.CodeInvalid, Message: "the id of the backup is empty"}
	}
	return get[model.ObjectBackup](ctx, s.c, write(http.MethodPost, useCluster, nil, core.Deployments, key, "backups", id, "dismiss"), opts)
}
