package dispatch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The dispatcher does not make backups itself. It records the state of scheduled backups, because only the dispatcher
// writes a deployment's status. It also requests the backups that must finish before a unit is changed.

// backups requests and tracks the backups that must finish before a unit is changed.
type backups struct {
	*scope

	mu sync.Mutex
	// byKey holds the backups that precede a change, including failed ones, by deployment key and then by cluster.
	byKey map[string]map[string]*backupBefore
}

// policyOf returns the backup policy that applies to a deployment now, or nil. A deployment on a volume that sets no
// policy may get backups by default. Once those have begun, they stay enabled: a node that has no backup destination
// configured must not end them.
func (x *backups) policyOf(d *model.Deployment) *model.BackupPolicy {
	next := model.Deployment{Backup: d.Backup}
	if d.Defaults.Safe && d.VolumeClaim != "" && x.deps.BackupDestinationProblem != nil {
		next.BackupStatus.ByDefault = d.BackupStatus.ByDefault || x.deps.BackupDestinationProblem() == ""
	}
	return next.EffectiveBackup()
}

// statusOf returns the status of a deployment's backups, and its condition BackedUp if it has one.
func (x *backups) statusOf(d *model.Deployment, units []model.UnitStatus) (model.BackupStatus, []model.Condition) {
	if x.policyOf(d) == nil {
		return model.BackupStatus{}, nil
	}
	status, conditions := x.reportOf(d)
	status.ByDefault, status.Unguarded = d.Backup == nil, 0
	for i := 0; status.ByDefault && i < len(units); i++ {
		if units[i].Phase != model.UnitDeleting && !units[i].GuardServesObjects() {
			status.Unguarded++ // the scheduler watches only deployments, so this tells it of a guard that comes or goes
		}
	}
	return status, conditions
}

// reportOf returns the backup scheduler's status of a deployment's backups. If the scheduler has none, it returns the
// recorded status.
func (x *backups) reportOf(d *model.Deployment) (model.BackupStatus, []model.Condition) {
	if x.deps.Backups != nil {
		if status, c := x.deps.Backups(d); c.Type != "" {
			return status, []model.Condition{c}
		}
	}
	if recorded := d.BackedUp(); recorded.Type != "" {
		return d.BackupStatus, []model.Condition{recorded}
	}
	return model.BackupStatus{}, nil
}

// addFailures updates a deployment's unit records with the state of its scheduled backups: in which clusters backups
// fail, which units get no backups, and where backups have revealed lost data.
func (x *backups) addFailures(d *model.Deployment, units []model.UnitStatus) {
	var failures map[string]string
	isScheduled := x.policyOf(d) != nil
	if isScheduled && x.deps.BackupFailures != nil {
		failures = x.deps.BackupFailures(d.Key)
	}
	if isScheduled && x.deps.AddLosses != nil {
		x.deps.AddLosses(d.Key, units)
	}
	whyNone := x.whyNone(d, isScheduled)
	for i := range units {
		u := &units[i]
		switch {
		case u.Volume == nil, u.Phase != model.UnitRunning:
			u.NotBackedUp = ""
		case isScheduled && d.Backup == nil && !u.GuardServesObjects():
			u.NotBackedUp = cmp.Or(whyNone, model.ReasonBackupNeedsGuard)
		default:
			u.NotBackedUp = whyNone
		}
		if !isScheduled {
			u.Losses = 0
		}
		if failure, isKnown := failures[u.Cluster]; failure != "" {
			u.BackupFailure = cmp.Or(u.BackupFailure, failure) // a text that changes would be written each time
		} else if isKnown || !isScheduled {
			u.BackupFailure = ""
		}
	}
}

// whyNone returns why none of a deployment's units gets backups, as a value for model.UnitStatus.NotBackedUp. It
// returns "" if there is nothing to report.
func (x *backups) whyNone(d *model.Deployment, isScheduled bool) string {
	switch {
	case x.deps.BackupDestinationProblem == nil, d.VolumeClaim == "", d.Backup.OptsOut():
		return ""
	case d.Backup == nil && !d.Defaults.Safe:
		return model.ReasonBackupNotSet
	}
	if trouble := x.deps.BackupDestinationProblem(); !isScheduled || trouble == model.ReasonNoBackupDestination {
		return trouble
	}
	return ""
}

// backupPause returns the delay before a failed backup is retried. It applies to the backups before a change, and to
// those that are made after a volume was full.
func backupPause(retries int) time.Duration {
	return wait.Backoff(retries, 15*time.Second, 15*time.Minute)
}

// backupBefore is the backup of a deployment's objects in one cluster before a change. It is tracked only while the
// change waits for it, so a later change, or a change under another leader, gets a fresh backup.
type backupBefore struct {
	rollout.Backup
	// wanted is the revision that the backup precedes, or 0 if no backup is requested. stop cancels the attempts.
	wanted uint64
	stop   context.CancelFunc
	// during is the deployment's revision when the backup was last requested. A failure is remembered until the
	// deployment's revision changes.
	during uint64
	// usesBase means that the cluster's backups are incremental. If the first backup takes very long, a second one
	// follows, which sends only what was written meanwhile.
	usesBase bool
}

// states returns the state of a deployment's backups before a change, by cluster.
func (x *backups) states(key string) map[string]rollout.Backup {
	x.mu.Lock()
	defer x.mu.Unlock()
	known := x.byKey[key]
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

// start starts the backups that a decision waits for, and cancels the deployment's other backups before a change.
func (x *backups) start(ctx context.Context, key string, d *decision.Decision) {
	revision, wanted := d.Observed.Revision, d.Backups
	x.mu.Lock()
	defer x.mu.Unlock()
	kept := map[string]*backupBefore{}
	for cluster, b := range x.byKey[key] {
		if b.wanted != wanted[cluster] || b.during != revision {
			b.stop()
			if b.wanted == decision.BackupBeforeLeaving {
				b.Backup = rollout.Backup{}
			}
			b.wanted, b.BeforeRevision, b.Slow = 0, 0, false
		}
		if b.during != revision && b.Failure != "" {
			x.queue.Add(key) // the decision has left the cluster behind
		}
		if b.during == revision && (b.wanted != 0 || b.Failure != "") {
			kept[cluster] = b
		}
	}
	for cluster, before := range wanted {
		b := cmp.Or(kept[cluster], &backupBefore{during: revision})
		kept[cluster] = b
		if b.wanted == 0 {
			ctx, stop := context.WithCancel(ctx)
			b.wanted, b.stop = before, stop
			b.usesBase = slices.ContainsFunc(plan.UnitsIn(d.Units, cluster), func(u model.UnitStatus) bool { return u.Disk.ServesObjects })
			x.wg.Go(func() { x.backUp(ctx, key, cluster, before, b) })
		}
	}
	keep(x.byKey, key, kept)
}

// backUp attempts the backup until an attempt succeeds or ctx ends.
func (x *backups) backUp(ctx context.Context, key, cluster string, revision uint64, b *backupBefore) {
	if revision == decision.BackupBeforeLeaving {
		x.backUpLeaving(ctx, key, cluster, b)
		return
	}
	for retries := 0; ; retries++ {
		began := time.Now()
		err := x.attempt(ctx, key, cluster, revision)
		x.mu.Lock()
		switch {
		case ctx.Err() != nil:
		case err != nil:
			b.Failures, b.Failure = b.Failures+1, err.Error()
		case b.usesBase && !b.Slow && time.Since(began) > x.cfg.ProgressDeadline: // it lacks the writes of all that time
			b.Backup = rollout.Backup{Slow: true}
		default:
			b.Backup = rollout.Backup{BeforeRevision: revision, Slow: b.Slow}
		}
		isMade := b.BeforeRevision == revision
		x.mu.Unlock()
		x.queue.Add(key)
		if isMade || !wait.For(ctx, backupPause(retries)) {
			return
		}
	}
}

// sitePoll is the pause between the health calls to a site whose outage has interrupted a backup.
const sitePoll = 2 * time.Second

// attempt makes one attempt at a backup. A backup that could not reach a site behind an agent is repeated once the site
// answers, because a short outage must not leave the site behind. Asking the site only after the failure would not be
// enough: the outage may have just ended. If the outage lasts, the site goes offline, and its rollout cancels ctx.
func (x *backups) attempt(ctx context.Context, key, cluster string, revision uint64) error {
	err := x.deps.BackUpBefore(ctx, key, cluster, revision)
	view, _ := x.deps.Inventory.Cluster(cluster)
	code := model.CodeOf(err)
	isUnreached := code == model.CodeClusterUnavailable || code == model.CodeClusterTimeout
	if !isUnreached || view.Health.Agent == nil {
		return err
	}
	for x.isAway(ctx, cluster) {
		x.deps.ProbeSoon(cluster)
		if !wait.For(ctx, sitePoll) {
			return err
		}
	}
	return x.deps.BackUpBefore(ctx, key, cluster, revision)
}

// readRestores returns, for each cluster in which a deployment's objects are being restored, which kinds of change must
// wait for that restore. recovering lists the clusters in which lost objects are being brought back.
func readRestores(reader storage.Reader, key string) (holds map[string]rollout.RestoreStage, recovering []string, _ error) {
	records, err := storage.ObjectRestores(reader, key, false)
	if len(records) > 0 {
		holds = map[string]rollout.RestoreStage{}
	}
	for _, record := range records {
		if record.Mends {
			recovering = append(recovering, record.Cluster)
		}
		if record.Step == model.RestoreSwitching {
			holds[record.Cluster] = rollout.RestoreBlocksRollbacks
		} else if record.HoldsReleases() {
			holds[record.Cluster] = rollout.RestoreBlocksReleases
		}
	}
	return holds, recovering, err
}

// leavingBackupStallTimeout is how long the backup before a unit leaves its site may make no progress. There is only
// one attempt, because a person may be waiting to switch the machine off.
const leavingBackupStallTimeout = 5 * time.Minute

// backUpLeaving makes the single attempt at a backup before a unit leaves its site. It sets BeforeRevision in the
// result even if the attempt fails, so that the unit may then leave.
func (x *backups) backUpLeaving(ctx context.Context, key, cluster string, b *backupBefore) {
	attempt, cancel := wait.UntilStalledCause(ctx, leavingBackupStallTimeout, errors.New("it made no progress for "+rollout.FormatDuration(leavingBackupStallTimeout)))
	defer cancel()
	result := rollout.Backup{BeforeRevision: decision.BackupBeforeLeaving}
	if err := x.attempt(attempt, key, cluster, 0); err != nil {
		result.Failure = err.Error()
	}
	x.mu.Lock()
	if ctx.Err() == nil {
		b.Backup = result
	}
	x.mu.Unlock()
	x.queue.Add(key)
}

func (x *backups) forget(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, one := range x.byKey[key] {
		one.stop()
	}
	delete(x.byKey, key)
}
