package fjall

import (
	"context"
	"fmt"

	"github.com/zeebo/xxh3"
)

// A reader of changes wants a few groups of keys, and learns which only at the end of the journals. So Open leaves a
// small trace of each older record, and Complete reads only those again that belong to the groups.

// Since makes Open index only the records from a sequence number on.
type Since struct {
	Sequence uint64
	// GroupOf returns the part that a key shares with those that are read together with it.
	GroupOf func(key []byte) []byte
}

// trace has the offset of a record's batch, and a hash of its group in the lowest hashBits.
type trace uint64

// usualRecord is the size of a small record in a journal.
const hashBits, traceBytes, usualRecord = 24, 8, 192

func hashOf(group []byte) trace { return trace(xxh3.Hash(group) >> (64 - hashBits)) }

func (t trace) hash() trace   { return t & (1<<hashBits - 1) }
func (t trace) offset() int64 { return int64(t >> hashBits) }

// keepNewer returns the argument of run.add that leaves traces of the older records.
func (x *indexer) keepNewer(j *journal, reader *journalReader) func(key []byte) bool {
	j.older = make([]trace, 0, min(j.info.Size()/usualRecord, int64(x.IndexBytes/traceBytes))) // growing costs more than the traces
	return func(key []byte) bool {
		isNewer := reader.sequence >= x.Since.Sequence
		if !isNewer && reader.sequence >= x.unflushed {
			j.older = append(j.older, trace(reader.began)<<hashBits|hashOf(x.Since.GroupOf(key)))
			x.indexBytes += traceBytes
		}
		return isNewer
	}
}

// Complete indexes the older records of some groups, so that Scan is right for their keys. It is called once, before
// any other use of a snapshot but KeysSince.
func (s *Snapshot) Complete(ctx context.Context, groups map[string]bool) error {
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
		case x.IndexBytes < x.indexBytes+open.bytes():
			err = ErrBudget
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

// Next returns the lowest sequence number above those of all writes in the snapshot.
func (s *Snapshot) Next() uint64 { return max(s.next, s.unflushed) }

// KeysSince calls visit with the key of each record from a sequence number on, until visit returns false. The keys
// come in any order, and may repeat. It reads no table that is older.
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
