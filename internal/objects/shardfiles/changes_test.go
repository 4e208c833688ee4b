package shardfiles

import (
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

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
