package changefeed

import (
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

// Step is one piece of a collector's work for one site. If it succeeds, the epochs of Record replace the site's.
type Step struct {
	Cluster string
	Record  SiteRecord
	// Slow is objects.Output.Slow.
	Slow func()
	// Retired has the sites that have left, for Backups.Begin.
	Retired []string
	// VolumeID is from the guard's last answer.
	VolumeID string
	// TidiesOn means that Backups.Tidy has more to do, and AwaitsRestore that it must wait first.
	TidiesOn, AwaitsRestore bool

	subject   *Subject
	isTidying bool
	// lines are for the minute's file. The next fields are those of source, after a step that has asked the guard.
	lines   []byte
	grid    objects.KnownGrid
	readAt  time.Time
	written string
}

// Ask sends a read to the guard of the site.
func (j *Step) Ask(ctx context.Context, read objects.ChangeRead) (objects.Position, error) {
	read.Grid, read.Slow, j.readAt = j.grid, j.Slow, time.Now()
	err := j.subject.Backups.Ask(ctx, j.Cluster, &read)
	j.grid, j.written, j.VolumeID = read.Grid, read.Written, read.VolumeID
	return read.Reached, err
}

// read takes the changes since the last read.
func read(ctx context.Context, j *Step) error {
	reached, err := j.ReadFrom(ctx, j.Record.EpochRecord)
	if errors.Is(err, objects.ErrEpochEnded) {
		j.Record.Ended = append(j.Record.Ended, EndedEpoch{j.Record.EpochRecord, time.Now().UTC().Truncate(time.Second), true})
		j.Record.EpochRecord = EpochRecord{}
		return nil
	}
	j.Record.EpochRecord = EpochRecord{reached, j.readAt.UTC().Truncate(time.Second)}
	return err
}

// ReadFrom puts the changes since a record into lines, or into a file of their own.
func (j *Step) ReadFrom(ctx context.Context, from EpochRecord) (reached objects.Position, _ error) {
	f := j.subject.Feed
	err := f.Place.Spool(func(w io.Writer) (err error) {
		reached, err = j.Ask(ctx, objects.ChangeRead{From: from.Position, Each: func(c objects.Change) error {
			c.Since = from.CompleteUntil
			return writeLine(w, j.Cluster, from.Epoch, c, false)
		}})
		return err
	}, func(lines *io.SectionReader) (err error) {
		if lines.Size() <= mostSharedBytes {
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
	for _, cluster := range c.deps.LastBackups() {
		if site := c.sites[cluster]; site != nil {
			site.tidyAt = time.Now()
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
		job.Record.Ended = slices.Clone(site.Ended)
		switch {
		case !site.tidyAt.IsZero() && !time.Now().Before(site.tidyAt):
			site.tidyAt, job.isTidying = time.Time{}, true
			c.startStep(ctx, site, job, c.deps.BackingUp, 0, s.Backups.Tidy)
		case !runs || c.deps.Offline(cluster) || time.Now().Before(site.retryAt):
		case site.Epoch == "":
			job.Retired = c.retired
			c.startStep(ctx, site, job, c.deps.BackingUp, 0, s.Backups.Begin)
		case site.hasNews(c.deps.Written(cluster, claim)) && c.size < mostPendingBytes:
			toRead = append(toRead, job)
		}
	}
	// Each running read holds 1 MiB, so they begin evenly until the next look.
	for i, job := range toRead {
		c.startStep(ctx, c.sites[job.Cluster], job, c.deps.Reading, c.lookEvery()*time.Duration(i)/time.Duration(len(toRead)), read)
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

func (c *collector) startStep(ctx context.Context, site *source, job *Step, turns objects.Turns, after time.Duration, step func(context.Context, *Step) error) {
	site.busy = true
	c.aside(ctx, func() func() {
		err := context.Canceled
		if wait.For(ctx, after) {
			if turn := turns.Take(ctx); turn != nil {
				defer turn.End()
				job.Slow = func() { turn.StepAside() }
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
	if err != nil && job.isTidying {
		site.tidyAt = time.Now().Add(longestPause)
		c.deps.Logger.Warn("cannot save the end of a volume's changes, will retry", "deployment", c.deps.Key, "cluster", job.Cluster, "err", err)
		return
	}
	if err != nil {
		pause := min(c.lookEvery()<<min(site.failures, 10), longestPause)
		if errors.Is(err, objects.ErrNoChanges) {
			pause, site.isRefused = longestRefusal, true
		}
		site.failures, site.retryAt, site.NotCollected = site.failures+1, time.Now().Add(pause), c.deps.Describe(err, job.Cluster)
		c.deps.Logger.Warn("cannot collect changes, will retry", "deployment", c.deps.Key, "cluster", job.Cluster, "after", pause, "err", err)
		return
	}
	hasEnded := site.Epoch != "" && job.Record.Epoch == ""
	if site.Epoch != job.Record.Epoch { // a merge reads the files and sites.json, and a person may wait for it
		c.fileAt = time.Time{}
	}
	switch {
	case job.AwaitsRestore:
		site.tidyAt = time.Now().Add(2 * c.lookEvery()) // the look between the two may read
	case hasEnded, job.TidiesOn:
		site.tidyAt = time.Now()
	}
	if site.IsUndecided() && !job.Record.IsUndecided() {
		c.deps.Decided(job.Cluster) // the keeper must know the losses before it learns of the decision
	}
	site.EpochRecord, site.Ended = job.Record.EpochRecord, job.Record.Ended
	site.awaitsFile = hasEnded
	if !job.isTidying {
		site.readAt, site.written, site.failures, site.NotCollected = job.readAt, job.written, 0, ""
		site.volumeID = job.VolumeID
	}
	if len(job.lines) > 0 {
		c.pending, c.size = append(c.pending, job.lines), c.size+len(job.lines)
	}
}
