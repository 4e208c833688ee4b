package backup

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// lookEvery is how often a keeper looks for what no change announces: a time that has come, or a site that
	// has returned. Such a look reads only memory.
	lookEvery = 15 * time.Second
	// The pause after a failure doubles from lookEvery up to this share of the interval, because each attempt may
	// carry all objects over a slow link.
	attemptsPerInterval = 24
)

// keeper keeps the backups of one deployment on time. Only run uses its fields, unless they say otherwise.
type keeper struct {
	*Scheduler
	key   string
	began time.Time
	stop  context.CancelFunc
	// changed announces a change of the deployment, and wasTouched one of touched.
	changed, wasTouched chan struct{}
	// results gets one result from each of the running attempts.
	results chan result
	// working counts the attempts that have a turn or wait for one. steppedAside announces that one has given it up.
	working      atomic.Int32
	steppedAside chan struct{}

	// subject is replaced, never changed, and attempts read it too.
	subject atomic.Pointer[Subject]
	// series has an element for each of the subject's Clusters.
	series []*series
	// listed: a listing has ended. unlisted is why the last one failed, or nil.
	listed   bool
	unlisted error
	marking  marking
	// listAt is the time of the next listing of all clusters.
	listAt time.Time
	// touched has the clusters whose files have changed outside the schedule, and touchedAt is when to list them.
	// Scheduler.mu guards both.
	touched   map[string]bool
	touchedAt time.Time
	// quietUntil holds back a report that differs only in its figures.
	quietUntil time.Time
	// expected has the indexes of the destinations that should have backups, until this leader has listed them.
	expected map[int]bool
	// warnedAt is the time of the last event about a backup that is gone.
	warnedAt time.Time
	// report, failures and losses are replaced under Scheduler.mu.
	report   report
	failures map[string]string
	losses   map[string]siteLosses
	// The collector shares these under Scheduler.mu. behind, saved and decided are from changefeed.Status.
	mayHaveLast map[string]bool
	behind      map[string]string
	saved       map[string]time.Time
	// decided is nil before the first look.
	decided map[string]string
}

// result is the outcome of an attempt.
type result struct {
	series *series
	// shelves has those that the attempt has listed, by the index of their destination.
	shelves map[int]shelf
	err     error
	// triedFor is series.toDecide at its start.
	triedFor int64
}

// run never waits for a destination or a cluster, so that a hung one is reported as overdue.
func (k *keeper) run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	tick := time.NewTicker(lookEvery)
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
					work.Go(func() { inTurn(ctx, k.listing, func(*objects.Turn) { listings <- k.list(ctx, next) }) })
				}
				if s := k.subject.Load(); lists && next.only == nil && !s.EffectiveBackup().Changes { // otherwise the collector prunes
					work.Go(func() { inTurn(ctx, k.listing, func(*objects.Turn) { k.deps.Archive.expireChanges(ctx, s) }) })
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
			// No change of the deployment announces the id of a new volume, or that a unit is gone.
			stale = stale || slices.ContainsFunc(k.subject.Load().Units, func(u model.UnitStatus) bool { return u.StartedEmpty || u.Phase == model.UnitDeleting })
		case <-k.steppedAside:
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

// read reads the deployment, and reports whether it still wants backups.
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
		for i := range k.deps.Archive.Destinations {
			k.expected[i] = !s.BackupStatus.At.IsZero()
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
			known[cluster] = &series{cluster: cluster, firstDeadline: deadline, shelves: make([]shelf, len(k.deps.Archive.Destinations))}
		}
		// The interval may have become shorter.
		known[cluster].firstDeadline = earlier(known[cluster].firstDeadline, time.Now().Add(s.grace()))
		k.series = append(k.series, known[cluster])
	}
	return true
}

// start begins the attempts that are due, first for the series that has waited longest for one. A deployment never
// has all turns, so that a fleet does not hold up other deployments.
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
		attempts.Go(func() { inTurn(ctx, k.backingUp, func(turn *objects.Turn) { k.work(ctx, r, decides, turn) }) })
	}
}

// work makes an attempt, and passes its result to run.
func (k *keeper) work(ctx context.Context, r result, decides bool, turn *objects.Turn) {
	leave := sync.OnceFunc(func() { k.working.Add(-1) })
	r.shelves, r.err = k.attempt(ctx, r.series.cluster, decides, func() {
		if turn.StepAside() {
			leave()
			wait.Wake(k.steppedAside)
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

func (k *keeper) offline(one *series) bool { return one.cluster != "" && k.deps.Offline(one.cluster) }

// attempt backs a cluster up to the destinations that answer and are due. If it wrote to all, the retries for a
// failing destination would push the older backups out of the others. With decides, all are due.
func (k *keeper) attempt(ctx context.Context, cluster string, decides bool, slow func()) (shelves map[int]shelf, failed error) {
	s, archive := k.subject.Load(), k.deps.Archive
	shelves = map[int]shelf{}
	list := func(i int) bool {
		began, d := time.Now(), archive.Destinations[i]
		found, _, err := d.scan(ctx, s.folderOf(cluster))
		if err != nil {
			failed = d.failure(err)
			return false
		}
		shelves[i] = shelfOf(s, began, found)
		return true
	}
	var due []Destination
	// The backup after a restore removes none, because the user may want to try an older one next.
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
		k.deps.Made(s.Key, b.ObjectBackup)
	}
	return shelves, cmp.Or(err, failed)
}

func (k *keeper) finish(ctx context.Context, r result) {
	one, pause := r.series, lookEvery
	one.running = false
	for i, listed := range r.shelves {
		k.shelve(ctx, one, i, listed)
	}
	switch {
	case r.err == nil:
		one.failures, one.failure = 0, nil
		one.triedFor = r.triedFor
	case model.CodeOf(r.err) != model.CodeThrottled:
		pause = min(lookEvery<<min(one.failures, 20), k.subject.Load().interval()/attemptsPerInterval)
		one.failures, one.failure = one.failures+1, r.err
		k.failed.Inc()
		k.deps.Archive.Logger.Warn("backup of objects failed, will retry", "deployment", k.key, "cluster", one.cluster, "after", pause, "err", r.err)
	}
	one.retryAt = time.Now().Add(pause)
}
