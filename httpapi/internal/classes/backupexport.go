package classes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/classes/objects"
	"github.com/oprc/oprc-pm/internal/node/objectbackups"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file exports objects into a backup, on request or for the leader's schedule.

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
	m, err := room.reachUnits(ctx, rq, &room.transferSlots, s.Deployment, unitsToBackUp(s.Units, cluster), cluster, false)
	if err != nil {
		return withoutOffer(err)
	}
	defer m.close()
	if err := plans.CheckCollections(rq, &m.deployment, collectionNames(m.collections)...); err != nil {
		return err
	}
	body := startExport(rq, &largeTurn{}, cancel)
	lines := json.NewEncoder(body) // if the client has gone, ctx ends

	var count atomic.Int64
	var telling sync.WaitGroup
	running, ended := context.WithCancel(ctx)
	telling.Go(func() {
		for more := true; more; more = wait.For(running, time.Second) {
			_ = lines.Encode(model.BackupProgress{Objects: count.Load()})
		}
	})
	b, warning, err := rq.Node.ObjectBackups.Request(ctx, &s, cluster, func(ctx context.Context, w io.Writer) (int, error) {
		return m.exportAll(ctx, w, func() error { count.Add(1); return nil })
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
func subjectOf(rq web.Request) (s objectbackups.Subject, cluster string, err error) {
	cluster, err = clusterChoice(rq)
	if err := cmp.Or(err, rq.CheckSpelling()); err != nil {
		return s, "", err
	}
	if s.Deployment, s.Units, err = rq.DeveloperDeployment(); err != nil {
		return s, "", err
	}
	if err := cmp.Or(rq.Node.ObjectBackups.Configured(), requireSite(&s.Deployment, cluster)); err != nil {
		return s, "", err
	}
	clusters := s.Clusters()
	unit, err := servingUnit(s.Key, s.Units, cluster)
	switch shared := slices.Contains(clusters, ""); {
	case shared && (cluster == "" || err == nil):
		unit.Cluster = ""
	case err != nil:
		return s, "", err
	case !slices.Contains(clusters, unit.Cluster):
		return s, "", model.Errorf(model.CodeConflict, "the deployment does not run in cluster %s yet", unit.Cluster)
	}
	ctx := rq.Deadline(rq.Node.Live.Load().RequestTimeout)
	defer ctx.Release()
	_, err = rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		s.Owner, err = objectbackups.OwnerOf(r, s.Project)
		return err
	})
	return s, unit.Cluster, err
}

// ExportScheduled exports objects for a scheduled backup, and returns their number. It uses none of the requests'
// slots and turns, and gives up a site when a request wants it.
func (s *Service) ExportScheduled(ctx context.Context, d *model.Deployment, all []model.UnitStatus, cluster string, w io.Writer) (int, error) {
	units, err := holdingUnits(d, unitsToBackUp(all, cluster), cluster, false)
	if err != nil {
		return 0, err
	}
	ctx, yield := context.WithCancelCause(ctx)
	defer yield(nil)
	m := &shardMap{
		kubernetes: s.kubernetes, deployment: *d, cluster: cluster, units: units,
		large: &largeTurn{places: []chan struct{}{s.largeBackup}}, leave: func() {},
	}
	defer m.close()
	if err = m.find(ctx); err == nil {
		err = s.takeSites(m, &siteHolder{yield})
	}
	if err == nil {
		// No caller is known, so the error names no other project.
		err = plans.CheckCollectionsIn(ctx, s.store, func(string) bool { return false }, d, collectionNames(m.collections))
	}
	if err != nil {
		return 0, withoutOffer(err)
	}
	return m.exportAll(ctx, w, func() error { return nil })
}

// unitsToBackUp returns the units of a cluster, or for "" those with the shared objects. One that has never run holds none.
func unitsToBackUp(all []model.UnitStatus, cluster string) []model.UnitStatus {
	return slices.DeleteFunc(slices.Clone(all), func(u model.UnitStatus) bool { return u.Cluster != cluster && (cluster != "" || !hasRun(u)) })
}

// withoutOffer undoes shardMap.offerOther, because a backup must have the objects of all clusters.
func withoutOffer(err error) error {
	if offer, is := errors.AsType[*model.Error](err); is && offer.Reason == model.ReasonChooseCluster && offer.Err != nil {
		return offer.Err
	}
	return err
}

// exportAll writes a whole export, and returns the number of its objects. It calls before for each object.
func (m *shardMap) exportAll(ctx context.Context, w io.Writer, before func() error) (int, error) {
	file := objects.NewWriter(w, m.deployment.Key, collectionNames(m.collections))
	// The backup of a cluster has only the partitions that it holds, so that their loss is a fall in the count.
	shards, err := m.openAll(ctx, slices.DeleteFunc(shardsOf(m.collections, nil), func(name shardName) bool {
		return m.cluster != "" && !slices.ContainsFunc(m.grids[0].Collections, func(c model.GridCollection) bool {
			return c.Name == name.collection && slices.Contains(c.Held, name.partition)
		})
	}))
	if err == nil {
		err = m.writeExport(ctx, shards, file, before)
	}
	if err != nil {
		return 0, withoutOffer(m.cause(ctx, err))
	}
	return file.Count(), file.Finish()
}
