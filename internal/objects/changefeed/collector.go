package changefeed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

const (
	// pollsPerFile is how many times per Deps.FileInterval the collector checks which sites have reported writes. The
	// check reads only memory. The collector reads each site's changed objects, and stores them in the feed, a folder
	// of files at a backup destination.
	pollsPerFile = 12
	// pruneEvery is the time between two removals of expired feed files. compareEvery is the time between two checks of
	// a site's changes against its backups.
	pruneEvery, compareEvery = time.Hour, 24 * time.Hour
	// If one read of a site's changes has at most maxSharedBytes, it goes into the periodic file that all sites share.
	// No new read begins while maxPendingBytes are waiting to be written to that file.
	maxSharedBytes, maxPendingBytes = 256 << 10, 32 << 20
	// maxUnreadTime is how long the collector waits for a site's next report before it reads the site's changes anyway.
	maxUnreadTime = 2 * time.Minute
	// behindAfter is how long an online site's changes may go uncollected before the site is reported as lagging.
	behindAfter = 10 * time.Minute
	// maxMissedReads is how many times in a row a site may disconnect before we could read its changes. After that it
	// is reported as lagging.
	maxMissedReads = 3
	// The pause after a failure starts at one poll interval and doubles up to maxRetryDelay. If the site has no guard
	// (a sidecar in the data grid's pod) that can read changes, the pause is unsupportedRetryDelay.
	maxRetryDelay, unsupportedRetryDelay = 5 * time.Minute, time.Hour
)

// Deps holds the dependencies of a collector. All fields are required.
type Deps struct {
	// Key is the key of the deployment whose changes are collected.
	Key    string
	Logger *slog.Logger
	// FileInterval is the time between two files of the feed. Subject is called at each poll for the deployment's
	// current state, and returns nil while no changes are to be collected.
	FileInterval time.Duration
	Subject      func() *Subject
	IsOffline    func(cluster string) bool
	// WriteMarker returns the marker that a site last reported for a PersistentVolumeClaim, and the time of that
	// report. The marker changes whenever the data grid writes.
	WriteMarker func(cluster, claim string) (written string, at time.Time)
	// ReadSemaphore limits the concurrent reads of changes. BackupSemaphore limits the steps that work with backups:
	// those that begin or finalize an epoch (one unbroken write history of a site's volume).
	ReadSemaphore, BackupSemaphore objects.Semaphore
	// ClustersWithFinalBackup returns the clusters for which, since the previous call, a backup with the last writes of
	// an epoch may have been made. That happens when a restore replaces the objects, or when the unit leaves the
	// cluster.
	ClustersWithFinalBackup func() []string
	// LastReads brings the requests for last reads.
	LastReads <-chan LastRead
	// OnLossCheckDone is called when all ended epochs of a site have been checked for lost data. It is called before
	// ReportStatus reports that result.
	OnLossCheckDone func(cluster string)
	ReportStatus    func(Status)
	Warn            func(ctx context.Context, reason, text string)
	// DescribeError returns a description of err that is safe to show to users with the viewer role. cluster may be "".
	DescribeError func(err error, cluster string) string
}

// Subject is a snapshot of the deployment whose changes are collected. The collector gets a new one at each poll.
type Subject struct {
	Feed Feed
	// Clusters has the sorted sites that have objects.
	Clusters []string
	Units    []model.UnitStatus
	// KeptFrom is the start of the oldest day whose changes must stay.
	KeptFrom time.Time
	Backups  Backups
	// LeaderAhead is the result of the function with that name.
	LeaderAhead time.Duration
	// IsOptional means that changes are collected by default, and not at a user's request. A site whose guard can't
	// read changes is then not reported as lagging.
	IsOptional bool
}

// Backups does the work for which the collector needs the deployment's guards or backups. Package backup implements it.
type Backups interface {
	ReadChanges(ctx context.Context, cluster string, read *objects.ChangeRead) error
	// BeginEpoch starts a new epoch (one unbroken write history of a site's volume) with a full backup. FinalizeEpochs
	// does the work after an epoch has ended: it checks for lost data, and saves the epoch's last writes.
	BeginEpoch(context.Context, *Step) error
	FinalizeEpochs(context.Context, *Step) error
	// Expire removes the days of the feed before Subject.KeptFrom. Compare checks a site's collected changes against
	// its backups.
	Expire(context.Context)
	Compare(ctx context.Context, cluster string)
}

// collector writes the change feed of one deployment. Only the goroutine of Collect uses its fields, unless a field's
// comment says otherwise. pending holds the changes that were read but are not yet in a file. The collector updates a
// site's record together with pending, so the feed's index file, sites.json, never claims more changes than the files
// contain.
type collector struct {
	deps Deps
	// folder identifies the feed that sites and pending belong to.
	folder string
	sites  map[string]*source
	// retired lists the sites that no longer have a unit of the deployment. The slice is replaced, never modified.
	retired []string
	pending [][]byte
	size    int
	// fileAt, pruneAt and compareAt are when the next feed file, removal of old files, and check against backups are
	// due. unwritten is the error of the last attempt to write a file, or nil.
	fileAt, pruneAt, compareAt time.Time
	unwritten                  error
	writing                    bool
	// done receives the functions that background work hands back, to be run on the collector's goroutine.
	done chan func()
	work sync.WaitGroup
}

// source is the collector's state for one site.
type source struct {
	SiteRecord
	// written (see Deps.WriteMarker) and volumeID come from the report that the site's guard sidecar sent before the
	// last read of changes. readAt is when that read began.
	written, volumeID string
	readAt            time.Time
	grid              objects.CachedGrid
	// busy is true while a step runs for the site. awaitsFile means that the next step must wait until all pending
	// reads are stored in the feed's files.
	busy, awaitsFile bool
	// finalizeAt is when to call Backups.FinalizeEpochs, or zero. That call has its own retry delay, so that its
	// failures do not delay reads of changes.
	finalizeAt           time.Time
	failures             int
	retryAt, onlineSince time.Time
	// lastReadReady is set while a LastRead waits for its step, and closes its channel.
	lastReadReady func()
	// savedAt is the time up to which the site's changes are stored. If none are stored yet, it is when the collector
	// first saw the site.
	savedAt time.Time
	// missedReads counts how often the site has gone offline since savedAt last advanced.
	missedReads int
	isOnline    bool
	// seenWith identifies the unit, data grid process and volume that the unit record named at the last poll. isRefused
	// means that this data grid has no guard that can read changes.
	seenWith  string
	isRefused bool
}

func (c *collector) pollInterval() time.Duration { return c.deps.FileInterval / pollsPerFile }

// Collect writes the feed of a deployment until ctx ends.
func Collect(ctx context.Context, deps Deps) {
	c := &collector{deps: deps, done: make(chan func())}
	defer c.work.Wait()
	tick := time.NewTicker(c.pollInterval())
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case finish := <-c.done:
			finish()
		case request := <-deps.LastReads:
			c.takeLastRead(ctx, request)
		case <-tick.C:
			c.poll(ctx)
		}
	}
}

// runInBackground runs work in a new goroutine. The function that work returns then runs on the collector's own
// goroutine.
func (c *collector) runInBackground(ctx context.Context, work func() (finish func())) {
	c.work.Go(func() {
		finish := work()
		select {
		case c.done <- finish:
		case <-ctx.Done():
		}
	})
}

func (c *collector) poll(ctx context.Context) {
	s := c.deps.Subject()
	if s == nil {
		c.reportStatus(&Subject{})
		return
	}
	if c.folder != s.Feed.Folder && !c.writing { // a project move begins another feed
		c.folder, c.sites, c.pending, c.size, c.fileAt = s.Feed.Folder, map[string]*source{}, nil, 0, time.Time{}
		c.unwritten = errUnread
	}
	if c.folder != s.Feed.Folder {
		return
	}
	c.noteSites(s)
	isDue := !c.writing && !time.Now().Before(c.fileAt)
	switch {
	case errors.Is(c.unwritten, errUnread) && isDue:
		c.loadIndex(ctx, s.Feed)
	case isDue:
		c.writeFile(ctx, s.Feed)
	}
	if c.unwritten == nil {
		c.startSteps(ctx, s)
	}
	c.reportStatus(s)
}

// noteSites creates a record for each site as soon as its unit may serve calls, and records when a site no longer has a
// unit.
func (c *collector) noteSites(s *Subject) {
	now := time.Now().UTC().Truncate(time.Second)
	for _, cluster := range s.Clusters {
		if c.sites[cluster] == nil {
			c.sites[cluster] = &source{savedAt: time.Now()}
		}
	}
	hasUnit := make(map[string]bool, len(c.sites))
	for i := range s.Units {
		u := &s.Units[i]
		hasUnit[u.Cluster] = true
		if c.sites[u.Cluster] == nil && u.Volume != nil && plan.CouldServe(*u) {
			c.sites[u.Cluster] = &source{savedAt: time.Now()}
			c.sites[u.Cluster].Since = s.agreed(earlier(u.LastTransitionTime.UTC().Truncate(time.Second), now))
		}
	}
	c.retired = nil
	for cluster, site := range c.sites {
		if hasUnit[cluster] || cluster == "" {
			site.LeftAt = time.Time{}
			continue
		}
		site.LeftAt, c.retired = cmp.Or(site.LeftAt, now), append(c.retired, cluster)
	}
}

// errUnread is the value of collector.unwritten until sites.json has been read, which tells the collector where to
// continue.
var errUnread = errors.New("the feed is not read yet")

func (c *collector) loadIndex(ctx context.Context, f Feed) {
	c.writing = true
	c.runInBackground(ctx, func() func() {
		index, err := f.ReadIndex(ctx)
		if err != nil {
			c.deps.Logger.Warn("cannot read how far the changes reach", "deployment", c.deps.Key, "err", err)
		}
		return func() {
			c.writing, c.fileAt = false, time.Now().Add(f.FileInterval)
			c.pruneAt, c.compareAt = time.Now().Add(maxRetryDelay), time.Now().Add(pruneEvery)
			if err != nil && !errors.Is(err, errDamagedIndex) { // then each site begins a new epoch
				c.unwritten = errors.Join(err, errUnread)
				return
			}
			c.unwritten = nil
			for cluster, record := range index.Sites {
				c.sites[cluster] = &source{SiteRecord: record, savedAt: cmp.Or(record.LastRead(), time.Now())}
				if slices.ContainsFunc(record.EndedEpochs, EndedEpoch.mayNeedFinalizing) {
					c.sites[cluster].finalizeAt = time.Now()
				}
			}
		}
	})
}

// writeFile stores the pending reads in a new feed file. It then writes sites.json with the site records as they were
// after exactly those reads.
func (c *collector) writeFile(ctx context.Context, f Feed) {
	index, reads := Index{feedFormat, map[string]SiteRecord{}}, c.pending
	var waiting []*source
	for cluster, site := range c.sites {
		index.Sites[cluster] = site.SiteRecord
		if site.awaitsFile {
			waiting = append(waiting, site)
		}
	}
	text, _ := json.Marshal(index) // it always encodes
	c.writing, c.fileAt = true, time.Now().Add(f.FileInterval-c.pollInterval()/2)
	hasWorked := c.unwritten == nil
	c.runInBackground(ctx, func() func() {
		var err error
		if len(reads) > 0 {
			err = f.putFile(ctx, "", func(w io.Writer) error {
				_, err := w.Write(slices.Concat(reads...))
				return err
			})
		}
		hasFile := err == nil
		if hasFile {
			err = f.Storage.Put(ctx, indexName, append(text, '\n'))
		}
		if err != nil && ctx.Err() == nil {
			c.deps.Logger.Warn("cannot store changes, will retry", "deployment", c.deps.Key, "err", err)
			if hasFile && hasWorked {
				c.deps.Warn(ctx, model.ReasonChangesStopped, "the sites keep their changes until "+indexName+" can be replaced: "+c.deps.DescribeError(err, ""))
			}
		}
		return func() {
			c.writing, c.unwritten = false, err
			for cluster, record := range index.Sites {
				if site := c.sites[cluster]; err == nil && !record.CompleteUntil.IsZero() && !record.LastRead().Equal(site.savedAt) {
					site.savedAt, site.missedReads = record.LastRead(), 0
				}
			}
			for i := 0; hasFile && i < len(reads); i++ {
				c.size, c.pending[0], c.pending = c.size-len(c.pending[0]), nil, c.pending[1:]
			}
			for i := 0; err == nil && i < len(waiting); i++ {
				waiting[i].awaitsFile = false
			}
		}
	})
}

// prune forgets old epochs, and starts the removal of the feed's expired days.
func (c *collector) prune(ctx context.Context, s *Subject) {
	for _, site := range c.sites {
		if !site.busy {
			site.EndedEpochs = slices.DeleteFunc(site.EndedEpochs, func(e EndedEpoch) bool {
				return !e.NeedsLossCheck && e.CompleteUntil.Before(s.KeptFrom) && e.GapUntil.Before(s.KeptFrom)
			})
		}
	}
	c.work.Go(func() { s.Backups.Expire(ctx) })
}
