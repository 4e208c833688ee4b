package backup

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// pollInterval is how often a keeper checks for conditions that no watch event announces: a backup has become due,
	// or a site is back online. The check reads only memory.
	pollInterval = 15 * time.Second
	// attemptsPerInterval caps the backoff after a failed backup: the pause doubles from pollInterval up to the backup
	// interval divided by this number. The backoff matters because each attempt may transfer all objects over a slow
	// link.
	attemptsPerInterval = 24
)

// keeper schedules and runs the backups of one deployment. Only the run goroutine uses its fields, unless a field's
// comment says otherwise.
type keeper struct {
	*Scheduler
	key   string
	began time.Time
	stop  context.CancelFunc
	// changed signals that the deployment has changed. wasTouched signals a change of the field touched, or of the
	// status of the change collector (the goroutine that collects changed objects between backups).
	changed, wasTouched chan struct{}
	// results gets one result from each of the running attempts.
	results chan result
	// working counts the backup attempts that hold or wait for a slot of the semaphore Scheduler.backingUp. slotYielded
	// signals that an attempt has given up its slot, because it mostly waits for a slow site.
	working     atomic.Int32
	slotYielded chan struct{}
	// listings numbers the listings of the destinations as they begin, because they may end in another order. Their
	// times would not do, because two can be equal.
	listings atomic.Uint64

	// subject is the deployment as it was last read. Attempt goroutines read it too, so the value is replaced and never
	// modified.
	subject atomic.Pointer[Subject]
	// series holds the backup state of each cluster that needs scheduled backups.
	series []*series
	// listed is true once the first listing of the destinations has ended. unlisted is the error of the last listing,
	// or nil.
	listed   bool
	unlisted error
	marking  marking
	// listAt is when the backups of all clusters are listed next.
	listAt time.Time
	// touched has the clusters whose files have changed outside the schedule, and touchedAt is when to list them.
	// Scheduler.mu guards both.
	touched   map[string]bool
	touchedAt time.Time
	// quietUntil is the time until which a new status report is suppressed if only its numbers differ from the previous
	// report.
	quietUntil time.Time
	// expected is true for the index of each destination that, according to the deployment's status, should have
	// backups. An entry is removed once this leader has listed that destination.
	expected map[int]bool
	// warnedAt is the time of the last event about a backup that is gone.
	warnedAt time.Time
	// report, failures and losses are replaced under Scheduler.mu.
	report   report
	failures map[string]string
	losses   map[string]siteLosses
	// The change collector's goroutine shares these fields, under Scheduler.mu. mayHaveLast is the set that
	// takeLastBackups returns. behind, saved and decided are copied from changefeed.Status.
	mayHaveLast map[string]bool
	behind      map[string]string
	saved       map[string]time.Time
	// lastReads goes to the change collector.
	lastReads chan changefeed.LastRead
	// decided is nil until the change collector has reported its status for the first time.
	decided map[string]string
}

// result is the outcome of one attempt to back up a cluster.
type result struct {
	series *series
	// summaries has a summary of each destination that the attempt has listed, by the destination's index.
	summaries map[int]listingSummary
	err       error
	// triedFor is the value that series.toDecide had when the attempt started. If it is not 0, the site's volume was
	// found empty, and a backup was needed to check for lost data.
	triedFor int64
}

// run is the keeper's main loop. It never blocks on a destination or a cluster, so that it can still report the backups
// as overdue if one of those hangs.
func (k *keeper) run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	listings, lists := make(chan listing, 1), false
	startCollector := sync.OnceFunc(func() { work.Go(func() { k.collect(ctx) }) })
	for stale := true; ; {
		if stale || !lists && k.isListingDue() {
			stale = !k.read(ctx)
		}
		if !stale {
			if !lists {
				var next listing
				next, lists = k.nextListing()
				if lists {
					work.Go(func() { runWithPermit(ctx, k.listing, func(*objects.Permit) { listings <- k.list(ctx, next) }) })
				}
				if s := k.subject.Load(); lists && next.only == nil && !s.EffectiveBackup().Changes { // otherwise the collector prunes
					work.Go(func() { runWithPermit(ctx, k.listing, func(*objects.Permit) { k.deps.Archive.expireChanges(ctx, s) }) })
				}
			}
			if k.subject.Load().EffectiveBackup().Changes {
				startCollector()
			}
			if k.listed {
				k.publishLosses(lists)
				k.start(ctx, &work)
			}
			k.publish()
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
			// The watch on the deployment does not fire when a unit that started with an empty volume reports the
			// volume's id, or when a unit that is being deleted is gone. So read the state again while either is
			// expected.
			stale = stale || slices.ContainsFunc(k.subject.Load().Units, func(u model.UnitStatus) bool { return u.StartedEmpty || u.Phase == model.UnitDeleting })
		case <-k.slotYielded:
		case <-k.changed:
			stale = true
		case <-k.wasTouched:
		case r := <-k.results:
			k.finish(ctx, r)
		case l := <-listings:
			lists = false
			k.learn(ctx, l)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// read reloads the deployment from the store, and reports whether the deployment still wants backups.
func (k *keeper) read(ctx context.Context) bool {
	s, err := k.deps.Archive.subject(ctx, k.key)
	if err != nil {
		return false
	}
	if s.EffectiveBackup() == nil || s.DeletionRequestedAt != nil {
		k.setReport(report{}) // an offline site can hold up a deletion, and the alert should end
		return false
	}
	if k.expected == nil {
		k.expected = map[int]bool{}
		for i, d := range k.deps.Archive.Destinations {
			// The record does not say which destination has had the backups. A bucket can't be unmounted, so an empty
			// one beside a directory has just been added.
			k.expected[i] = !s.BackupStatus.At.IsZero() && (d.Directory != "" || len(k.deps.Archive.Destinations) == 1)
		}
	}
	deadline, known := time.Now().Add(s.grace()), map[string]*series{}
	switch before := k.subject.Swap(&s); {
	case before == nil && !s.BackupStatus.OverdueAt.IsZero():
		deadline = s.BackupStatus.OverdueAt // a change of leader must not move it
	case before != nil && before.Owner == s.Owner && before.CreatedAt.Equal(*s.CreatedAt):
		for _, one := range k.series {
			known[one.cluster] = one
		}
	}
	k.series = nil
	for _, cluster := range s.scheduledClusters() {
		if known[cluster] == nil {
			known[cluster] = &series{cluster: cluster, firstDeadline: deadline, summaries: make([]listingSummary, len(k.deps.Archive.Destinations))}
		}
		// Bring the deadline forward if the backup interval has been shortened.
		known[cluster].firstDeadline = earlier(known[cluster].firstDeadline, time.Now().Add(s.grace()))
		k.series = append(k.series, known[cluster])
	}
	return true
}

// start begins the backup attempts that are due, first for the cluster that has waited longest. One deployment never
// takes all slots of the semaphore, so that a large fleet does not delay other deployments.
func (k *keeper) start(ctx context.Context, attempts *sync.WaitGroup) {
	s := k.subject.Load()
	due := slices.DeleteFunc(slices.Clone(k.series), func(one *series) bool {
		isWanted := one.due(s) || one.failure != nil || one.needsDecision()
		return one.running || time.Now().Before(one.retryAt) || !isWanted || k.offline(one)
	})
	slices.SortStableFunc(due, func(a, b *series) int { return a.retryAt.Compare(b.retryAt) })
	for _, one := range due[:min(len(due), atOnce-1-int(k.working.Load()))] {
		one.running = true
		k.working.Add(1)
		r := result{series: one, triedFor: one.toDecide}
		decides := one.needsDecision()
		attempts.Go(func() { runWithPermit(ctx, k.backingUp, func(turn *objects.Permit) { k.work(ctx, r, decides, turn) }) })
	}
}

// work runs one backup attempt, and sends its result to the run goroutine.
func (k *keeper) work(ctx context.Context, r result, decides bool, turn *objects.Permit) {
	leave := sync.OnceFunc(func() { k.working.Add(-1) })
	r.summaries, r.err = k.attempt(ctx, r.series.cluster, decides, func() {
		if turn.YieldSlot() {
			leave()
			wait.Wake(k.slotYielded)
		}
	})
	if leave(); ctx.Err() != nil {
		return
	}
	select {
	case k.results <- r:
	case <-ctx.Done():
	}
}

func (k *keeper) offline(one *series) bool { return one.cluster != "" && k.deps.IsOffline(one.cluster) }

// attempt backs up a cluster to the destinations that respond and are due for a backup. If it wrote to all
// destinations, each retry for a failing destination would make retention remove an older backup at the healthy ones.
// decides means that the site's volume was replaced, and the backup is needed to check for lost data; then every
// destination is due.
func (k *keeper) attempt(ctx context.Context, cluster string, decides bool, slow func()) (shelves map[int]listingSummary, failed error) {
	s, archive := k.subject.Load(), k.deps.Archive
	shelves = map[int]listingSummary{}
	list := func(i int) bool {
		number, d := k.listings.Add(1), archive.Destinations[i]
		found, _, err := d.scan(ctx, s.folderOf(cluster))
		if err != nil {
			failed = d.failure(err)
			return false
		}
		shelves[i] = summarizeListing(s, number, found)
		return true
	}
	var due []Destination
	// A backup that is due only because of a restore removes no old backups, because the user may want to try restoring
	// an older one next.
	pruning := s.keepingAll()
	for i, d := range archive.Destinations {
		if list(i) && (decides || shelves[i].due(s, cluster)) {
			due = append(due, d)
			if shelves[i].lacksPeriod(s, cluster) {
				pruning = s
			}
		}
	}
	if len(due) == 0 {
		return shelves, failed
	}
	b, _, err := archive.backUp(ctx, pruning, model.ObjectBackup{Cluster: cluster}, due, k.deps.export(s, cluster, slow))
	if decides && len(b.destinations) > 0 {
		_ = archive.keep(ctx, b, firstSuffix) // without the mark, latest is refused
	}
	for _, d := range b.destinations {
		list(slices.Index(archive.Destinations, d))
	}
	if len(b.destinations) > 0 {
		k.succeeded.Inc()
		k.deps.OnBackupStored(s.Key, b.ObjectBackup)
	}
	return shelves, cmp.Or(err, failed)
}

func (k *keeper) finish(ctx context.Context, r result) {
	one, pause := r.series, pollInterval
	one.running = false
	for i, listed := range r.summaries {
		k.updateSummary(ctx, one, i, listed)
	}
	switch {
	case r.err == nil:
		one.failures, one.failure = 0, nil
		one.triedFor = r.triedFor
	case model.CodeOf(r.err) != model.CodeThrottled:
		pause = min(pollInterval<<min(one.failures, 20), k.subject.Load().interval()/attemptsPerInterval)
		one.failures, one.failure = one.failures+1, r.err
		k.failed.Inc()
		k.deps.Archive.Logger.Warn("backup of objects failed, will retry", "deployment", k.key, "cluster", one.cluster, "after", pause, "err", r.err)
	}
	one.retryAt = time.Now().Add(pause)
}
