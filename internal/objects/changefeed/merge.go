package changefeed

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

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

// span is the numbers of one read of a shard.
type span struct{ after, upTo uint64 }

// Address identifies an object of a site.
type Address struct {
	Collection string
	Partition  uint32
	ID         string
}

// AddressOf takes an object that names its collection.
func AddressOf(o model.Object) Address { return Address{o.Collection, o.Partition, o.ID} }

// Merges is what the merges of a node share. The zero value is ready for use.
type Merges struct {
	splits splits
	// large admits the one merge that may hold more than smallMergeBytes. initLarge makes it.
	large     objects.Turns
	initLarge sync.Once
}

// Base is the state of a site to which a merge adds the later changes.
type Base struct {
	Site string
	objects.Position
	CreatedAt time.Time
}

// Begin returns a merge up to a time, or of all changes if that is zero. record is the feed's, for the epoch of the base.
// The caller must end the merge.
func (all *Merges) Begin(f Feed, base Base, record EpochRecord, until time.Time) *Merge {
	return &Merge{
		all: all, feed: f, base: base, record: record, until: until,
		lastRead: base.CreatedAt, spans: map[string]map[span]time.Time{}, Changes: map[Address]objects.Change{},
	}
}

// Merge gathers the changes of a site after a base.
type Merge struct {
	all    *Merges
	feed   Feed
	base   Base
	record EpochRecord
	until  time.Time

	// filesRead counts for FilesRead.
	filesRead atomic.Int64
	// turn is set once the merge is the node's large one.
	turn *objects.Turn

	// mu guards the rest while the files are read.
	mu sync.Mutex
	// spans has the time of each read beyond the base, by shard, also of those after until.
	spans map[string]map[span]time.Time
	// Changes has the last change of each object.
	Changes map[Address]objects.Change
	bytes   int
	damaged []string
	// lastRead is the time of the last read up to until, or that of the base. next is from the read after until that began first.
	lastRead time.Time
	next     objects.Change
}

func (m *Merge) admits(at time.Time) bool { return m.until.IsZero() || !at.After(m.until) }

// Gather reads the files that the merge needs. Their names have the time of the writing, so only a later read, or the
// feed's record, proves that none is missing.
func (m *Merge) Gather(ctx context.Context) error {
	isWhole := func() bool {
		_, hole := m.Reach()
		return hole == nil
	}
	names, err := m.feed.filesSince(ctx, m.base.Site, m.base.CreatedAt)
	if err != nil {
		return err
	}
	// Otherwise the newest files may have more than the record says.
	endsEarly := !m.until.IsZero() && !m.until.After(m.record.CompleteUntil)
	if err := m.readUntil(ctx, names, func() bool { return endsEarly && isWhole() }); err != nil || isWhole() {
		return err
	}
	// A leader with a slow clock gives its files too early a name.
	all, err := m.feed.filesSince(ctx, m.base.Site, time.Time{})
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(name string) bool {
		_, isRead := slices.BinarySearch(names, name)
		return isRead
	})
	slices.Reverse(all)
	return m.readUntil(ctx, all, isWhole)
}

// readUntil reads files in their order, until it has enough.
func (m *Merge) readUntil(ctx context.Context, names []string, hasEnough func() bool) error {
	for some := range slices.Chunk(names, 2*filesAtOnce) {
		if m.bytes > smallMergeBytes || slices.ContainsFunc(some, func(name string) bool { return !isShared(name) }) {
			if err := m.grow(ctx); err != nil {
				return err
			}
		}
		if err := m.read(ctx, some); err != nil || hasEnough() {
			return err
		}
	}
	return nil
}

// grow waits until the merge is the node's large one.
func (m *Merge) grow(ctx context.Context) error {
	m.all.initLarge.Do(func() { m.all.large = objects.NewTurns(1) })
	if m.turn == nil {
		m.turn = m.all.large.Take(ctx)
	}
	return context.Cause(ctx)
}

// FilesRead returns how far Gather has come. It may run beside that.
func (m *Merge) FilesRead() int { return int(m.filesRead.Load()) }

// End drops the changes, and lets the next large merge begin.
func (m *Merge) End() {
	m.Changes = nil
	if m.bytes > mostMergedBytes/4 {
		runtime.GC() // otherwise the next one would grow on top of this garbage
	}
	if m.turn != nil {
		m.turn.End()
	}
}

func (m *Merge) read(ctx context.Context, names []string) error {
	shared := m.all.splits.of(m.feed.Folder, m.base.Site)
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
			changes, err := m.feed.readChanges(ctx, shared, name, m.base.Site, m.base.Epoch, m.until)
			m.filesRead.Add(1)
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

func (m *Merge) add(changes []objects.Change) error {
	for _, c := range changes {
		shard, at := objects.ShardKey(c.Collection, c.Partition), AddressOf(c.Object)
		if c.UpTo <= m.base.Shards[shard] {
			continue
		}
		if m.spans[shard] == nil {
			m.spans[shard] = map[span]time.Time{}
		}
		own := span{c.After, c.UpTo} // two leaders may have made the same read
		m.spans[shard][own] = earlier(m.spans[shard][own], c.At)
		if !m.admits(c.At) {
			if m.next.Since.IsZero() || !c.Since.IsZero() && c.Since.Before(m.next.Since) {
				m.next = c
			}
			continue
		}
		if c.At.After(m.lastRead) {
			m.lastRead = c.At
		}
		if former := m.Changes[at]; c.UpTo > former.UpTo {
			m.Changes[at], m.bytes = c, m.bytes+c.Size()-former.Size()
		}
	}
	if m.bytes > mostMergedBytes {
		return errTooManyChanges
	}
	return nil
}

// Reach returns the position of the merge, or an error if a read that it needs is missing.
func (m *Merge) Reach() (objects.Position, error) {
	reached := objects.Position{Epoch: m.base.Epoch, Shards: map[string]uint64{}}
	maps.Copy(reached.Shards, m.base.Shards)
	var holeAfter time.Time
	for shard, want := range m.record.Shards {
		next, last, hasHole := m.base.Shards[shard], m.base.CreatedAt, false
		for _, s := range slices.SortedFunc(maps.Keys(m.spans[shard]), func(a, b span) int { return cmp.Compare(a.after, b.after) }) {
			at := m.spans[shard][s]
			if hasHole = s.after > next; hasHole {
				break
			}
			if s.upTo > next {
				next, last = s.upTo, at
			}
			if m.admits(at) && s.after <= reached.Shards[shard] {
				reached.Shards[shard] = max(reached.Shards[shard], s.upTo)
			}
		}
		if hasHole || next < want {
			holeAfter = earlier(holeAfter, last)
		}
	}
	if holeAfter.IsZero() || !m.until.IsZero() && !m.until.After(holeAfter) {
		return reached, m.checkOrder(reached)
	}
	cause := "a file is missing"
	if len(m.damaged) > 0 {
		slices.Sort(m.damaged)
		cause = "the file " + model.NameList(m.damaged) + " is damaged"
	}
	return reached, model.Errorf(model.CodeConflict, "the changes of cluster %s are whole only until %[2]s, because %[3]s. To take those, use --from-backup %[2]s",
		m.base.Site, holeAfter.UTC().Format(time.RFC3339), cause)
}

// checkOrder fails if the merge has taken a read, and left an earlier one out. The site never had such a state.
func (m *Merge) checkOrder(reached objects.Position) error {
	for shard := range m.record.Shards {
		for s, at := range m.spans[shard] {
			if m.admits(at) && s.upTo > reached.Shards[shard] {
				return model.Errorf(model.CodeConflict, "the reads of cluster %s are out of order around that time, as after a leader with a wrong clock; name another time", m.base.Site)
			}
		}
	}
	return nil
}

// Outage is a long time in which a site has written, and was not read. Nobody knows which writes precede a time within it.
// Ended is zero if the site has not been read since, so it is also unknown whether it has written.
type Outage struct{ Began, Ended time.Time }

// OpenOutage returns the outage at until of a site that has not been read since lastRead, or nil if that is recent.
func (f Feed) OpenOutage(lastRead, until time.Time) *Outage {
	if until.Sub(lastRead) <= outageFiles*f.Every {
		return nil
	}
	return &Outage{Began: lastRead}
}

// Outage returns the one that includes until, if it began long before that, or nil.
func (m *Merge) Outage() *Outage {
	began := m.next.Since
	if m.lastRead.After(began) { // another leader has made that read, or the base is newer
		began = m.lastRead
	}
	if m.next.Since.IsZero() || m.until.Sub(began) <= outageFiles*m.feed.Every {
		return nil
	}
	return &Outage{began, m.next.At}
}

// earlier takes the zero time for none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
