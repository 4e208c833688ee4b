package shardfiles

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
)

// One shard has its records in a journal, and the other one in a table.
func TestChangesAgreeWithAWholeScan(t *testing.T) {
	t.Parallel()
	dir := unzip(t)
	for partition := range uint32(2) {
		all, last := scanAll(t, dir, partition), uint64(0)
		for _, o := range all {
			last = max(last, o.Sequence)
		}
		for _, from := range append(all, guarded.Stored{}) {
			var got, want []guarded.Stored
			for _, o := range all {
				if o.Sequence > from.Sequence {
					want = append(want, o)
				}
			}
			s, err := NewVolume(dir, 1<<20).Changes(t.Context(), guarded.Shard{Folder: filepath.Join(dir, fmt.Sprint(partition))}, from.Sequence)
			must(t, err)
			must(t, s.Scan("", func(o guarded.Stored) error {
				o.Partition = partition
				got = append(got, o)
				return nil
			}))
			next, _ := s.Position()
			s.Close()
			if !reflect.DeepEqual(got, want) || next != last {
				t.Fatalf("shard %d from %d: got %d ids and the position %d, want %d and %d", partition, from.Sequence, len(got), next, len(want), last)
			}
		}
	}
}

// BenchmarkOneSale reads one changed receipt from a shard that has 100,000 in its journal.
func BenchmarkOneSale(b *testing.B) {
	const receipts = 100_000
	dir := unzip(b)
	shard, volume := guarded.Shard{Folder: filepath.Join(dir, "0")}, NewVolume(dir, 2<<20)
	value := bytes.Repeat([]byte("x"), 250)
	must(b, fjall.Append(b.Context(), shard.Folder, func(put func(key, value []byte) error) (err error) {
		for n := 0; err == nil && n < receipts; n++ {
			key := fmt.Sprintf("r-20270102-till-1-%08d\x00", n)
			err = cmp.Or(put([]byte(key+entryKind+"receipt"), value), put([]byte(key+metadataKey), value[:11]))
		}
		return err
	}))
	read := func(since uint64) (next uint64) {
		s, err := volume.Changes(b.Context(), shard, since)
		must(b, err)
		defer s.Close()
		next, _ = s.Position()
		return next
	}
	for since := read(math.MaxUint64) - 2; b.Loop(); {
		read(since)
	}
}
