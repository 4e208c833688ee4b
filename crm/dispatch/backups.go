package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The dispatcher makes no backups. It records the state of the scheduled ones, because it alone writes a deployment's
// status, and it asks for those that a change waits for.

// backupsOf returns the status of a deployment's backups, and its condition BackedUp if it has one.
func (r *run) backupsOf(d *model.Deployment) (model.BackupStatus, []model.Condition) {
	if d.Backup == nil {
		return model.BackupStatus{}, nil
	}
	if r.deps.Backups != nil {
		if status, c := r.deps.Backups(d); c.Type != "" {
			return status, []model.Condition{c}
		}
	}
	if recorded := d.BackedUp(); recorded.Type != "" {
		return d.BackupStatus, []model.Condition{recorded}
	}
	return model.BackupStatus{}, nil
}

// The pause after a backup before a change has failed doubles between these two.
const firstBackupPause, longestBackupPause = 15 * time.Second, 15 * time.Minute

// backupBefore is the backup of one cluster before a change. It lasts only while the change waits for it, so a
// change that comes later, or under another leader, gets a fresh one. It is guarded by run.mu.
type backupBefore struct {
	rollout.Backup
	// wanted is the revision that the running or finished attempts are for, or 0. stop ends them.
	wanted uint64
	stop   context.CancelFunc
	began  time.Time
	// during is the deployment's revision at the last request. A failure is kept until that changes.
	during uint64
}

// backupsBefore returns the state of a deployment's backups before a change, by cluster.
func (r *run) backupsBefore(key string) map[string]rollout.Backup {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.cacheOf(key).backups
	if len(known) == 0 {
		return nil
	}
	states := make(map[string]rollout.Backup, len(known))
	for cluster, b := range known {
		state := b.Backup
		state.Begun = b.wanted != 0
		states[cluster] = state
	}
	return states
}

// backUpFirst starts the backups that a decision waits for, and ends all others. wanted has their revisions, by cluster.
func (r *run) backUpFirst(ctx context.Context, key string, revision uint64, wanted map[string]uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	for cluster, b := range k.backups {
		// A backup that needs more than a window would hold up its wave night after night.
		isSlow := b.wanted != 0 && b.Backup == rollout.Backup{} && time.Since(b.began) > r.cfg.ProgressDeadline
		if isSlow && wanted[cluster] == 0 && !r.windowOf(cluster).IsOpen(r.now()) {
			b.Failures, b.Failure = 1, "the window closed before it had ended"
			r.queue.Add(key)
		}
		if b.wanted != wanted[cluster] || b.during != revision {
			b.stop()
			if b.wanted == decision.BeforeLeaving {
				b.Backup = rollout.Backup{}
			}
			b.wanted, b.Before = 0, 0
		}
		if b.during != revision && b.Failure != "" {
			r.queue.Add(key) // the decision has left the cluster behind
		}
		if b.during != revision || b.wanted == 0 && b.Failure == "" {
			delete(k.backups, cluster)
		}
	}
	for cluster, before := range wanted {
		b := k.backups[cluster]
		if b == nil {
			if b = (&backupBefore{during: revision}); k.backups == nil {
				k.backups = map[string]*backupBefore{}
			}
			k.backups[cluster] = b
		}
		if b.wanted == 0 {
			ctx, stop := context.WithCancel(ctx)
			b.wanted, b.stop, b.began = before, stop, time.Now()
			r.wg.Go(func() { r.backUp(ctx, key, cluster, before, b) })
		}
	}
}

// backUp makes attempts until one succeeds, or ctx ends.
func (r *run) backUp(ctx context.Context, key, cluster string, revision uint64, b *backupBefore) {
	if revision == decision.BeforeLeaving {
		r.backUpLeaving(ctx, key, cluster, b)
		return
	}
	for pause := firstBackupPause; ; pause = min(2*pause, longestBackupPause) {
		err := r.deps.BackUpBefore(ctx, key, cluster, revision)
		r.mu.Lock()
		switch {
		case ctx.Err() != nil:
		case err != nil:
			b.Failures, b.Failure = b.Failures+1, err.Error()
		default:
			b.Backup = rollout.Backup{Before: revision}
		}
		r.mu.Unlock()
		if r.queue.Add(key); err == nil || !wait.For(ctx, pause) {
			return
		}
	}
}

// readRestores returns which changes wait for a restore of a deployment's objects, by cluster.
func readRestores(reader storage.Reader, key string) (holds map[string]rollout.Restoring, _ error) {
	records, err := storage.ObjectRestores(reader, key, false)
	if len(records) > 0 {
		holds = map[string]rollout.Restoring{}
	}
	for _, record := range records {
		if record.Step == model.RestoreSwitching {
			holds[record.Cluster] = rollout.HoldsReturns
		} else if record.HoldsReleases() {
			holds[record.Cluster] = rollout.HoldsReleases
		}
	}
	return holds, err
}

// leavingPatience limits the only attempt at a backup before a unit leaves, because a person may be waiting to switch
// the machine off.
const leavingPatience = 5 * time.Minute

// backUpLeaving makes the attempt. Its result has Before even if it has failed.
func (r *run) backUpLeaving(ctx context.Context, key, cluster string, b *backupBefore) {
	attempt, cancel := context.WithTimeout(ctx, leavingPatience)
	defer cancel()
	result := rollout.Backup{Before: decision.BeforeLeaving}
	if err := r.deps.BackUpBefore(attempt, key, cluster, 0); err != nil {
		result.Failure = err.Error()
		if attempt.Err() != nil {
			result.Failure = "it took longer than " + rollout.Span(leavingPatience)
		}
	}
	r.mu.Lock()
	if ctx.Err() == nil {
		b.Backup = result
	}
	r.mu.Unlock()
	r.queue.Add(key)
}
