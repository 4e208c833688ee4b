package fjall

import (
	"context"
	"fmt"

	"github.com/zeebo/xxh3"
)

// A caller that looks for changed objects needs all records of a few groups of keys (such as the keys of one object),
// but learns which groups only after it has read the journals to their end. So Open indexes only the new records, and
// keeps a small trace of each older record. IndexGroups then rereads only the older records that belong to the wanted
// groups.

// SinceFilter makes Open index only the journal records whose sequence number is at least Sequence.
type SinceFilter struct {
	Sequence uint64
	// GroupOf returns the part of a key that identifies its group. The keys of one group are always read together.
	GroupOf func(key []byte) []byte
}

// trace is a compact reference to a record that was not indexed. The high bits hold the offset of the record's batch,
// and the lowest hashBits hold a hash of its key's group.
type trace uint64

// hashBits is the width of the group hash in a trace, and traceBytes is the size of a trace. usualRecord is the size of
// a typical small journal record, and is used to estimate the number of traces.
const hashBits, traceBytes, usualRecord = 24, 8, 192

func hashOf(group []byte) trace { return trace(xxh3.Hash(group) >> (64 - hashBits)) }

func (t trace) hash() trace   { return t & (1<<hashBits - 1) }
func (t trace) offset() int64 { return int64(t >> hashBits) }

// keepNewer returns a filter for run.add that accepts only the records from Options.Since on. The filter keeps a trace
// of each older record that no table has yet.
func (x *indexer) keepNewer(j *journal, reader *journalReader) func(key []byte) bool {
	j.older = make([]trace, 0, min(j.info.Size()/usualRecord, int64(x.MaxIndexBytes/traceBytes))) // growing costs more than the traces
	return func(key []byte) bool {
		isNewer := reader.sequence >= x.Since.Sequence
		if !isNewer && reader.sequence >= x.unflushed {
			j.older = append(j.older, trace(reader.began)<<hashBits|hashOf(x.Since.GroupOf(key)))
			x.indexBytes += traceBytes
		}
		return isNewer
	}
}

// IndexGroups indexes the older records of the given groups, which Options.Since had left out, so that Scan returns
// correct results for their keys. Call it once, before any other use of the snapshot except KeysSince.
func (s *Snapshot) IndexGroups(ctx context.Context, groups map[string]bool) error {
	hashes := map[trace]bool{}
	for group := range groups {
		hashes[hashOf([]byte(group))] = true
	}
	x := indexer{Snapshot: s, Options: s.options}
	for _, j := range s.journals {
		if err := x.complete(j, hashes, groups); err != nil {
			return fmt.Errorf("%s: %w", j.file.Name(), err)
		}
	}
	return ctx.Err()
}

func (x *indexer) complete(j *journal, hashes map[trace]bool, groups map[string]bool) error {
	reader, open := journalReader{file: j.file}, run{}
	keep := func(key []byte) bool { return groups[string(x.Since.GroupOf(key))] }
	for _, t := range j.older {
		if t.offset() < reader.at || !hashes[t.hash()] { // a batch is read once
			continue
		}
		reader.seek(t.offset())
		found, err := reader.take()
		switch {
		case err != nil:
		case !found || reader.sequence >= x.Since.Sequence:
			err = damaged("the batch at offset %d has changed", t.offset())
		case x.MaxIndexBytes < x.indexBytes+open.bytes():
			err = ErrIndexTooLarge
		default:
			err = open.add(&reader, keep)
		}
		if err != nil {
			return err
		}
	}
	if len(open.entries) > 0 {
		x.keep(j, x.sorted(open, false))
	}
	return nil
}

// NextSequence returns the lowest sequence number above those of all writes in the snapshot.
func (s *Snapshot) NextSequence() uint64 { return max(s.next, s.unflushed) }

// KeysSince calls visit with the key of each record whose sequence number is at least since, until visit returns false.
// The keys come in any order, and may repeat. Tables that hold only older records are not read.
func (s *Snapshot) KeysSince(since uint64, visit func(key []byte) bool) error {
	var sources []source
	for _, t := range s.tables {
		if t.highest >= since {
			sources = append(sources, t.from(nil))
		}
	}
	for _, j := range s.journals {
		for _, r := range j.runs {
			sources = append(sources, r.from(nil, j.file, s.unflushed))
		}
	}
	for len(sources) > 0 {
		switch r, more, err := sources[0].next(); {
		case err != nil:
			return err
		case !more:
			sources = sources[1:]
		case r.Sequence >= since && !visit(r.Key):
			return nil
		}
	}
	return nil
}
