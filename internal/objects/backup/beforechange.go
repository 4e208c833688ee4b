package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// beforeChangeAtOnce is how many backups before a change work at a time. They have turns of their own, because
	// rollouts wait for them.
	beforeChangeAtOnce = 8
	// busyPause is the time until such a backup asks again for a site that carries another transfer.
	busyPause = 2 * time.Second
)

// BackUpBefore backs up a cluster that is about to get a revision, or with revision 0 one that the deployment is about
// to leave. It returns once a destination has the backup, or at once if the cluster has no objects. Shared objects
// need no backup when a cluster leaves. The text of its error is fit for viewers.
func (s *Scheduler) BackUpBefore(ctx context.Context, key, cluster string, revision uint64) error {
	for began := time.Now(); ; {
		var err error
		inTurn(ctx, s.beforeChange, func(turn *objects.Turn) { err = s.tryBefore(ctx, turn, key, cluster, revision, began) })
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%w%s", context.Cause(ctx), s.uncollected(key, cluster, revision))
		case err == nil:
			return nil
		case model.CodeOf(err) != model.CodeThrottled:
			s.failed.Inc()
			s.deps.Archive.Logger.Warn("backup of objects before a change failed, will retry", "deployment", key, "cluster", cluster, "err", err)
			return errors.New(withoutCluster(MessageOf(err), cluster) + s.uncollected(key, cluster, revision))
		}
		wait.For(ctx, busyPause)
	}
}

// uncollected ends the failure of a backup before a unit leaves, if the site's changes are collected.
func (s *Scheduler) uncollected(key, cluster string, revision uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keepers[key]; k != nil && revision == 0 && !k.saved[cluster].IsZero() {
		return "; its changes since " + k.saved[cluster].UTC().Format(time.RFC3339) + " are not collected, and stay on its claim"
	}
	return ""
}

func (s *Scheduler) tryBefore(ctx context.Context, turn *objects.Turn, key, cluster string, revision uint64, asked time.Time) error {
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
	if err := archive.Configured(); err != nil {
		return err
	}
	if cluster == "" {
		// All clusters ask for the same objects, and the first change may have spoilt them.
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

// backUpNow makes a backup outside the schedule, and returns its id. One destination is enough.
func (s *Scheduler) backUpNow(ctx context.Context, turn *objects.Turn, subject *Subject, like model.ObjectBackup) (string, error) {
	export := s.deps.export(subject, like.Cluster, func() { turn.StepAside() })
	b, _, err := s.deps.Archive.backUp(ctx, subject, like, s.deps.Archive.Destinations, export)
	if len(b.destinations) == 0 {
		return "", err
	}
	s.succeeded.Inc()
	s.deps.Made(subject.Key, b.ObjectBackup)
	pause := lookEvery // a release makes a backup for each site, and each listing costs a write of the status
	if b.Left {
		pause = 0 // the keeper must know the backup when the site returns
	}
	s.listAgain(subject.Key, b.Cluster, pause)
	return b.ID, nil
}

// hasBefore reports whether shared objects have a backup before a revision that is as good as one made at a time.
func (a *Archive) hasBefore(ctx context.Context, s *Subject, revision uint64, at time.Time) bool {
	return slices.ContainsFunc(a.Destinations, func(d Destination) bool {
		found, _, _ := d.scan(ctx, s.folderOf("")) // the backup that follows reports a failure
		return slices.ContainsFunc(found, func(b Backup) bool {
			return s.precedes(&b, revision) && !b.Damaged && at.Sub(b.CreatedAt) < clockSkew
		})
	})
}

// IsBefore reports whether a backup was made just before a revision of a deployment, and not of an earlier one with
// the same key.
func (b *Backup) IsBefore(d *model.Deployment, revision uint64) bool {
	return b.Before == revision && b.IsOf(d)
}

// IsOf reports whether a backup was made of a deployment, in any project, and not of an earlier one with the same key.
func (b *Backup) IsOf(d *model.Deployment) bool { return b.life == lifeOf(d) }

// Predates reports whether a backup is older than a revision, which may be nil. It then belongs to another revision
// with that number, because a restored state uses numbers again.
func (b *Backup) Predates(r *model.Revision) bool {
	return r != nil && max(b.CreatedAt.Unix(), b.returnedTo) < r.CreatedAt.Unix()
}

// precedes reports whether a backup was made just before the subject's revision with a number.
func (s *Subject) precedes(b *Backup, revision uint64) bool {
	return b.IsBefore(&s.Deployment, revision) && !b.Predates(s.history.Find(revision))
}
