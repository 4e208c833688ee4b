package objectbackups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// looksPerFile is how often a collector looks for sites that have reported writes. Such a look reads only memory.
	looksPerFile = 12
	// readsAtOnce is how many reads of changes work at a time, for all deployments.
	readsAtOnce = 32
	// A read of up to mostSharedBytes goes into the minute's file. No read begins while that has mostPendingBytes.
	mostSharedBytes, mostPendingBytes = 256 << 10, 32 << 20
	// longestUnread is how long a site may go without a report before it is read all the same.
	longestUnread = 2 * time.Minute
	// behindAfter is how long an online site may lack a read before it needs attention.
	behindAfter = 10 * time.Minute
	// mostVainVisits is how often a site may go offline without a read before the same holds.
	mostVainVisits = 3
	// The pause after a failure doubles from one look to longestPause, and to longestRefusal without a guard.
	longestPause, longestRefusal = 5 * time.Minute, time.Hour
)

// collector writes the feed of one deployment. Only run uses its fields, unless they say otherwise. It changes a
// site's record together with pending, so sites.json never claims more than the files have.
type collector struct {
	*keeper
	// folder is Subject.folder of the feed that sites and pending belong to.
	folder string
	sites  map[string]*source
	// retired has those of sites that have left. It is replaced, never changed.
	retired []string
	pending [][]byte
	size    int
	// fileAt is the time of the next file. unwritten is why the last one has failed, or nil.
	fileAt, pruneAt, compareAt time.Time
	unwritten                  error
	writing                    bool
	// done gets what is to be done here when some work has ended.
	done chan func()
	work sync.WaitGroup
}

// source is a site of the feed.
type source struct {
	siteRecord
	// written and volumeID are from the guard's report before the last read, and readAt is when that read began.
	written, volumeID string
	readAt            time.Time
	grid              objects.KnownGrid
	// awaitsFile means that the next step needs the files to have all reads.
	busy, awaitsFile bool
	// tidyAt is the time for siteJob.tidy, or zero. Its failures have their own pause, so that they hold up no read.
	tidyAt               time.Time
	failures             int
	retryAt, onlineSince time.Time
	// savedAt is how far the stored files reach, or when the collector met a site of which they have nothing.
	savedAt time.Time
	// vainVisits counts how often the site has gone offline since savedAt has last moved.
	vainVisits int
	isOnline   bool
	// seenWith is the data grid that the unit's record named at the last look. isRefused means that it lacks a guard for changes.
	seenWith  string
	isRefused bool
}

// fileEvery returns the time between two files of the feed. Like the reports of the sites, it follows the probes, so
// it is a minute by default, and less in a dev node.
func (a *Archive) fileEvery() time.Duration { return min(time.Minute, 20*a.ProbeEvery) }

func (d *Deps) collectEvery() time.Duration { return d.Archive.fileEvery() / looksPerFile }

// collect runs the collector of a keeper until ctx ends.
func (k *keeper) collect(ctx context.Context) {
	c := &collector{keeper: k, done: make(chan func())}
	defer c.work.Wait()
	tick := time.NewTicker(c.deps.collectEvery())
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case finish := <-c.done:
			finish()
		case <-tick.C:
			c.look(ctx)
		}
	}
}

// aside runs work, and then what that returns, in the collector's own goroutine.
func (c *collector) aside(ctx context.Context, work func() (finish func())) {
	c.work.Go(func() {
		finish := work()
		select {
		case c.done <- finish:
		case <-ctx.Done():
		}
	})
}

func (c *collector) look(ctx context.Context) {
	s := c.subject.Load()
	if !s.Backup.Changes || c.deps.Archive.Configured() != nil {
		c.judgeLag(nil)
		return
	}
	if c.folder != s.folder() && !c.writing { // a project move begins another feed
		c.folder, c.sites, c.pending, c.size, c.fileAt = s.folder(), map[string]*source{}, nil, 0, time.Time{}
		c.unwritten = errUnread
	}
	if c.folder != s.folder() {
		return
	}
	f, clusters := c.deps.Archive.feedOf(c.folder), s.Clusters()
	c.noteSites(s, clusters)
	isDue := !c.writing && !time.Now().Before(c.fileAt)
	switch {
	case errors.Is(c.unwritten, errUnread) && isDue:
		c.readIndex(ctx, f)
	case isDue:
		c.writeFile(ctx, f)
	}
	if c.unwritten == nil {
		c.startSteps(ctx, s, f, clusters)
	}
	c.judgeLag(clusters)
}

// noteSites gives each site a record as soon as it may sell, and notes when it has left.
func (c *collector) noteSites(s *Subject, clusters []string) {
	now := time.Now().UTC().Truncate(time.Second)
	for _, cluster := range clusters {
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
			c.sites[u.Cluster].Since = earlier(u.LastTransitionTime.UTC().Truncate(time.Second), now)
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

// errUnread is in collector.unwritten until the collector knows where to go on.
var errUnread = errors.New("the feed is not read yet")

func (c *collector) readIndex(ctx context.Context, f feed) {
	c.writing = true
	c.aside(ctx, func() func() {
		index, err := f.readIndex(ctx)
		if err != nil {
			f.Logger.Warn("cannot read how far the changes reach", "deployment", c.key, "err", err)
		}
		return func() {
			c.writing, c.fileAt = false, time.Now().Add(f.fileEvery())
			c.pruneAt, c.compareAt = time.Now().Add(longestPause), time.Now().Add(listEvery)
			if err != nil && !errors.Is(err, errDamagedIndex) { // then each site begins a new epoch
				c.unwritten = errors.Join(err, errUnread)
				return
			}
			c.unwritten = nil
			for cluster, record := range index.Sites {
				c.sites[cluster] = &source{siteRecord: record, savedAt: cmp.Or(record.CompleteUntil, time.Now())}
				if slices.ContainsFunc(record.Ended, endedEpoch.mayNeedTidying) {
					c.sites[cluster].tidyAt = time.Now()
				}
			}
		}
	})
}

// writeFile stores the pending reads, and then the records as they were with those reads.
func (c *collector) writeFile(ctx context.Context, f feed) {
	index, reads := feedIndex{feedFormat, map[string]siteRecord{}}, c.pending
	var waiting []*source
	for cluster, site := range c.sites {
		index.Sites[cluster] = site.siteRecord
		if site.awaitsFile {
			waiting = append(waiting, site)
		}
	}
	text, _ := json.Marshal(index) // it always encodes
	c.writing, c.fileAt = true, time.Now().Add(f.fileEvery()-c.deps.collectEvery()/2)
	hasWorked := c.unwritten == nil
	c.aside(ctx, func() func() {
		var err error
		if len(reads) > 0 {
			err = f.putFile(ctx, "", func(w io.Writer) error {
				_, err := w.Write(slices.Concat(reads...))
				return err
			})
		}
		hasFile := err == nil
		if hasFile {
			err = f.putIndex(ctx, append(text, '\n'))
		}
		if err != nil && ctx.Err() == nil {
			f.Logger.Warn("cannot store changes, will retry", "deployment", c.key, "err", err)
			if hasFile && hasWorked {
				f.tell(ctx, c.key, "", model.EventWarning, model.ReasonChangesStopped, "the sites keep their changes until "+indexName+" can be replaced: "+MessageOf(err))
			}
		}
		return func() {
			c.writing, c.unwritten = false, err
			for cluster, record := range index.Sites {
				if site := c.sites[cluster]; err == nil && !record.CompleteUntil.IsZero() && !record.CompleteUntil.Equal(site.savedAt) {
					site.savedAt, site.vainVisits = record.CompleteUntil, 0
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

func (c *collector) startSteps(ctx context.Context, s *Subject, f feed, clusters []string) {
	for _, cluster := range c.takeLastBackups() {
		if site := c.sites[cluster]; site != nil {
			site.tidyAt = time.Now()
		}
	}
	units := grids.ServingUnits(s.Units)
	var toRead []*siteJob
	for cluster, site := range c.sites {
		unit, claim := units[cluster], ""
		if unit.Volume != nil {
			claim = unit.LiveClaim()
		}
		if site.busy || site.awaitsFile {
			continue
		}
		if grid := unit.ID + unit.GridPod + unit.VolumeID; grid != site.seenWith { // it may have another disk, or another guard
			site.seenWith, site.isRefused = grid, false
			site.retryAt, site.readAt = time.Time{}, time.Time{}
		}
		_, runs := slices.BinarySearch(clusters, cluster)
		job := &siteJob{feed: f, deps: &c.deps, subject: s, cluster: cluster, record: site.siteRecord, grid: site.grid}
		job.record.Ended = slices.Clone(site.Ended)
		switch {
		case !site.tidyAt.IsZero() && !time.Now().Before(site.tidyAt):
			site.tidyAt = time.Time{}
			c.startStep(ctx, site, job, c.backingUp, 0, job.tidy)
		case !runs || c.deps.Offline(cluster) || time.Now().Before(site.retryAt):
		case site.Epoch == "":
			job.retired = c.retired
			c.startStep(ctx, site, job, c.backingUp, 0, job.begin)
		case site.hasNews(c.deps.Written(cluster, claim)) && c.size < mostPendingBytes:
			toRead = append(toRead, job)
		}
	}
	// Each running read holds 1 MiB, so they begin evenly until the next look.
	for i, job := range toRead {
		c.startStep(ctx, c.sites[job.cluster], job, c.reading, c.deps.collectEvery()*time.Duration(i)/time.Duration(len(toRead)), job.read)
	}
	if time.Now().After(c.pruneAt) {
		c.pruneAt = time.Now().Add(listEvery)
		c.prune(ctx, s)
	}
	if time.Now().After(c.compareAt) && len(clusters) > 0 {
		c.compareAt = time.Now().Add(compareEvery)
		c.compareDrawn(ctx, s, f, clusters)
	}
}

// hasNews takes a site's last report, and says whether the site must be read. Otherwise the feed is whole until then.
func (site *source) hasNews(written string, at time.Time) bool {
	switch {
	case site.readAt.IsZero(), site.failures > 0:
		return true
	case !at.After(site.readAt): // no report has come since
		return time.Since(site.readAt) > longestUnread
	case written == "" || written != site.written:
		return true
	}
	site.CompleteUntil = at.UTC().Truncate(time.Second)
	return false
}

func (c *collector) startStep(ctx context.Context, site *source, job *siteJob, turns objects.Turns, after time.Duration, step func(context.Context) error) {
	site.busy = true
	c.aside(ctx, func() func() {
		err := context.Canceled
		if wait.For(ctx, after) {
			inTurn(ctx, turns, func(turn *objects.Turn) {
				job.slow = func() { turn.StepAside() }
				err = step(ctx)
			})
		}
		return func() {
			site.busy, site.grid = false, job.grid
			if c.sites[job.cluster] == site && ctx.Err() == nil {
				c.finishStep(site, job, err)
			}
		}
	})
}

func (c *collector) finishStep(site *source, job *siteJob, err error) {
	if err != nil && job.isTidying {
		site.tidyAt = time.Now().Add(longestPause)
		job.Logger.Warn("cannot save the end of a volume's changes, will retry", "deployment", c.key, "cluster", job.cluster, "err", err)
		return
	}
	if err != nil {
		pause := min(c.deps.collectEvery()<<min(site.failures, 10), longestPause)
		if errors.Is(err, objects.ErrNoChanges) {
			pause, site.isRefused = longestRefusal, true
		}
		site.failures, site.retryAt, site.NotCollected = site.failures+1, time.Now().Add(pause), withoutCluster(MessageOf(err), job.cluster)
		job.Logger.Warn("cannot collect changes, will retry", "deployment", c.key, "cluster", job.cluster, "after", pause, "err", err)
		return
	}
	hasEnded := site.Epoch != "" && job.record.Epoch == ""
	if site.Epoch != job.record.Epoch { // a merge reads the files and sites.json, and a person may wait for it
		c.fileAt = time.Time{}
	}
	switch {
	case job.awaitsRestore:
		site.tidyAt = time.Now().Add(2 * c.deps.collectEvery()) // the look between the two may read
	case hasEnded, job.tidiesOn:
		site.tidyAt = time.Now()
	}
	if site.isUndecided() && !job.record.isUndecided() {
		c.listAgain(c.key, job.cluster, 0) // the keeper must know the losses before it learns of the decision
	}
	site.epochRecord, site.Ended = job.record.epochRecord, job.record.Ended
	site.awaitsFile = hasEnded
	if !job.isTidying {
		site.readAt, site.written, site.failures, site.NotCollected = job.readAt, job.written, 0, ""
		site.volumeID = job.volumeID
	}
	if len(job.lines) > 0 {
		c.pending, c.size = append(c.pending, job.lines), c.size+len(job.lines)
	}
}

// judgeLag passes on how far each site is saved and decided, and which online sites are behind.
func (c *collector) judgeLag(clusters []string) {
	saved, behind := map[string]time.Time{}, map[string]string{}
	decided := make(map[string]string, len(c.sites))
	for cluster, site := range c.sites {
		if !site.isRefused {
			decided[cluster] = site.decidedVolume()
		}
		_, runs := slices.BinarySearch(clusters, cluster)
		site.noteLink(runs, cluster == "" || !c.deps.Offline(cluster))
		if runs {
			saved[cluster] = site.savedAt
		}
		why := site.NotCollected
		if c.unwritten != nil {
			why = MessageOf(c.unwritten)
		}
		switch {
		case time.Since(site.savedAt) < behindAfter:
		case time.Since(site.onlineSince) >= behindAfter:
			behind[cluster] = "its changes are not collected: " + cmp.Or(why, "the transfer takes long, or waits for its turn")
		case site.vainVisits >= mostVainVisits:
			behind[cluster] = "its changes are not collected: it is online only for moments"
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.saved, c.behind = saved, behind
	if !maps.Equal(decided, c.decided) {
		c.decided = decided
		wait.Wake(c.wasTouched)
	}
}

// noteLink notes whether the class runs at the site, and whether that answers.
func (site *source) noteLink(runs, isOnline bool) {
	if !runs {
		site.vainVisits = 0
	} else if site.isOnline && !isOnline {
		site.vainVisits++
	}
	site.isOnline = runs && isOnline
	if !site.isOnline || site.onlineSince.IsZero() {
		site.onlineSince = time.Now()
	}
}

// decidedVolume returns the volume that was read last, or "" if it is not known yet whether that follows a loss.
func (site *source) decidedVolume() string {
	if site.Epoch == "" || site.isUndecided() {
		return ""
	}
	return site.volumeID
}

// takeLastBackups returns the clusters that may have got a backup of the kind replaced or left.
func (c *collector) takeLastBackups() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer clear(c.mayHaveLast)
	return slices.Collect(maps.Keys(c.mayHaveLast))
}
