package changefeed

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Step is one piece of a collector's work for one site: reading its changed objects, beginning an epoch (one unbroken
// write history of the site's volume), or finalizing ended epochs. If the step succeeds, the epochs in Record replace
// those in the site's record.
type Step struct {
	Cluster string
	Record  SiteRecord
	// OnSlow is called when a transfer spends most of its time waiting for the site.
	OnSlow func()
	// RetiredSites lists the sites that no longer have a unit of the deployment. It is set only for Backups.BeginEpoch.
	RetiredSites []string
	// VolumeID is the volume id from the last answer of the site's guard (a sidecar in the data grid's pod).
	VolumeID string
	// NeedsFinalizing means that Backups.FinalizeEpochs has more work to do. AwaitsRestore means that this work must
	// wait for a restore.
	NeedsFinalizing, AwaitsRestore bool

	subject      *Subject
	isFinalizing bool
	// onAwaitingEnd is set in a last read; see objects.ChangeRead.OnAwaitingEnd.
	onAwaitingEnd func()
	// lines holds the changes that go into the next periodic file, which all sites share. The step sets grid, readAt
	// and written when it contacts the guard; the collector then copies them to the fields of the same names in its
	// source for the site.
	lines   []byte
	grid    objects.CachedGrid
	readAt  time.Time
	written string
}

// RequestChanges sends a request for changes to the site's guard, and returns the position that the answer reaches.
func (j *Step) RequestChanges(ctx context.Context, read objects.ChangeRead) (objects.Position, error) {
	began := time.Now()
	read.Grid = j.grid
	read.OnSlow, read.OnAwaitingEnd = j.OnSlow, j.onAwaitingEnd
	err := j.subject.Backups.ReadChanges(ctx, j.Cluster, &read)
	j.readAt = cmp.Or(read.GridEndedAt, began)
	j.grid, j.written, j.VolumeID = read.Grid, read.WriteMarker, read.VolumeID
	return read.ReachedPosition, err
}

// read is the step that collects a site's changes since the last read. If the volume no longer continues the epoch, it
// records the epoch as ended.
func read(ctx context.Context, j *Step) error {
	reached, err := j.CollectSince(ctx, j.Record.EpochRecord)
	if errors.Is(err, objects.ErrEpochEnded) {
		j.Record.EndedEpochs = append(j.Record.EndedEpochs, EndedEpoch{j.Record.EpochRecord, time.Now().UTC().Truncate(time.Second), true})
		j.Record.EpochRecord = EpochRecord{}
		return nil
	}
	j.Record.Position = reached
	j.Complete(&j.Record.EpochRecord, j.readAt)
	return err
}

// CollectSince reads the site's changes after from. It keeps a small result in j.lines for the next periodic file, and
// stores a large result in a feed file of its own.
func (j *Step) CollectSince(ctx context.Context, from EpochRecord) (reached objects.Position, _ error) {
	f := j.subject.Feed
	err := f.Storage.Spool(func(w io.Writer) (err error) {
		reached, err = j.RequestChanges(ctx, objects.ChangeRead{From: from.Position, OnChange: func(c objects.Change) error {
			c.ReadAt, c.PreviousReadAt = j.subject.agreed(c.ReadAt), from.CompleteUntil
			return writeLine(w, j.Cluster, from.Epoch, c, false)
		}})
		return err
	}, func(lines *io.SectionReader) (err error) {
		if lines.Size() <= maxSharedBytes {
			j.lines, err = io.ReadAll(lines)
			return err
		}
		return f.putFile(ctx, "@"+j.Cluster, func(w io.Writer) error {
			_, err := io.Copy(w, lines)
			return err
		})
	})
	return reached, err
}

func (c *collector) startSteps(ctx context.Context, s *Subject) {
	for _, cluster := range c.deps.ClustersWithFinalBackup() {
		if site := c.sites[cluster]; site != nil {
			site.finalizeAt = time.Now()
		}
	}
	units := grids.ServingUnits(s.Units)
	var toRead []*Step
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
		_, runs := slices.BinarySearch(s.Clusters, cluster)
		job := &Step{subject: s, Cluster: cluster, Record: site.SiteRecord, grid: site.grid}
		job.Record.EndedEpochs = slices.Clone(site.EndedEpochs)
		switch {
		case site.lastReadReady != nil && !runs: // the unit has not waited any longer
			site.lastReadReady = nil
		case site.lastReadReady != nil:
			c.startStep(ctx, site, job, c.deps.ReadSemaphore, 0, readLast(site.lastReadReady))
			site.lastReadReady = nil
		case !site.finalizeAt.IsZero() && !time.Now().Before(site.finalizeAt):
			site.finalizeAt, job.isFinalizing = time.Time{}, true
			c.startStep(ctx, site, job, c.deps.BackupSemaphore, 0, s.Backups.FinalizeEpochs)
		case !runs || c.deps.IsOffline(cluster) || time.Now().Before(site.retryAt):
		case site.Epoch == "":
			job.RetiredSites = c.retired
			c.startStep(ctx, site, job, c.deps.BackupSemaphore, 0, s.Backups.BeginEpoch)
		case c.hasNews(s, site, cluster, claim) && c.size < maxPendingBytes:
			toRead = append(toRead, job)
		}
	}
	// Each running read holds 1 MiB, so spread the starts of the reads evenly over the poll interval.
	for i, job := range toRead {
		c.startStep(ctx, c.sites[job.Cluster], job, c.deps.ReadSemaphore, c.pollInterval()*time.Duration(i)/time.Duration(len(toRead)), read)
	}
	if time.Now().After(c.pruneAt) {
		c.pruneAt = time.Now().Add(pruneEvery)
		c.prune(ctx, s)
	}
	if time.Now().After(c.compareAt) && len(s.Clusters) > 0 {
		c.compareAt = time.Now().Add(compareEvery)
		drawn := s.Clusters[rand.N(len(s.Clusters))] //nolint:gosec // no secret
		c.work.Go(func() { s.Backups.Compare(ctx, drawn) })
	}
}

// hasNews reports whether a site's changes must be read. The site's last report has a marker that changes whenever the
// data grid writes. If it shows no new writes, hasNews advances CompleteUntil to the time of that report.
func (c *collector) hasNews(s *Subject, site *source, cluster, claim string) bool {
	written, at := c.deps.WriteMarker(cluster, claim)
	switch {
	case site.readAt.IsZero(), site.failures > 0:
		return true
	case !at.After(site.readAt): // no report has come since
		return time.Since(site.readAt) > maxUnreadTime
	case written == "" || written != site.written:
		return true
	}
	s.complete(&site.EpochRecord, at)
	return false
}

func (c *collector) startStep(ctx context.Context, site *source, job *Step, turns objects.Semaphore, after time.Duration, step func(context.Context, *Step) error) {
	site.busy = true
	c.runInBackground(ctx, func() func() {
		err := context.Canceled
		if wait.For(ctx, after) {
			if turn := turns.Acquire(ctx); turn != nil {
				defer turn.Release()
				job.OnSlow = func() { turn.YieldSlot() }
				err = step(ctx, job)
			}
		}
		return func() {
			site.busy, site.grid = false, job.grid
			if c.sites[job.Cluster] == site && ctx.Err() == nil {
				c.finishStep(site, job, err)
			}
		}
	})
}

func (c *collector) finishStep(site *source, job *Step, err error) {
	if err != nil && job.isFinalizing {
		site.finalizeAt = time.Now().Add(maxRetryDelay)
		c.deps.Logger.Warn("cannot save the end of a volume's changes, will retry", "deployment", c.deps.Key, "cluster", job.Cluster, "err", err)
		return
	}
	if err != nil {
		pause := min(c.pollInterval()<<min(site.failures, 10), maxRetryDelay)
		if errors.Is(err, objects.ErrChangesUnsupported) {
			pause, site.isRefused = unsupportedRetryDelay, true
		}
		site.failures, site.retryAt, site.LastError = site.failures+1, time.Now().Add(pause), c.deps.DescribeError(err, job.Cluster)
		c.deps.Logger.Warn("cannot collect changes, will retry", "deployment", c.deps.Key, "cluster", job.Cluster, "after", pause, "err", err)
		return
	}
	hasEnded := site.Epoch != "" && job.Record.Epoch == ""
	if site.Epoch != job.Record.Epoch { // a merge reads the files and sites.json, and a person may wait for it
		c.fileAt = time.Time{}
	}
	if job.onAwaitingEnd != nil { // the unit's record may outlast its pod, and no further read must fail meanwhile
		c.fileAt, site.retryAt = time.Time{}, time.Now().Add(c.deps.FileInterval)
	}
	switch {
	case job.AwaitsRestore:
		site.finalizeAt = time.Now().Add(2 * c.pollInterval()) // the look between the two may read
	case hasEnded, job.NeedsFinalizing:
		site.finalizeAt = time.Now()
	}
	if site.HasPendingLossCheck() && !job.Record.HasPendingLossCheck() {
		c.deps.OnLossCheckDone(job.Cluster) // the keeper must know the losses before it learns of the decision
	}
	site.EpochRecord, site.EndedEpochs = job.Record.EpochRecord, job.Record.EndedEpochs
	site.awaitsFile = hasEnded
	if !job.isFinalizing {
		site.readAt, site.written, site.failures, site.LastError = job.readAt, job.written, 0, ""
		site.volumeID = job.VolumeID
	}
	if len(job.lines) > 0 {
		c.pending, c.size = append(c.pending, job.lines), c.size+len(job.lines)
	}
}
