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
	// filesAtOnce is how many files of the feed (the stored changes of a deployment's objects) a merge reads in
	// parallel, to hide the round trips to S3. A day has 1,440 files.
	filesAtOnce = 8
	// maxMergedBytes limits the memory of a merge, which holds every changed object. On each node, only one merge at a
	// time may exceed smallMergeBytes or read large files.
	smallMergeBytes, maxMergedBytes = 4 << 20, 256 << 20
	// outageFiles is how many file intervals may pass without a read of a site before a point-in-time merge reports an
	// Outage.
	outageFiles = 5
)

var errTooManyChanges = model.Errorf(model.CodeConflict, "the changes after the backup exceed %d MiB; name an earlier time, or a backup by its id", maxMergedBytes>>20)

// span is the range of sequence numbers that one read of a shard's changes covers.
type span struct{ after, upTo uint64 }

// Address identifies an object of a site.
type Address struct {
	Collection string
	Partition  uint32
	ID         string
}

// AddressOf returns the address of an object, whose Collection must be set.
func AddressOf(o model.Object) Address { return Address{o.Collection, o.Partition, o.ID} }

// MergeCoordinator holds what all merges on a node share: a cache of unpacked feed files, and the limit on large
// merges. The zero value is ready for use.
type MergeCoordinator struct {
	splits splits
	// large lets only one merge at a time hold more than smallMergeBytes. initLarge creates it on first use.
	large     objects.Semaphore
	initLarge sync.Once
}

// Base is the state of a site to which a merge adds the later changes.
type Base struct {
	Site string
	objects.Position
	CreatedAt time.Time
}

// Begin starts a merge of the changes after base, up to until, or of all changes if until is zero. record says how far
// the feed has the changes of the base's epoch (one unbroken write history of the site's volume). The caller must call
// End on the result.
func (all *MergeCoordinator) Begin(f Feed, base Base, record EpochRecord, until time.Time) *Merge {
	return &Merge{
		all: all, feed: f, base: base, record: record, until: until,
		lastRead: base.CreatedAt, spans: map[string]map[span]time.Time{}, Changes: map[Address]objects.Change{},
	}
}

// Merge gathers the changes of a site after a base.
type Merge struct {
	all    *MergeCoordinator
	feed   Feed
	base   Base
	record EpochRecord
	until  time.Time
	// isLimited means that the merge ends at the position in record; see LimitTo.
	isLimited bool

	// filesRead counts the feed files that have been read; see FilesRead.
	filesRead atomic.Int64
	// largePermit is set once this merge has become the one large merge that the node allows.
	largePermit *objects.Permit

	// mu guards the rest while the files are read.
	mu sync.Mutex
	// spans maps each shard to the sequence ranges that were read after the base, and each range to the time of its
	// read. It includes reads after until.
	spans map[string]map[span]time.Time
	// Changes has the last change of each object.
	Changes map[Address]objects.Change
	bytes   int
	damaged []string
	// lastRead is the time of the last read of the site's changes that is not after until, or the base's time if there
	// is none. next is one change from the first read after until, meaning the read with the earliest PreviousReadAt.
	// Outage uses both.
	lastRead time.Time
	next     objects.Change
}

// LimitTo makes the merge end exactly at the sequence numbers that an earlier merge has reached. A time could not
// repeat that merge, because the files give times in whole seconds. Call LimitTo before Gather.
func (m *Merge) LimitTo(shards map[string]uint64) { m.record.Shards, m.isLimited = shards, true }

func (m *Merge) admits(at time.Time) bool { return m.until.IsZero() || !at.After(m.until) }

// Gather reads the feed files that the merge needs. A file's name gives only the time at which it was written, so the
// names can't show that no file is missing. Only the sequence numbers of a later read, or the feed's record, prove
// that.
func (m *Merge) Gather(ctx context.Context) error {
	isWhole := func() bool {
		_, hole := m.ReachedPosition()
		return hole == nil
	}
	names, err := m.feed.filesSince(ctx, m.base.Site, m.base.CreatedAt)
	if err != nil {
		return err
	}
	// Stop early only if the feed's record says that the changes are complete up to until. Otherwise read all files,
	// because the newest ones may contain more than the record says.
	endsEarly := m.isLimited || !m.until.IsZero() && !m.until.After(m.record.CompleteUntil)
	if err := m.readUntil(ctx, names, func() bool { return endsEarly && isWhole() }); err != nil || isWhole() {
		return err
	}
	// Changes are missing, so search the older files too. A leader with a slow clock gives its files names that are too
	// early.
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

// readUntil reads the named files in order, and stops as soon as hasEnough returns true.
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

// grow waits until this merge may become the one large merge that the node allows.
func (m *Merge) grow(ctx context.Context) error {
	m.all.initLarge.Do(func() { m.all.large = objects.NewSemaphore(1) })
	if m.largePermit == nil {
		m.largePermit = m.all.large.Acquire(ctx)
	}
	return context.Cause(ctx)
}

// FilesRead returns how many files Gather has read so far. It may be called concurrently with Gather.
func (m *Merge) FilesRead() int { return int(m.filesRead.Load()) }

// End drops the changes, and lets the next large merge begin.
func (m *Merge) End() {
	m.Changes = nil
	if m.bytes > maxMergedBytes/4 {
		runtime.GC() // otherwise the next one would grow on top of this garbage
	}
	if m.largePermit != nil {
		m.largePermit.Release()
	}
}

func (m *Merge) read(ctx context.Context, names []string) error {
	shared := m.all.splits.of(m.feed.Folder, m.base.Site)
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(filesAtOnce)
	large := objects.NewSemaphore(1) // each may have as many changes as a merge holds
	for _, name := range names {
		reading.Go(func() error {
			if !isShared(name) {
				turn := large.Acquire(ctx)
				if turn == nil {
					return ctx.Err()
				}
				defer turn.Release()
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
		if c.UpToSequence <= m.base.Shards[shard] || m.isLimited && c.UpToSequence > m.record.Shards[shard] {
			continue
		}
		if m.spans[shard] == nil {
			m.spans[shard] = map[span]time.Time{}
		}
		own := span{c.AfterSequence, c.UpToSequence} // two leaders may have made the same read
		m.spans[shard][own] = earlier(m.spans[shard][own], c.ReadAt)
		if !m.admits(c.ReadAt) {
			if m.next.PreviousReadAt.IsZero() || !c.PreviousReadAt.IsZero() && c.PreviousReadAt.Before(m.next.PreviousReadAt) {
				m.next = c
			}
			continue
		}
		if c.ReadAt.After(m.lastRead) {
			m.lastRead = c.ReadAt
		}
		if former := m.Changes[at]; c.UpToSequence > former.UpToSequence {
			m.Changes[at], m.bytes = c, m.bytes+c.Size()-former.Size()
		}
	}
	if m.bytes > maxMergedBytes {
		return errTooManyChanges
	}
	return nil
}

// ReachedPosition returns the position that the base plus the gathered changes reach. It returns an error if changes
// that the merge needs are missing.
func (m *Merge) ReachedPosition() (objects.Position, error) {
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

// checkOrder fails if the merge includes one read of changes but leaves out an earlier read. The result would be a
// state that the site never had.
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

// Outage is a long period in which a site wrote objects but its changes were not read. For a time within that period,
// it is unknown which writes came before it. Ended is zero if the site has not been read since Began; it is then also
// unknown whether the site wrote anything.
type Outage struct{ Began, Ended time.Time }

// OngoingOutage returns the outage of a site whose changes have not been read since lastRead. It returns nil if
// lastRead is only shortly before until.
func (f Feed) OngoingOutage(lastRead, until time.Time) *Outage {
	if until.Sub(lastRead) <= outageFiles*f.FileInterval {
		return nil
	}
	return &Outage{Began: lastRead}
}

// Outage returns the outage that includes the merge's end time, if that outage began long before the end time.
// Otherwise it returns nil.
func (m *Merge) Outage() *Outage {
	began := m.next.PreviousReadAt
	if m.lastRead.After(began) { // another leader has made that read, or the base is newer
		began = m.lastRead
	}
	if m.next.PreviousReadAt.IsZero() || m.until.Sub(began) <= outageFiles*m.feed.FileInterval {
		return nil
	}
	return &Outage{began, m.next.ReadAt}
}

// earlier returns the earlier of two times. If a is zero, it returns b.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
