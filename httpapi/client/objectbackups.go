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

// Backups lists the backups of a deployment's objects, the newest first, also after its deletion. A viewer may call
// it. If one of two destinations fails, it lists those at the other. It takes [InCluster].
func (s Objects) Backups(ctx context.Context, key string, opts ...Option) ([]model.ObjectBackup, error) {
	k := write(http.MethodGet, useCluster, nil, core.Deployments, key, "backups")
	if err := k.with(opts); err != nil {
		return nil, err
	}
	list, _, err := s.c.core.ObjectBackups(ctx, key, k.Query.Get("cluster"))
	if err != nil {
		return nil, outward(ctx, err)
	}
	return list, nil
}

// BackUp makes a backup, and waits until it was read back. It has no time limit, and takes [InCluster].
func (s Objects) BackUp(ctx context.Context, key string, opts ...Option) (model.ObjectBackup, error) {
	k := write(http.MethodPost, useCluster, nil, core.Deployments, key, "backups")
	if err := k.with(opts); err != nil {
		return model.ObjectBackup{}, err
	}
	last, err := s.c.core.BackUpObjects(ctx, key, k.Query.Get("cluster"), new(atomic.Int64))
	if err != nil {
		return model.ObjectBackup{}, outward(ctx, err)
	}
	return *last.Backup, nil
}

// ExportBackup is Export for the backup with an id, which may be model.LatestBackup. A time within a site's outage is
// refused as a mistake, and so is another site's backup; see [Allow].
func (s Objects) ExportBackup(ctx context.Context, key, id string, w io.Writer, opts ...Option) (int, error) {
	if id == "" {
		return 0, &Error{Code: model.CodeInvalid, Message: "the id of the backup is empty"}
	}
	return s.export(ctx, key, id, w, opts)
}

// Restore has the leader replace the objects on a deployment's volume with those of a backup. id may be
// model.LatestBackup, a name such as before-7, or model.LostBackup to mend the open losses. It returns once the request is stored; Restores tells the rest.
// It takes [InCluster].
func (s Objects) Restore(ctx context.Context, key, id string, opts ...Option) (model.ObjectRestore, error) {
	k := write(http.MethodPost, useCluster, nil, core.Deployments, key, "restores")
	k.Query = url.Values{"backup": {id}}
	return get[model.ObjectRestore](ctx, s.c, k, opts)
}

// Restores lists the newest restore in each cluster. A viewer may call it. It takes [InCluster].
func (s Objects) Restores(ctx context.Context, key string, opts ...Option) ([]model.ObjectRestore, error) {
	return get[[]model.ObjectRestore](ctx, s.c, write(http.MethodGet, useCluster, nil, core.Deployments, key, "restores"), opts)
}

// CancelRestore cancels a restore that has yet to switch. It takes [InCluster].
func (s Objects) CancelRestore(ctx context.Context, key string, opts ...Option) (model.ObjectRestore, error) {
	return get[model.ObjectRestore](ctx, s.c, write(http.MethodPost, useCluster, nil, core.Deployments, key, "restores", "cancel"), opts)
}

// DismissLoss closes the loss in the backup with an id, although its site lacks some of those objects. It takes [InCluster].
func (s Objects) DismissLoss(ctx context.Context, key, id string, opts ...Option) (model.ObjectBackup, error) {
	if id == "" {
		return model.ObjectBackup{}, &Error{Code: model.CodeInvalid, Message: "the id of the backup is empty"}
	}
	return get[model.ObjectBackup](ctx, s.c, write(http.MethodPost, useCluster, nil, core.Deployments, key, "backups", id, "dismiss"), opts)
}
