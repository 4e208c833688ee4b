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

// The changes rest on how the platform numbers its writes, and no release of it promises that. So the leader checks
// each day that one site's changes lead from one of its backups to the next.

// compareAfter is longer than a backup takes to reach its snapshot.
const compareAfter = time.Hour

// warnOfDifference compares the changes of the site with its backups.
func (j *siteJob) warnOfDifference(ctx context.Context) {
	finding, err := j.compare(ctx)
	if finding != "" {
		j.tell(ctx, j.subject.Key, j.Cluster, model.EventWarning, model.ReasonChangesIncomplete, finding)
	} else if err != nil && ctx.Err() == nil {
		j.Logger.Warn("cannot compare the changes with a backup", "deployment", j.subject.Key, "cluster", j.Cluster, "err", err)
	}
}

// compare takes the last two whole backups of the site's epoch. finding is empty if nothing is known to be wrong.
func (j *siteJob) compare(ctx context.Context) (finding string, _ error) {
	f := j.feedOf(j.subject.folder())
	index, err := f.ReadIndex(ctx)
	record := index.Sites[j.Cluster].EpochRecord
	if err != nil || record.Epoch == "" {
		return "", err
	}
	var later Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		// The time decides, because the numbers are what the comparison doubts.
		isCovered := b.CreatedAt.After(j.subject.firstKeptDay()) && record.CompleteUntil.Sub(b.CreatedAt) > compareAfter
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
	if _, hole := m.Reach(); hole != nil {
		return MessageOf(hole), nil
	}
	if isEqual, err := m.leadsTo(ctx, j.Archive, later); err != nil || isEqual {
		return "", err
	}
	return fmt.Sprintf("the changes%s do not lead from backup %s to backup %s, so they may lack writes, also at other sites. "+
		"If you have upgraded the platform, rely on whole backups, and report this", ofCluster(j.Cluster), base.ID, later.ID), nil
}

// leadsTo reports whether the merge has the objects of a later backup. It leaves out those that have changed since then,
// because the states between two reads are unknown.
func (m *merge) leadsTo(ctx context.Context, a *Archive, later Backup) (bool, error) {
	var difference uint64
	var line []byte
	hash := func(o model.Object) uint64 {
		line = o.AppendJSON(line[:0])
		sum := sha256.Sum256(line)
		return binary.BigEndian.Uint64(sum[:])
	}
	isLater := func(c objects.Change) bool {
		return c.UpTo > later.position.Shards[objects.ShardKey(c.Collection, c.Partition)]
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
