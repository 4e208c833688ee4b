package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
)

// Between backups, the leader collects each site's changed objects. That relies on how the platform's data grid numbers
// its writes, and no platform release guarantees that numbering. So each day the leader checks, for one site, that
// applying the collected changes to one backup yields the next backup.

// compareAfter is how far the collected changes must extend past a backup's creation time before that backup is
// compared. It is longer than a backup needs to take its snapshot.
const compareAfter = time.Hour

// warnOfDifference compares the site's collected changes with its backups, and records a warning event if they
// disagree.
func (j *siteJob) warnOfDifference(ctx context.Context) {
	finding, err := j.compare(ctx)
	if finding != "" {
		j.recordEvent(ctx, j.subject.Key, j.Cluster, model.EventWarning, model.ReasonChangesIncomplete, finding)
	} else if err != nil && ctx.Err() == nil {
		j.Logger.Warn("cannot compare the changes with a backup", "deployment", j.subject.Key, "cluster", j.Cluster, "err", err)
	}
}

// compare checks that the collected changes lead from the second-newest to the newest full backup of the site's current
// epoch (one unbroken write history of its volume). finding describes the problem, and is empty if nothing is known to
// be wrong.
func (j *siteJob) compare(ctx context.Context) (finding string, _ error) {
	f := j.feedOf(j.subject.folder())
	index, err := f.ReadIndex(ctx)
	record := index.Sites[j.Cluster].EpochRecord
	if err != nil || record.Epoch == "" {
		return "", err
	}
	var later Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		// Use times to decide whether the changes cover a backup, because the sequence numbers are what this check is
		// testing.
		isCovered := b.CreatedAt.After(j.subject.firstKeptDay()) && record.LastRead().Sub(b.CreatedAt) > compareAfter
		if b.Merged || b.position.Epoch != record.Epoch || !isCovered {
			return false
		}
		if later.ID == "" {
			later = b
		}
		return b.ID != later.ID
	})
	if base.ID == "" {
		return "", err
	}
	m := j.beginMerge(f, base, record, time.Time{})
	defer m.End()
	if err := m.Gather(ctx); err != nil {
		return "", err
	}
	if _, hole := m.ReachedPosition(); hole != nil {
		return ViewerMessage(hole), nil
	}
	if isEqual, err := m.leadsTo(ctx, j.Archive, later); err != nil || isEqual {
		return "", err
	}
	return fmt.Sprintf("the changes%s do not lead from backup %s to backup %s, so they may lack writes, also at other sites. "+
		"If you have upgraded the platform, rely on whole backups, and report this", ofCluster(j.Cluster), base.ID, later.ID), nil
}

// leadsTo reports whether the backup m.base plus the changes in m equals the backup later. It ignores objects that
// changed again after later was created, because their states between two reads of changes are unknown.
func (m *merge) leadsTo(ctx context.Context, a *Archive, later Backup) (bool, error) {
	var difference uint64
	var line []byte
	hash := func(o model.Object) uint64 {
		line = o.AppendJSON(line[:0])
		sum := sha256.Sum256(line)
		return binary.BigEndian.Uint64(sum[:])
	}
	isLater := func(c objects.Change) bool {
		return c.UpToSequence > later.position.Shards[objects.ShardKey(c.Collection, c.Partition)]
	}
	for _, c := range m.Changes {
		if !c.Deleted && !isLater(c) {
			difference += hash(c.Object)
		}
	}
	err := cmp.Or(a.eachObject(ctx, m.base, func(*objects.Header) {}, func(o model.Object) error {
		if _, isChanged := m.Changes[changefeed.AddressOf(o)]; !isChanged {
			difference += hash(o)
		}
		return nil
	}), a.eachObject(ctx, later, func(*objects.Header) {}, func(o model.Object) error {
		if !isLater(m.Changes[changefeed.AddressOf(o)]) {
			difference -= hash(o)
		}
		return nil
	}))
	return difference == 0, err
}
