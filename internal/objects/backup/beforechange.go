package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// beforeChangeAtOnce is how many pre-change backups (see BackUpBeforeChange) run at a time. They have their own
	// semaphore, because rollouts wait for them.
	beforeChangeAtOnce = 8
	// busyPause is how long a pre-change backup waits before it retries a site that is busy with another transfer.
	busyPause = 2 * time.Second
	// lastReadPatience is how long a unit that leaves waits for its last read to be prepared.
	lastReadPatience = 30 * time.Second
)

// BackUpBeforeChange backs up a deployment's objects in a cluster that is about to get the given revision. Revision 0
// means that the deployment is about to leave the cluster. It returns once a destination has the backup, or immediately
// if the cluster has no objects. Objects that all clusters share need no backup when one cluster is left. The error
// has the code of its cause, and a text that is safe to show to users with the viewer role.
func (s *Scheduler) BackUpBeforeChange(ctx context.Context, key, cluster string, revision uint64) error {
	if revision == 0 {
		defer s.prepareLastRead(ctx, key, cluster)
	}
	for began := time.Now(); ; {
		var err error
		runWithPermit(ctx, s.beforeChange, func(turn *objects.Permit) { err = s.tryBefore(ctx, turn, key, cluster, revision, began) })
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%w%s", context.Cause(ctx), s.uncollected(key, cluster, revision))
		case err == nil:
			return nil
		case model.CodeOf(err) != model.CodeThrottled:
			s.failed.Inc()
			s.deps.Archive.Logger.Warn("backup of objects before a change failed, will retry", "deployment", key, "cluster", cluster, "err", err)
			return &model.Error{Code: model.CodeOf(err), Message: withoutCluster(ViewerMessage(err), cluster) + s.uncollected(key, cluster, revision)}
		}
		wait.For(ctx, busyPause)
	}
}

// prepareLastRead has the changes of a site read once more when its data grid stops, because the class serves until
// then. It returns when the site's unit may be deleted.
func (s *Scheduler) prepareLastRead(ctx context.Context, key, cluster string) {
	s.mu.Lock()
	k := s.keepers[key]
	isCollected := k != nil && !k.saved[cluster].IsZero()
	s.mu.Unlock()
	if !isCollected {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastReadPatience)
	defer cancel()
	ready := make(chan struct{})
	select {
	case k.lastReads <- changefeed.LastRead{Cluster: cluster, Ready: ready}:
	case <-ctx.Done():
	}
	select {
	case <-ready:
	case <-ctx.Done():
	}
}

// uncollected returns a suffix for the error message of a failed backup before a unit leaves a cluster. Between
// backups, the leader collects each site's changed objects; the suffix says since when that has not happened. It is
// empty if no changes are collected from the site.
func (s *Scheduler) uncollected(key, cluster string, revision uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[key]; k != nil && revision == 0 && !k.saved[cluster].IsZero() {
		return "; its changes since " + k.saved[cluster].UTC().Format(time.RFC3339) + " are not collected, and stay on its claim"
	}
	return ""
}

func (s *Scheduler) tryBefore(ctx context.Context, turn *objects.Permit, key, cluster string, revision uint64, asked time.Time) error {
	archive := s.deps.Archive
	subject, err := archive.subject(ctx, key)
	if err != nil {
		return err
	}
	if clusters := subject.scheduledClusters(); slices.Contains(clusters, "") {
		cluster = ""
	} else if !slices.Contains(clusters, cluster) {
		return nil
	}
	if err := archive.CheckConfigured(); err != nil {
		return err
	}
	if cluster == "" {
		// All clusters share the same objects, so only the first cluster to change needs a backup. After that first
		// change, the new revision may already have corrupted the objects.
		if _, busy := s.sharedBefore.LoadOrStore(key, true); busy {
			return model.Errorf(model.CodeThrottled, "another cluster is backing up the same objects")
		}
		defer s.sharedBefore.Delete(key)
		hasRevision := slices.ContainsFunc(subject.Units, func(u model.UnitStatus) bool { return u.Revision >= revision })
		if hasRevision || archive.hasBefore(ctx, &subject, revision, asked) {
			return nil
		}
	}
	_, err = s.backUpNow(ctx, turn, &subject, model.ObjectBackup{Cluster: cluster, Requested: true, Before: revision, Left: revision == 0})
	return err
}

// backUpNow creates a backup outside the schedule, and returns its id. It succeeds if at least one destination stores
// the backup.
func (s *Scheduler) backUpNow(ctx context.Context, turn *objects.Permit, subject *Subject, like model.ObjectBackup) (string, error) {
	export := s.deps.export(subject, like.Cluster, func() { turn.YieldSlot() })
	b, _, err := s.deps.Archive.backUp(ctx, subject, like, s.deps.Archive.Destinations, export)
	if len(b.destinations) == 0 {
		return "", err
	}
	s.succeeded.Inc()
	s.deps.OnBackupStored(subject.Key, b.ObjectBackup)
	pause := pollInterval // a release makes a backup for each site, and each listing costs a write of the status
	if b.Left {
		pause = 0 // the keeper must know the backup when the site returns
	}
	s.listAgain(subject.Key, b.Cluster, pause)
	return b.ID, nil
}

// hasBefore reports whether the objects that all clusters share already have an undamaged pre-change backup for a
// revision, created no earlier than at (allowing for clock skew).
func (a *Archive) hasBefore(ctx context.Context, s *Subject, revision uint64, at time.Time) bool {
	return slices.ContainsFunc(a.Destinations, func(d Destination) bool {
		found, _, _ := d.scan(ctx, s.folderOf("")) // the backup that follows reports a failure
		return slices.ContainsFunc(found, func(b Backup) bool {
			return s.precedes(&b, revision) && !b.Damaged && at.Sub(b.CreatedAt) < clockSkew
		})
	})
}

// IsBeforeRevision reports whether b was created just before the given revision of d was rolled out. It is false for a
// backup of an earlier deployment with the same key.
func (b *Backup) IsBeforeRevision(d *model.Deployment, revision uint64) bool {
	return b.Before == revision && b.BelongsTo(d)
}

// BelongsTo reports whether b is a backup of d, in whichever project, and not of an earlier deployment with the same
// key.
func (b *Backup) BelongsTo(d *model.Deployment) bool { return b.incarnation == incarnationOf(d) }

// Predates reports whether b is older than the revision r, which may be nil. If so, b was not made for r even if it
// records r's number, because revision numbers are reused after the control plane's state is restored.
func (b *Backup) Predates(r *model.Revision) bool {
	return r != nil && max(b.CreatedAt.Unix(), b.returnedTo) < r.CreatedAt.Unix()
}

// precedes reports whether b was created just before the given revision of this deployment was rolled out.
func (s *Subject) precedes(b *Backup, revision uint64) bool {
	return b.IsBeforeRevision(&s.Deployment, revision) && !b.Predates(s.history.Find(revision))
}
