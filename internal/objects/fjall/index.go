package fjall

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/zeebo/xxh3"
)

// Journals are unsorted, so a snapshot builds an index of their keys. The index consists of sorted runs, each of which
// covers a contiguous section of a journal. A journal only grows, so later snapshots reuse the full runs, and read only
// the part of the journal after them.

// runEntries is the number of entries at which a run is full. entryBytes is the size of an entry in memory.
const runEntries, entryBytes = 1 << 15, 32

// entry locates an item in a journal, and its key in run.keys. sum is a checksum that detects whether the item has
// changed since it was indexed.
type entry struct {
	sequence         uint64
	at               int64
	size, sum, keyAt uint32
	keySize          uint16
	deleted          bool
}

// run is the sorted index of a stretch of a journal. It does not change once a snapshot has it.
type run struct {
	entries []entry
	keys    []byte
	// end is the journal offset just after the section that the run covers. last is the sequence number of the
	// section's last batch.
	end    int64
	last   uint64
	isFull bool
}

func (r *run) key(e entry) []byte {
	end := e.keyAt + uint32(e.keySize)
	return r.keys[e.keyAt:end:end]
}

func (r *run) bytes() int { return len(r.entries)*entryBytes + len(r.keys) }

// add indexes the batch that j has just read. If keep is not nil, only the records whose keys it accepts are indexed.
func (r *run) add(j *journalReader, keep func(key []byte) bool) error {
	for i := range j.items {
		it := &j.items[i]
		if it.keyspace != ownKeyspace || it.kind > kindTombstone {
			return unknown("a record of kind %d in keyspace %d", it.kind, it.keyspace)
		}
		if keep != nil && !keep(it.key) {
			continue
		}
		r.entries = append(r.entries, entry{
			sequence: j.sequence, at: it.at, size: uint32(len(it.whole)), sum: uint32(xxh3.Hash(it.whole)),
			keyAt: uint32(len(r.keys)), keySize: uint16(len(it.key)), deleted: it.kind == kindTombstone,
		})
		r.keys = append(r.keys, it.key...)
	}
	r.end, r.last, r.isFull = j.at, j.sequence, len(r.entries) >= runEntries
	return nil
}

// journal is an open journal with its index.
type journal struct {
	file *os.File
	info os.FileInfo
	runs []run
	// older holds a compact trace of each record that is not in runs because it is older than Options.Since.
	older []trace
}

// indexer builds the index of a snapshot's journals, one journal after the other.
type indexer struct {
	*Snapshot
	Options
	// minSequence is the lowest sequence number that the next batch may have.
	minSequence uint64
}

func (x *indexer) index(ctx context.Context, j *journal) error {
	reader, open := journalReader{file: j.file, salvage: x.Salvage}, run{}
	for _, r := range x.EarlierSnapshot.fullRuns(j.info, x.unflushed) {
		x.keep(j, r)
		reader.at, x.minSequence = r.end, r.last+1
	}
	var keep func([]byte) bool
	for more, batches := true, 0; more; batches++ {
		if batches == 2 && x.Since != nil { // sorted needs the first two
			keep = x.keepNewer(j, &reader)
		}
		var err error
		if more, err = reader.next(ctx); more {
			// No checksum covers a batch's sequence number, so check it against the previous batch's number.
			if reader.sequence < x.minSequence && !(x.Salvage && reader.isTorn) {
				return damaged("the batch before offset %d is out of order", reader.at)
			}
			x.minSequence, err = reader.sequence+1, open.add(&reader, keep)
		}
		x.next = max(x.next, x.minSequence)
		if x.MaxIndexBytes < x.indexBytes+open.bytes() {
			err = ErrIndexTooLarge
		}
		if err != nil {
			return err
		}
		if open.isFull || !more && len(open.entries) > 0 {
			x.keep(j, x.sorted(open, len(j.runs) == 0))
			open = run{entries: open.entries[:0], keys: open.keys[:0]}
		}
	}
	x.isTorn = x.isTorn || reader.isTorn
	return ctx.Err()
}

// sorted returns a sorted copy of a run.
func (x *indexer) sorted(r run, isFirst bool) run {
	r.entries, r.keys = slices.Clone(r.entries), slices.Clone(r.keys)
	if first := r.entries[0].sequence; isFirst {
		// The first batch of a journal has no predecessor to check its sequence number against, and a corrupted number
		// that is too low would make the batch look as if it were already in a table. So derive its number from the
		// next batch. If a table does have the batch, this only repeats the same write.
		count, sequence := len(r.entries), max(first, x.unflushed)
		if next := slices.IndexFunc(r.entries, func(e entry) bool { return e.sequence != first }); next > 0 {
			count, sequence = next, r.entries[next].sequence-1
		} else if len(x.journals) > 1 {
			sequence = first // the other journals confirm it
		}
		for i := range count {
			r.entries[i].sequence = sequence
		}
		r.last = max(r.last, sequence)
	}
	slices.SortFunc(r.entries, func(a, b entry) int {
		if order := bytes.Compare(r.key(a), r.key(b)); order != 0 {
			return order
		}
		return cmp.Compare(b.at, a.at)
	})
	return r
}

// keep adds a run to a journal's index. It drops the run's entries if all of them have been flushed to tables.
func (x *indexer) keep(j *journal, r run) {
	if r.last < x.unflushed {
		r.entries, r.keys = nil, nil
	}
	j.runs, x.indexBytes = append(j.runs, r), x.indexBytes+r.bytes()
}

// fullRuns returns the runs of a journal that a later snapshot can share.
func (s *Snapshot) fullRuns(file os.FileInfo, unflushed uint64) []run {
	if s == nil || s.isTorn || s.unflushed > unflushed {
		return nil
	}
	for _, j := range s.journals {
		if j.info.Name() == file.Name() && os.SameFile(j.info, file) {
			return slices.DeleteFunc(slices.Clone(j.runs), func(r run) bool { return !r.isFull })
		}
	}
	return nil
}

// runCursor is a source over one run. It skips the records with a sequence number below minSequence, because the tables
// already have them.
type runCursor struct {
	run
	file        *os.File
	minSequence uint64
	current     entry
}

func (r run) from(key []byte, file *os.File, least uint64) source {
	first, _ := slices.BinarySearchFunc(r.entries, key, func(e entry, key []byte) int { return bytes.Compare(r.key(e), key) })
	r.entries = r.entries[first:]
	return &runCursor{run: r, file: file, minSequence: least}
}

func (c *runCursor) next() (Record, bool, error) {
	for len(c.entries) > 0 {
		if c.current, c.entries = c.entries[0], c.entries[1:]; c.current.sequence >= c.minSequence {
			return Record{Key: c.key(c.current), Sequence: c.current.sequence, Deleted: c.current.deleted, InJournal: true}, true, nil
		}
	}
	return Record{}, false, nil
}

func (c *runCursor) value() ([]byte, error) {
	data, err := extent{uint64(c.current.at), uint64(c.current.size)}.read(c.file)
	if err == nil && uint32(xxh3.Hash(data)) != c.current.sum {
		err = damaged("the record at offset %d has changed", c.current.at)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.file.Name(), err)
	}
	var it item
	it.take(data) // the same bytes were an item before
	return unpack(it.stored, it.compression, it.size)
}
