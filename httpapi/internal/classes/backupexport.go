package classes

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file serves the route with which a user starts a backup of a deployment's objects.

// BackUp makes a backup of a deployment's objects now. The request counts against the limit on concurrent exports. The
// response has a line of progress each second, so that no proxy times out during a long backup.
func (h *Handlers) BackUp(rq web.Request) error {
	s, cluster, err := subjectOf(rq)
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // it says nothing about objects
	if err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	m, err := h.findGridsOfUnits(ctx, rq, &h.transferSlots, s.Deployment, grids.UnitsToBackUp(s.Units, cluster), cluster, false)
	if err != nil {
		return grids.WithoutClusterHint(err)
	}
	defer m.Close()
	if err := plans.CheckCollections(rq, &m.Deployment, grids.CollectionNames(m.Collections)...); err != nil {
		return err
	}
	body := startExport(rq, &grids.LargeObjectPermit{}, cancel)
	lines := json.NewEncoder(body) // if the client has gone, ctx ends

	var count atomic.Int64
	var telling sync.WaitGroup
	running, ended := context.WithCancel(ctx)
	telling.Go(func() {
		for more := true; more; more = wait.For(running, time.Second) {
			_ = lines.Encode(model.BackupProgress{Objects: count.Load()})
		}
	})
	b, warning, err := rq.Node.ObjectBackups.BackUpOnRequest(ctx, &s, cluster, func(ctx context.Context, to objects.Output) (int, error) {
		return m.ExportAll(ctx, to, func() error { count.Add(1); return nil })
	})
	ended()
	telling.Wait()

	last := model.BackupProgress{Objects: count.Load(), Backup: &b, Warning: warning}
	if err != nil {
		last.Backup, last.Error = nil, forClient(rq, err).Error()
	}
	rq.SetAuditName(s.Key + "/" + b.ID)
	rq.SetAuditObjectCount(b.Objects)
	_ = lines.Encode(last)
	body.finish(err == nil)
	return err
}

// subjectOf returns the deployment in the request path, and the cluster to back up. The cluster is "" if the
// deployment's clusters share their objects.
func subjectOf(rq web.Request) (s backup.Subject, cluster string, err error) {
	cluster, err = clusterChoice(rq)
	if err := cmp.Or(err, rq.CheckSpelling()); err != nil {
		return s, "", err
	}
	if s.Deployment, s.Units, err = rq.AuthorizedDeployment(); err != nil {
		return s, "", err
	}
	if err := cmp.Or(rq.Node.ObjectBackups.CheckConfigured(), grids.RequireSite(&s.Deployment, cluster)); err != nil {
		return s, "", err
	}
	clusters := s.Clusters()
	unit, err := grids.ServingUnit(s.Key, s.Units, cluster)
	switch shared := slices.Contains(clusters, ""); {
	case shared && (cluster == "" || err == nil):
		unit.Cluster = ""
	case err != nil:
		return s, "", err
	case !slices.Contains(clusters, unit.Cluster):
		return s, "", model.Errorf(model.CodeConflict, "the deployment does not run in cluster %s yet", unit.Cluster)
	}
	rq.SetAuditCluster(unit.Cluster)
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	_, err = rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		s.Owner, err = backup.OwnerOf(r, s.Project)
		return err
	})
	return s, unit.Cluster, err
}
