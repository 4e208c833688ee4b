package objectbackups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// The changes rest on how the platform numbers its writes, and no release of it promises that. So the leader checks
// each day that one site's changes lead from one of its backups to the next.

const compareEvery = 24 * time.Hour

// compareDrawn has the changes of a drawn site compared with its backups.
func (c *collector) compareDrawn(ctx context.Context, s *Subject, f feed, clusters []string) {
	job := &siteJob{feed: f, subject: s, cluster: clusters[rand.N(len(clusters))]} //nolint:gosec // no secret
	c.work.Go(func() {
		err := job.compare(ctx)
		if model.CodeOf(err) == model.CodeConflict {
			f.tell(ctx, s.Key, job.cluster, model.EventWarning, model.ReasonChangesIncomplete, MessageOf(err))
		} else if err != nil && ctx.Err() == nil {
			f.Logger.Warn("cannot compare the changes with a backup", "deployment", s.Key, "cluster", job.cluster, "err", err)
		}
	})
}

// compare takes the last two whole backups of the site's epoch. An error with the code conflict says what differs.
func (j *siteJob) compare(ctx context.Context) error {
	index, err := j.readIndex(ctx)
	if err != nil {
		return err
	}
	record := index.Sites[j.cluster].epochRecord
	var later Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		isCovered := b.position.Epoch == record.Epoch && record.Epoch != "" && record.vouchesFor(b) && !b.position.IsBeyond(record.Position)
		if b.Merged || !isCovered || b.CreatedAt.Before(j.subject.firstKeptDay()) {
			return false
		}
		if later.ID == "" {
			later = b
		}
		return b.ID != later.ID
	})
	if base.ID == "" {
		return err
	}
	m := newMerge(base, base.position, time.Time{})
	if err := m.gather(ctx, j.feed); err != nil {
		return err
	}
	if _, err := m.reach(record.Position); err != nil {
		return err
	}
	if isEqual, err := m.leadsTo(ctx, j.Archive, later); err != nil || isEqual {
		return err
	}
	return model.Errorf(model.CodeConflict, "the changes%s do not lead from backup %s to backup %s, so they may lack writes, also at other sites. "+
		"If you have upgraded the platform, rely on whole backups, and report this", ofCluster(j.cluster), base.ID, later.ID)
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
	for _, c := range m.changes {
		if !c.Deleted && !isLater(c) {
			difference += hash(c.Object)
		}
	}
	err := cmp.Or(a.eachObject(ctx, m.base, func(*objects.Header) {}, func(o model.Object) error {
		if _, isChanged := m.changes[addressOf(o)]; !isChanged {
			difference += hash(o)
		}
		return nil
	}), a.eachObject(ctx, later, func(*objects.Header) {}, func(o model.Object) error {
		if !isLater(m.changes[addressOf(o)]) {
			difference -= hash(o)
		}
		return nil
	}))
	return difference == 0, err
}
