package restore

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/hub"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// maxConcurrentRestores is how many restores may transfer objects at a time.
	maxConcurrentRestores = 4
	// scanEvery is the interval of the leader's scan of all restore records. The scan finds requests whose event was
	// missed, and records whose deployment is gone.
	scanEvery = time.Minute
)

// Clusters is the part of relay.Relay that a Restorer uses.
type Clusters interface {
	Restoration(cluster string, target kube.RestoreTarget) (*kube.Restoration, error)
	ClaimsForRestore(ctx context.Context, unit model.UnitStatus) (model.RestoreClaims, error)
}

// Restorer carries out the restores that users have requested, while its node leads. All fields are required.
type Restorer struct {
	Archive  *backup.Archive
	Clusters Clusters
	Grids    *grids.Service
	// IsOffline reports whether a cluster is known not to answer.
	IsOffline func(cluster string) bool
	// OnChange is called with the key of a deployment when its restore starts or stops blocking rollouts. OnBackup is
	// called with each backup that a restore makes.
	OnChange func(key string)
	OnBackup func(key string, b model.ObjectBackup)
}

// Lead runs a worker for each restore that has not ended, until ctx ends.
func (r *Restorer) Lead(ctx context.Context, term uint64) {
	var workers sync.WaitGroup
	defer workers.Wait()
	var running sync.Map
	wake, turns := make(chan struct{}, 1), objects.NewSemaphore(maxConcurrentRestores)
	workers.Go(func() { r.followRequests(ctx, wake) })
	tick := time.NewTicker(scanEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-tick.C:
			r.removeOrphans(ctx, term)
		}
		r.startRequestedRecoveries(ctx, term)
		for _, record := range r.records(ctx, false) {
			place := [2]string{record.Deployment, record.Cluster}
			if _, runs := running.LoadOrStore(place, true); runs {
				continue
			}
			w := &worker{Restorer: r, term: term, id: record.ID, key: record.Deployment, cluster: record.Cluster, semaphore: turns}
			workers.Go(func() {
				w.run(ctx)
				running.Delete(place)
				wait.Wake(wake) // the next restore there may be requested already
			})
		}
	}
}

// These byte strings identify the stored events that may mean new work. requestedMark matches a request for a restore.
// admittedMark matches the connection of a site's agent: if the site's machine was replaced, its objects must now be
// recovered.
var requestedMark, admittedMark = []byte(`"reason":"` + model.ReasonRestoreRequested + `"`), []byte(`"reason":"` + hub.EventConnected + `"`)

// followRequests watches the stored events, and signals wake for each one that may mean a new restore request.
func (r *Restorer) followRequests(ctx context.Context, wake chan struct{}) {
	for ; ctx.Err() == nil; wait.For(ctx, time.Second) {
		watcher, err := r.Archive.Store.Watch(ctx, storage.WatchOptions{Kinds: []storage.Kind{storage.KindEvent}})
		if err != nil {
			continue
		}
		for wait.Wake(wake); err == nil; {
			var changes []storage.Event
			changes, _, err = watcher.Next(ctx)
			for _, c := range changes {
				if bytes.Contains(c.Document, requestedMark) || bytes.Contains(c.Document, admittedMark) {
					wait.Wake(wake)
				}
			}
		}
		watcher.Close()
	}
}

// records returns the restore records of all deployments, or none if they can't be read now. It includes restores that
// have ended only if withEnded is set.
func (r *Restorer) records(ctx context.Context, withEnded bool) (all []storage.ObjectRestore) {
	if err := r.view(ctx, func(reader storage.Reader) (err error) {
		all, err = storage.ObjectRestores(reader, "", withEnded)
		return err
	}); err != nil && ctx.Err() == nil {
		r.Archive.Logger.Warn("cannot read the restores of objects, will retry", "err", err)
	}
	return all
}

// removeOrphans removes the records of restores that have ended, if their deployment or their cluster is gone.
func (r *Restorer) removeOrphans(ctx context.Context, term uint64) {
	for _, record := range r.records(ctx, true) {
		isOrphan := false
		err := r.view(ctx, func(reader storage.Reader) error {
			for _, key := range [][]byte{storage.DeploymentKey(record.Deployment), storage.ClusterKey(record.Cluster)} {
				document, err := reader.Get(key)
				if isOrphan = isOrphan || document == nil; err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil && isOrphan && record.Step.HasEnded() {
			_ = r.apply(ctx, term, record.Remove()) // the next scan tries again
		}
	}
}

// view reads this node's copy of the state.
func (r *Restorer) view(ctx context.Context, read func(storage.Reader) error) error {
	_, err := r.Archive.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, read)
	return err
}

// storeTimeout limits a call to the store.
const storeTimeout = 10 * time.Second

func (r *Restorer) apply(ctx context.Context, term uint64, command storage.Command) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	_, err := r.Archive.Store.Apply(ctx, storage.Request{Command: command, LeaderTerm: term})
	return err
}
