package fjall

import (
	"bytes"
	"cmp"
	"slices"
)

// Record is the last write to a key. Its bytes stay valid, and must not be changed.
type Record struct {
	Key, Value []byte
	// Sequence is higher for a later write.
	Sequence uint64
	// Deleted is true for a tombstone, which a compaction may drop. InJournal is true if the record has not been
	// flushed to a table yet.
	Deleted, InJournal bool
}

// source gives records in the order of their keys, and for one key the newest first.
type source interface {
	// next returns the next record, or false at the end. The record's Value may be unset; the value method returns it.
	next() (Record, bool, error)
	// value returns the value of the record that next returned last.
	value() ([]byte, error)
}

// head is a source together with its current record, for merging several sources.
type head struct {
	Record
	source
}

func headOrder(a, b *head) int {
	return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Sequence, a.Sequence))
}

// Scan calls visit with the newest record of each key greater than or equal to from, in key order, until visit returns
// an error.
func (s *Snapshot) Scan(from []byte, visit func(Record) error) error {
	var heads []*head
	for _, source := range s.sources(from) {
		var err error
		if heads, err = advance(slices.Insert(heads, 0, &head{source: source})); err != nil {
			return err
		}
	}
	for last := []byte(nil); len(heads) > 0; {
		var err error
		if r := heads[0].Record; last == nil || !bytes.Equal(r.Key, last) {
			last = r.Key
			if r.Value, err = heads[0].value(); err == nil {
				err = visit(r)
			}
		}
		if err == nil {
			heads, err = advance(heads)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Snapshot) sources(from []byte) (all []source) {
	for _, t := range s.tables {
		all = append(all, t.from(from))
	}
	for _, j := range s.journals {
		for _, r := range j.runs {
			all = append(all, r.from(from, j.file, s.unflushed))
		}
	}
	return all
}

// advance moves the first of some sorted heads to its next record, and keeps them sorted.
func advance(heads []*head) ([]*head, error) {
	first := heads[0]
	record, more, err := first.next()
	if first.Record = record; !more {
		return heads[1:], err
	}
	if len(heads) > 1 && headOrder(first, heads[1]) > 0 {
		at, _ := slices.BinarySearchFunc(heads[1:], first, headOrder)
		copy(heads, heads[1:at+1])
		heads[at] = first
	}
	return heads, nil
}
