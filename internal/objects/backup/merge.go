package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Between backups, the leader collects each site's changed objects in a "change feed". A merge applies those changes to
// a base backup, and stores the result as an ordinary backup. The changes come from the base's epoch (the same unbroken
// write history of the volume).

// ErrNoFeed means that no destination has a change feed with the changes after a backup.
var ErrNoFeed = model.Errorf(model.CodeNotFound, "the destination has no record of its changes")

// Merge returns a backup that consists of base plus the changes collected after it, up to until, or all of them if
// until is zero. It returns base itself if there are no such changes. It fails rather than leave a change out. d is nil
// if the deployment has been deleted.
func (a *Archive) Merge(ctx context.Context, d *model.Deployment, base Backup, until time.Time) (Backup, error) {
	return a.merge(ctx, base, mergeOptions{deployment: d, until: until})
}

// MergePreviewed makes the merged backup that a preview has described, unless it exists already. The result has the id
// and the objects of the preview, even if later changes were collected meanwhile.
func (a *Archive) MergePreviewed(ctx context.Context, d *model.Deployment, folder string, previewed model.ObjectBackup, recipe storage.MergeRecipe) (Backup, error) {
	if made, err := a.Find(ctx, keyOf(folder), folder, previewed); err == nil && !made.Damaged {
		return made, nil
	}
	base, err := a.Find(ctx, keyOf(folder), folder, model.ObjectBackup{ID: recipe.Base, Cluster: previewed.Cluster})
	if err != nil {
		return base, err
	}
	b, err := a.merge(ctx, base, mergeOptions{deployment: d, upTo: recipe.Shards})
	if err == nil && b.ID != previewed.ID {
		err = model.Errorf(model.CodeConflict, "the collected changes no longer give backup %s; request the restore again", previewed.ID)
	}
	return b, err
}

// keyOf returns the key of the deployment that a folder of backups belongs to.
func keyOf(folder string) string {
	key, _, _ := strings.Cut(folder, "/")
	return key
}

// mergeOptions says where a merge ends, and what becomes of its result.
type mergeOptions struct {
	// deployment has the policy by which older merged backups are removed. It is nil if the deployment was deleted.
	deployment *model.Deployment
	// The merge ends at the time until, or at the sequence numbers upTo. Without either, it takes all changes.
	until time.Time
	upTo  map[string]uint64
	// isPreview means that the result is only described, and not stored.
	isPreview bool
	// reading, unless it is nil, gets the changefeed.Merge, so that the caller can follow the progress.
	reading *atomic.Pointer[changefeed.Merge]
}

func (a *Archive) merge(ctx context.Context, base Backup, o mergeOptions) (Backup, error) {
	from, err := a.positionOf(ctx, base)
	if from.Epoch == "" {
		return base, cmp.Or(err, error(ErrNoFeed))
	}
	f, record, err := a.findEpoch(ctx, base, from.Epoch)
	if err != nil {
		return base, err
	}
	if isOutOfOrder(record, base, from) {
		return base, model.Errorf(model.CodeConflict, "backup %s is dated after the last read%s, which has later writes, so a clock or a disk has gone back; "+
			"name an earlier time, or a backup by its id", base.ID, ofCluster(base.Cluster))
	}
	base.Outage = f.OngoingOutage(slices.MaxFunc([]time.Time{base.CreatedAt, record.CompleteUntil}, time.Time.Compare), o.until)
	if !isKnownToBeInEpoch(record, base) || !record.IsAheadOf(from) {
		return base, nil
	}
	base.position = from
	m := a.beginMerge(f, base, record, o.until)
	defer m.End()
	if o.upTo != nil {
		m.LimitTo(o.upTo)
	}
	if o.reading != nil {
		o.reading.Store(m.Merge)
	}
	if err := m.Gather(ctx); err != nil {
		return base, err
	}
	merged := base
	reached, err := m.ReachedPosition()
	if err == nil && len(m.Changes) > 0 {
		merged, err = m.finish(ctx, a, o, reached)
	}
	merged.Outage = cmp.Or(m.Outage(), base.Outage)
	return merged, err
}

// isOutOfOrder reports whether the timestamps say that backup b is newer than the collected changes, while the sequence
// numbers say that b is older.
func isOutOfOrder(record changefeed.EpochRecord, b Backup, at objects.Position) bool {
	return !isKnownToBeInEpoch(record, b) && b.CreatedAt.Sub(record.LastRead()) > clockSkew && record.IsAheadOf(at)
}

// BaseOfMerge chooses the backup to which collected changes should be applied. That is normally newest. But if the site
// has since begun a later epoch than the one that newest belongs to, BaseOfMerge returns the later epoch's first
// backup, provided that the list among contains it. Such a backup can sort before newest if a wrong clock dated it too
// early or in the future. The feed's index decides which epoch is the later one. Their ids can't, because a leader
// with a slow clock does not know of an epoch that its predecessor began and failed to record.
func (a *Archive) BaseOfMerge(ctx context.Context, newest Backup, among []Backup) Backup {
	own, err := a.positionOf(ctx, newest)
	if err != nil {
		return newest // the merge reports that
	}
	for _, b := range among {
		if b.folder != newest.folder || !b.has(firstSuffix) || b.isAside() {
			continue
		}
		at, _ := a.positionOf(ctx, b) // without it, b is no base
		if at.Epoch == "" || at.Epoch == own.Epoch {
			continue
		}
		index, _ := a.feedOf(path.Dir(b.folder)).ReadIndex(ctx)
		if record := index.Sites[b.Cluster]; record.Epoch == at.Epoch && record.LastRead().After(newest.CreatedAt) {
			return b
		}
	}
	return newest
}

// findEpoch returns the change feed that contains the given epoch of b's site, and its record of that epoch. At most
// one destination has the epoch, because a change of destination begins new epochs.
func (a *Archive) findEpoch(ctx context.Context, b Backup, epoch string) (f changefeed.Feed, _ changefeed.EpochRecord, failed error) {
	for _, d := range slices.Backward(a.Destinations) {
		f = a.feedAt(d, path.Dir(b.folder))
		index, err := f.ReadIndex(ctx)
		if record, isKnown := index.Sites[b.Cluster].Find(epoch); isKnown {
			return f, record, nil
		}
		failed = cmp.Or(failed, err)
	}
	return f, changefeed.EpochRecord{}, cmp.Or(failed, error(ErrNoFeed))
}

// positionOf reads the backup's position in the volume's write history from its .position file. It returns an empty
// position if the backup has no such file.
func (a *Archive) positionOf(ctx context.Context, b Backup) (p objects.Position, failed error) {
	if !b.has(positionSuffix) {
		return p, nil
	}
	for _, d := range b.destinations {
		err := read(ctx, d.in(b.folder), b.ID+positionSuffix, func(r io.Reader) error { return json.NewDecoder(r).Decode(&p) })
		if err == nil {
			return p, nil
		}
		failed = model.Errorf(model.CodeFailedPrecondition, "the position of backup %s cannot be read (%s); name a backup by its id", b.ID, ViewerMessage(d.failure(err)))
	}
	return objects.Position{}, failed
}

// merge pairs a base backup with the changes that were collected after it.
type merge struct {
	*changefeed.Merge
	base Backup
}

// beginMerge starts a merge of the changes after base. base.position must be set.
func (a *Archive) beginMerge(f changefeed.Feed, base Backup, record changefeed.EpochRecord, until time.Time) *merge {
	return &merge{a.merges.Begin(f, changefeed.Base{Site: base.Cluster, Position: base.position, CreatedAt: base.CreatedAt}, record, until), base}
}

// finish stores or previews the result of the merge, unless an earlier merge has already stored the same result. The
// backup's id is derived from its content, so equal merges get equal ids.
func (m *merge) finish(ctx context.Context, a *Archive, o mergeOptions, reached objects.Position) (Backup, error) {
	b := Backup{Owner: m.base.Owner, incarnation: m.base.incarnation, folder: m.base.folder}
	b.Project, b.Cluster, b.Requested, b.Merged = m.base.Project, m.base.Cluster, true, true
	b.CreatedAt = m.base.CreatedAt.Add(time.Second) // the clocks of nodes may differ, and it must sort after its base
	for _, c := range m.Changes {
		if c.ReadAt.After(b.CreatedAt) {
			b.CreatedAt = c.ReadAt
		}
	}
	b.ID = fmt.Sprintf("%s%.3x", idPrefix(b.CreatedAt), sha256.Sum256(fmt.Append(nil, reached)))[:len(m.base.ID)]
	if volume := m.base.volume(); volume.id != "" {
		b.marks = []string{b.ID + volume.suffix()}
	}
	key := keyOf(b.folder)
	if made, err := a.Find(ctx, key, b.folder, b.ObjectBackup); err == nil && !made.Damaged {
		return made, nil
	}
	if o.isPreview {
		b.Recipe = &storage.MergeRecipe{Base: m.base.ID, Shards: reached.Shards}
		err := m.measure(ctx, a, &b.ObjectBackup)
		return b, err
	}
	s := &Subject{}
	s.Key = key
	if o.deployment != nil {
		s.Deployment = *o.deployment
	}
	b, _, err := a.fill(ctx, s, b, a.Destinations, func(ctx context.Context, to objects.Output) (int, error) {
		to.OnPosition(reached)
		return m.write(ctx, a, to)
	})
	if len(b.destinations) == 0 {
		return m.base, err
	}
	return b, nil
}

// measure gives b the figures that the stored result would have.
func (m *merge) measure(ctx context.Context, a *Archive, b *model.ObjectBackup) (err error) {
	packed := newPacker(writerFunc(func(p []byte) (int, error) {
		b.Size += int64(len(p))
		return len(p), nil
	}))
	if b.Objects, err = m.write(ctx, a, packed); err != nil {
		return err
	}
	b.Published, err = a.countPublished(ctx, keyOf(m.base.folder), b.Cluster)
	return cmp.Or(err, packed.Close())
}

// write writes the objects of the base and the changes, in the order of an export.
func (m *merge) write(ctx context.Context, a *Archive, to io.Writer) (int, error) {
	var file *objects.Writer
	var order func(a, b changefeed.Address) int
	var waiting []changefeed.Address
	begin := func(h *objects.Header) {
		file = objects.NewWriter(to, h.Deployment, h.Collections)
		order = func(a, b changefeed.Address) int {
			return cmp.Or(slices.Index(h.Collections, a.Collection)-slices.Index(h.Collections, b.Collection), cmp.Compare(a.Partition, b.Partition), strings.Compare(a.ID, b.ID))
		}
		waiting = slices.SortedFunc(maps.Keys(m.Changes), order)
	}
	writeChanges := func(isDue func(changefeed.Address) bool) (err error) {
		for ; err == nil && len(waiting) > 0 && isDue(waiting[0]); waiting = waiting[1:] {
			if c := m.Changes[waiting[0]]; !c.Deleted {
				err = file.Write(c.Object)
			}
		}
		return err
	}
	err := a.eachObject(ctx, m.base, begin, func(o model.Object) error {
		at := changefeed.AddressOf(o)
		if _, isChanged := m.Changes[at]; isChanged {
			return nil
		}
		return cmp.Or(writeChanges(func(next changefeed.Address) bool { return order(next, at) < 0 }), file.Write(o))
	})
	if err != nil {
		return 0, err
	}
	err = cmp.Or(writeChanges(func(changefeed.Address) bool { return true }), file.Finish())
	return file.Count(), err
}

// SetChangesUntil sets ChangesUntil, the time up to which changes are collected, in the project's newest backup of each
// cluster. list must be in the order of List.
func (a *Archive) SetChangesUntil(ctx context.Context, owner string, list []Backup) error {
	own := slices.IndexFunc(list, func(b Backup) bool { return b.Owner == owner })
	if own < 0 {
		return nil
	}
	index, err := a.feedOf(path.Dir(list[own].folder)).ReadIndex(ctx)
	for i := range list {
		b := &list[i]
		if record := index.Sites[b.Cluster]; b.Owner == owner && !b.isAside() {
			delete(index.Sites, b.Cluster)
			if b.has(positionSuffix) && record.LastRead().After(b.CreatedAt) {
				b.ChangesUntil = record.CompleteUntil
			}
		}
	}
	return err
}
