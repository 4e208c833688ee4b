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
	// looksPerFile is how often a collector looks for sites that have reported writes. Such a look reads only memory.
	looksPerFile = 12
	// pruneEvery is the time between two removals of old files, and compareEvery that between two comparisons.
	pruneEvery, compareEvery = time.Hour, 24 * time.Hour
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

// Deps of a collector; all are required.
type Deps struct {
	Key    string
	Logger *slog.Logger
	// Every is Feed.Every. Subject is asked at each look, and returns nil while nothing is to be collected.
	Every   time.Duration
	Subject func() *Subject
	Offline func(cluster string) bool
	Written func(cluster, claim string) (written string, at time.Time)
	// Reading limits the reads, and BackingUp the other steps.
	Reading, BackingUp objects.Turns
	// LastBackups returns the clusters that may have got a last backup of an epoch since the previous call.
	LastBackups func() []string
	// Decided is told when the leader knows all losses of a site, before Report is.
	Decided func(cluster string)
	Report  func(Status)
	Warn    func(ctx context.Context, reason, text string)
	// Describe returns a text for viewers. cluster may be "".
	Describe func(err error, cluster string) string
}

// Subject is a deployment at one look.
type Subject struct {
	Feed Feed
	// Clusters has the sorted sites that have objects.
	Clusters []string
	Units    []model.UnitStatus
	// KeptFrom is the start of the oldest day whose changes must stay.
	KeptFrom time.Time
	Backups  Backups
	// IsOptional means that nobody has asked for the changes, so a site whose guard can't give them is not behind.
	IsOptional bool
}

// Backups does the work that needs the guards or the backups of a Subject.
type Backups interface {
	Ask(ctx context.Context, cluster string, read *objects.ChangeRead) error
	// Begin starts an epoch, and Tidy does the work that follows the end of one.
	Begin(context.Context, *Step) error
	Tidy(context.Context, *Step) error
	// Expire removes the days before KeptFrom. Compare checks the changes of a site against its backups.
	Expire(context.Context)
	Compare(ctx context.Context, cluster string)
}

// collector writes the feed of one deployment. Only Collect uses its fields, unless they say otherwise. It changes a
// site's record together with pending, so sites.json never claims more than the files have.
type collector struct {
	deps Deps
	// folder is that of the feed that sites and pending belong to.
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
	SiteRecord
	// written and volumeID are from the guard's report before the last read, and readAt is when that read began.
	written, volumeID string
	readAt            time.Time
	grid              objects.KnownGrid
	// awaitsFile means that the next step needs the files to have all reads.
	busy, awaitsFile bool
	// tidyAt is the time for Backups.Tidy, or zero. Its failures have their own pause, so that they hold up no read.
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

func (c *collector) lookEvery() time.Duration { return c.deps.Every / looksPerFile }

// Collect writes the feed of a deployment until ctx ends.
func Collect(ctx context.Context, deps Deps) {
	c := &collector{deps: deps, done: make(chan func())}
	defer c.work.Wait()
	tick := time.NewTicker(c.lookEvery())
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
	s := c.deps.Subject()
	if s == nil {
		c.judgeLag(&Subject{})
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
	c.judgeLag(s)
}

// noteSites gives each site a record as soon as it may sell, and notes when it has left.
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

func (c *collector) loadIndex(ctx context.Context, f Feed) {
	c.writing = true
	c.aside(ctx, func() func() {
		index, err := f.ReadIndex(ctx)
		if err != nil {
			c.deps.Logger.Warn("cannot read how far the changes reach", "deployment", c.deps.Key, "err", err)
		}
		return func() {
			c.writing, c.fileAt = false, time.Now().Add(f.Every)
			c.pruneAt, c.compareAt = time.Now().Add(longestPause), time.Now().Add(pruneEvery)
			if err != nil && !errors.Is(err, errDamagedIndex) { // then each site begins a new epoch
				c.unwritten = errors.Join(err, errUnread)
				return
			}
			c.unwritten = nil
			for cluster, record := range index.Sites {
				c.sites[cluster] = &source{SiteRecord: record, savedAt: cmp.Or(record.CompleteUntil, time.Now())}
				if slices.ContainsFunc(record.Ended, EndedEpoch.mayNeedTidying) {
					c.sites[cluster].tidyAt = time.Now()
				}
			}
		}
	})
}

// writeFile stores the pending reads, and then the records as they were with those reads.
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
	c.writing, c.fileAt = true, time.Now().Add(f.Every-c.lookEvery()/2)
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
			err = f.Place.Put(ctx, indexName, append(text, '\n'))
		}
		if err != nil && ctx.Err() == nil {
			c.deps.Logger.Warn("cannot store changes, will retry", "deployment", c.deps.Key, "err", err)
			if hasFile && hasWorked {
				c.deps.Warn(ctx, model.ReasonChangesStopped, "the sites keep their changes until "+indexName+" can be replaced: "+c.deps.Describe(err, ""))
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

// prune forgets old epochs, and has the days of the feed removed that have expired.
func (c *collector) prune(ctx context.Context, s *Subject) {
	for _, site := range c.sites {
		if !site.busy {
			site.Ended = slices.DeleteFunc(site.Ended, func(e EndedEpoch) bool {
				return !e.Unsaved && e.CompleteUntil.Before(s.KeptFrom) && e.GapUntil.Before(s.KeptFrom)
			})
		}
	}
	c.work.Go(func() { s.Backups.Expire(ctx) })
}
