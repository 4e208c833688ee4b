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

// This file exports objects into a backup on request.

// BackUp makes a backup now. It counts as the caller's export. The answer has a line of progress each second, so
// that no proxy ends a long backup.
func (room *Room) BackUp(rq web.Request) error {
	s, cluster, err := subjectOf(rq)
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // it says nothing about objects
	if err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	m, err := room.reachUnits(ctx, rq, &room.transferSlots, s.Deployment, grids.UnitsToBackUp(s.Units, cluster), cluster, false)
	if err != nil {
		return grids.WithoutOffer(err)
	}
	defer m.Close()
	if err := plans.CheckCollections(rq, &m.Deployment, grids.CollectionNames(m.Collections)...); err != nil {
		return err
	}
	body := startExport(rq, &grids.LargeTurn{}, cancel)
	lines := json.NewEncoder(body) // if the client has gone, ctx ends

	var count atomic.Int64
	var telling sync.WaitGroup
	running, ended := context.WithCancel(ctx)
	telling.Go(func() {
		for more := true; more; more = wait.For(running, time.Second) {
			_ = lines.Encode(model.BackupProgress{Objects: count.Load()})
		}
	})
	b, warning, err := rq.Node.ObjectBackups.Request(ctx, &s, cluster, func(ctx context.Context, to objects.Output) (int, error) {
		return m.ExportAll(ctx, to, func() error { count.Add(1); return nil })
	})
	ended()
	telling.Wait()

	last := model.BackupProgress{Objects: count.Load(), Backup: &b, Warning: warning}
	if err != nil {
		last.Backup, last.Error = nil, forClient(rq, err).Error()
	}
	rq.IsAbout(s.Key + "/" + b.ID)
	rq.CountObjects(b.Objects)
	_ = lines.Encode(last)
	body.finish(err == nil)
	return err
}

// subjectOf returns the deployment in the path, and the one of its Clusters that the caller means.
func subjectOf(rq web.Request) (s backup.Subject, cluster string, err error) {
	cluster, err = clusterChoice(rq)
	if err := cmp.Or(err, rq.CheckSpelling()); err != nil {
		return s, "", err
	}
	if s.Deployment, s.Units, err = rq.DeveloperDeployment(); err != nil {
		return s, "", err
	}
	if err := cmp.Or(rq.Node.ObjectBackups.Configured(), grids.RequireSite(&s.Deployment, cluster)); err != nil {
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
	rq.ActsOn(unit.Cluster)
	ctx := rq.Deadline(rq.Node.Live.Load().RequestTimeout)
	defer ctx.Release()
	_, err = rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		s.Owner, err = backup.OwnerOf(r, s.Project)
		return err
	})
	return s, unit.Cluster, err
}
