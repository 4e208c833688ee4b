package objectbackups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// A merge is an ordinary backup, made of a base and the later changes of its epoch.

const (
	// filesAtOnce hides the round trips to S3: a day has 1,440 files.
	filesAtOnce = 8
	// mostMergedBytes limits the memory of a merge, which holds each changed object. Only one merge of a node goes beyond
	// smallMergeBytes, or reads large files.
	smallMergeBytes, mostMergedBytes = 4 << 20, 256 << 20
	// outageFiles is for how many intervals of files a merge to a time may lack the writes before that time.
	outageFiles = 5
)

var errTooManyChanges = model.Errorf(model.CodeConflict, "the changes after the backup exceed %d MiB; name an earlier time, or a backup by its id", mostMergedBytes>>20)

// ErrNoFeed means that the feed does not know the changes after a backup.
var ErrNoFeed = model.Errorf(model.CodeNotFound, "the destination has no record of its changes")

// Merge returns a backup with the changes after base, up to a time unless that is zero. It returns base itself if there
// are none. It fails rather than leave a change out. d is nil if the deployment is gone.
func (a *Archive) Merge(ctx context.Context, d *model.Deployment, base Backup, until time.Time) (Backup, error) {
	from, err := a.positionOf(ctx, base)
	if from.Epoch == "" {
		return base, cmp.Or(err, error(ErrNoFeed))
	}
	f, record, err := a.findEpoch(ctx, base, from.Epoch)
	if err != nil {
		return base, err
	}
	if !record.vouchesFor(base) || !record.IsBeyond(from) {
		return base, nil
	}
	m := newMerge(base, from, until)
	defer m.end()
	if err := m.gather(ctx, f, record); err != nil {
		return base, err
	}
	merged := base
	reached, err := m.reach(record.Position)
	if err == nil && len(m.changes) > 0 {
		merged, err = m.store(ctx, a, d, reached)
	}
	merged.Outage = m.outage(outageFiles * a.fileEvery())
	return merged, err
}

// Outage is a long time in which a site has written, and was not read. Nobody knows which writes precede a time within it.
type Outage struct{ Began, Ended time.Time }

// outage returns the one that includes until, if it began more than a leeway before that.
func (m *merge) outage(leeway time.Duration) *Outage {
	began := m.next.Since
	if m.lastRead.After(began) { // another leader has made that read, or the base is newer
		began = m.lastRead
	}
	if m.next.Since.IsZero() || m.until.Sub(began) <= leeway {
		return nil
	}
	return &Outage{began, m.next.At}
}

// findEpoch returns the feed that has an epoch of a backup's site. A new destination begins new epochs, so only one has it.
func (a *Archive) findEpoch(ctx context.Context, b Backup, epoch string) (f feed, _ epochRecord, failed error) {
	f = a.feedOf(path.Dir(b.folder))
	for _, d := range slices.Backward(a.Destinations) {
		f.to = d
		index, err := f.readIndex(ctx)
		if record, isKnown := index.Sites[b.Cluster].epoch(epoch); isKnown {
			return f, record, nil
		}
		failed = cmp.Or(failed, err)
	}
	return f, epochRecord{}, cmp.Or(failed, error(ErrNoFeed))
}

// positionOf returns an empty position if a backup has none.
func (a *Archive) positionOf(ctx context.Context, b Backup) (p objects.Position, failed error) {
	if !b.has(positionSuffix) {
		return p, nil
	}
	for _, d := range b.destinations {
		err := read(ctx, d.in(b.folder), b.ID+positionSuffix, func(r io.Reader) error { return json.NewDecoder(r).Decode(&p) })
		if err == nil {
			return p, nil
		}
		failed = model.Errorf(model.CodeFailedPrecondition, "the position of backup %s cannot be read (%s); name a backup by its id", b.ID, MessageOf(d.failure(err)))
	}
	return objects.Position{}, failed
}

// span is the numbers of one read of a shard.
type span struct{ after, upTo uint64 }

type address struct {
	collection string
	partition  uint32
	id         string
}

func addressOf(o model.Object) address { return address{o.Collection, o.Partition, o.ID} }

type merge struct {
	base  Backup
	from  objects.Position
	until time.Time

	// turn is set once the merge is the node's large one.
	turn *objects.Turn

	// mu guards the rest while the files are read.
	mu sync.Mutex
	// spans has the time of each read beyond the base, by shard, also of those after until.
	spans   map[string]map[span]time.Time
	changes map[address]objects.Change
	bytes   int
	damaged []string
	// lastRead is the time of the last read up to until, or that of the base. next is from the first read after until.
	lastRead time.Time
	next     objects.Change
}

func newMerge(base Backup, from objects.Position, until time.Time) *merge {
	return &merge{base: base, until: until, from: from, lastRead: base.CreatedAt, spans: map[string]map[span]time.Time{}, changes: map[address]objects.Change{}}
}

func (m *merge) admits(at time.Time) bool { return m.until.IsZero() || !at.After(m.until) }

// gather reads the files that the merge needs. Their names have the time of the writing, so only a later read, or the
// feed's record, proves that none is missing.
func (m *merge) gather(ctx context.Context, f feed, record epochRecord) error {
	isWhole := func() bool {
		_, hole := m.reach(record.Position)
		return hole == nil
	}
	names, err := f.filesSince(ctx, m.base.Cluster, m.base.CreatedAt)
	if err != nil {
		return f.to.failure(err)
	}
	// Otherwise the newest files may have more than the record says.
	endsEarly := !m.until.IsZero() && !m.until.After(record.CompleteUntil)
	if err := m.readUntil(ctx, f, names, func() bool { return endsEarly && isWhole() }); err != nil || isWhole() {
		return err
	}
	// A leader with a slow clock gives its files too early a name.
	all, err := f.filesSince(ctx, m.base.Cluster, time.Time{})
	if err != nil {
		return f.to.failure(err)
	}
	all = slices.DeleteFunc(all, func(name string) bool {
		_, isRead := slices.BinarySearch(names, name)
		return isRead
	})
	slices.Reverse(all)
	return m.readUntil(ctx, f, all, isWhole)
}

// readUntil reads files in their order, until it has enough.
func (m *merge) readUntil(ctx context.Context, f feed, names []string, hasEnough func() bool) error {
	for some := range slices.Chunk(names, 2*filesAtOnce) {
		if m.bytes > smallMergeBytes || slices.ContainsFunc(some, func(name string) bool { return !isShared(name) }) {
			if err := m.grow(ctx, f.Archive); err != nil {
				return err
			}
		}
		if err := m.read(ctx, f, some); err != nil || hasEnough() {
			return err
		}
	}
	return nil
}

// grow waits until the merge is the node's large one. end gives that up.
func (m *merge) grow(ctx context.Context, a *Archive) error {
	a.initLarge.Do(func() { a.largeMerge = objects.NewTurns(1) })
	if m.turn == nil {
		m.turn = a.largeMerge.Take(ctx)
	}
	return context.Cause(ctx)
}

func (m *merge) end() {
	if m.turn != nil {
		m.turn.End()
	}
}

func (m *merge) read(ctx context.Context, f feed, names []string) error {
	shared := f.splits.of(f.folder, m.base.Cluster)
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(filesAtOnce)
	large := objects.NewTurns(1) // each may have as many changes as a merge holds
	for _, name := range names {
		reading.Go(func() error {
			if !isShared(name) {
				turn := large.Take(ctx)
				if turn == nil {
					return ctx.Err()
				}
				defer turn.End()
			}
			changes, err := f.readFile(ctx, shared, name, m.base.Cluster, m.from.Epoch, m.until)
			m.mu.Lock()
			defer m.mu.Unlock()
			if errors.Is(err, errDamagedFile) { // it matters only if it leaves a hole
				m.damaged = append(m.damaged, name)
				return nil
			}
			return cmp.Or(err, m.add(changes))
		})
	}
	return reading.Wait()
}

func (m *merge) add(changes []objects.Change) error {
	for _, c := range changes {
		shard, at := objects.ShardKey(c.Collection, c.Partition), addressOf(c.Object)
		if c.UpTo <= m.from.Shards[shard] {
			continue
		}
		if m.spans[shard] == nil {
			m.spans[shard] = map[span]time.Time{}
		}
		own := span{c.After, c.UpTo} // two leaders may have made the same read
		m.spans[shard][own] = earlier(m.spans[shard][own], c.At)
		if !m.admits(c.At) {
			if m.next.At.IsZero() || c.At.Before(m.next.At) {
				m.next = c
			}
			continue
		}
		if c.At.After(m.lastRead) {
			m.lastRead = c.At
		}
		if former := m.changes[at]; c.UpTo > former.UpTo {
			m.changes[at], m.bytes = c, m.bytes+c.Size()-former.Size()
		}
	}
	if m.bytes > mostMergedBytes {
		return errTooManyChanges
	}
	return nil
}

// reach returns the position of the merge, or an error if a read that it needs is missing. recorded is the feed's.
func (m *merge) reach(recorded objects.Position) (objects.Position, error) {
	reached := objects.Position{Epoch: m.from.Epoch, Shards: map[string]uint64{}}
	maps.Copy(reached.Shards, m.from.Shards)
	var holeAfter time.Time
	for shard, want := range recorded.Shards {
		next, last, hasHole := m.from.Shards[shard], m.base.CreatedAt, false
		for _, s := range slices.SortedFunc(maps.Keys(m.spans[shard]), func(a, b span) int { return cmp.Compare(a.after, b.after) }) {
			at := m.spans[shard][s]
			if hasHole = s.after > next; hasHole {
				break
			}
			if s.upTo > next {
				next, last = s.upTo, at
			}
			if m.admits(at) {
				reached.Shards[shard] = max(reached.Shards[shard], s.upTo)
			}
		}
		if hasHole || next < want {
			holeAfter = earlier(holeAfter, last)
		}
	}
	if holeAfter.IsZero() || !m.until.IsZero() && !m.until.After(holeAfter) {
		return reached, nil
	}
	cause := "a file is missing"
	if len(m.damaged) > 0 {
		slices.Sort(m.damaged)
		cause = "the file " + model.NameList(m.damaged) + " is damaged"
	}
	return reached, model.Errorf(model.CodeConflict, "the changes%s are whole only until %[2]s, because %[3]s. To take those, use --from-backup %[2]s",
		ofCluster(m.base.Cluster), holeAfter.UTC().Format(time.RFC3339), cause)
}

// store makes the backup, unless an earlier merge has. Its id follows from its content.
func (m *merge) store(ctx context.Context, a *Archive, d *model.Deployment, reached objects.Position) (Backup, error) {
	b := Backup{Owner: m.base.Owner, life: m.base.life, folder: m.base.folder}
	b.Project, b.Cluster, b.Requested, b.Merged = m.base.Project, m.base.Cluster, true, true
	b.CreatedAt = m.base.CreatedAt.Add(time.Second) // the clocks of nodes may differ, and it must sort after its base
	for _, c := range m.changes {
		if c.At.After(b.CreatedAt) {
			b.CreatedAt = c.At
		}
	}
	b.ID = fmt.Sprintf("%s%.3x", idPrefix(b.CreatedAt), sha256.Sum256(fmt.Append(nil, reached)))[:len(m.base.ID)]
	if volume := m.base.volume(); volume.id != "" {
		b.marks = []string{b.ID + volume.suffix()}
	}
	key, _, _ := strings.Cut(b.folder, "/")
	if made, err := a.Find(ctx, key, b.folder, b.ObjectBackup); err == nil && !made.Damaged {
		return made, nil
	}
	s := &Subject{}
	s.Key = key
	if d != nil {
		s.Deployment = *d
	}
	b, _, err := a.fill(ctx, s, b, a.Destinations, func(ctx context.Context, to objects.Output) (int, error) {
		to.Reached(reached)
		return m.write(ctx, a, to)
	})
	if len(b.destinations) == 0 {
		return m.base, err
	}
	return b, nil
}

// write writes the objects of the base and the changes, in the order of an export.
func (m *merge) write(ctx context.Context, a *Archive, to io.Writer) (int, error) {
	var file *objects.Writer
	var order func(a, b address) int
	var waiting []address
	begin := func(h *objects.Header) {
		file = objects.NewWriter(to, h.Deployment, h.Collections)
		order = func(a, b address) int {
			return cmp.Or(slices.Index(h.Collections, a.collection)-slices.Index(h.Collections, b.collection), cmp.Compare(a.partition, b.partition), strings.Compare(a.id, b.id))
		}
		waiting = slices.SortedFunc(maps.Keys(m.changes), order)
	}
	writeChanges := func(isDue func(address) bool) (err error) {
		for ; err == nil && len(waiting) > 0 && isDue(waiting[0]); waiting = waiting[1:] {
			if c := m.changes[waiting[0]]; !c.Deleted {
				err = file.Write(c.Object)
			}
		}
		return err
	}
	err := a.eachObject(ctx, m.base, begin, func(o model.Object) error {
		at := addressOf(o)
		if _, isChanged := m.changes[at]; isChanged {
			return nil
		}
		return cmp.Or(writeChanges(func(next address) bool { return order(next, at) < 0 }), file.Write(o))
	})
	if err != nil {
		return 0, err
	}
	err = cmp.Or(writeChanges(func(address) bool { return true }), file.Finish())
	return file.Count(), err
}

// NoteChanges sets ChangesUntil in the newest backup that a project has of each cluster. list is as List returns it.
func (a *Archive) NoteChanges(ctx context.Context, owner string, list []Backup) error {
	own := slices.IndexFunc(list, func(b Backup) bool { return b.Owner == owner })
	if own < 0 {
		return nil
	}
	index, err := a.feedOf(path.Dir(list[own].folder)).readIndex(ctx)
	for i := range list {
		b := &list[i]
		if record := index.Sites[b.Cluster]; b.Owner == owner && !b.isAside() {
			delete(index.Sites, b.Cluster)
			if b.has(positionSuffix) && record.CompleteUntil.After(b.CreatedAt) {
				b.ChangesUntil = record.CompleteUntil
			}
		}
	}
	return err
}
