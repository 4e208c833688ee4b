package classes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/objects"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a batch is short, but its entries are so many that they take far more memory than its text.
// Expected: it needs the turn, and is refused if it is larger than the largest object.
func TestBatchesOfTinyEntries(t *testing.T) {
	t.Parallel()
	batch := func(objects, entries int) (lines []byte) {
		var more strings.Builder
		for i := 1; i < entries; i++ {
			fmt.Fprintf(&more, `,"%x":1`, i)
		}
		for id := range objects {
			lines = fmt.Appendf(lines, `{"id":%d,"entries":{"0":1%s}}`+"\n", id, more.String())
		}
		return lines
	}
	places := &NewService(nil, nil, nil).LargeObjects
	other := places.Turn("a")
	if err := other.Take(t.Context()); err != nil {
		t.Fatal(err)
	}
	m := &shardMap{collections: []model.ObjectCollection{{Name: "a", Partitions: 1}}, large: places.Turn("a")}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	const small = SmallObjectBytes / model.ObjectItemBytes
	for _, c := range []struct {
		objects, entries int
		want             model.Code
	}{{1000, 20, ""}, {1, small, model.CodeThrottled}, {100, small / 100, model.CodeThrottled}} {
		if _, err := splitBatch(impatient, m, batch(c.objects, c.entries)); model.CodeOf(err) != c.want {
			t.Errorf("%+v without a turn: got %v", c, err)
		}
	}
	other.End()
	if _, err := splitBatch(t.Context(), m, batch(1000, model.MaxObjectBytes/model.ObjectItemBytes/1000)); model.CodeOf(err) != model.CodeTooLarge {
		t.Errorf("got %v for a million entries", err)
	}
}

func TestAProjectGetsOneTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		places := &largePlaces{node: make(chan struct{}, LargeObjectsPerNode)}
		takes := func(turn *largeTurn) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return turn.Take(ctx) == nil
		}
		first := places.Turn("a")
		if !takes(first) || takes(places.Turn("a")) || !takes(places.Turn("b")) || takes(places.Turn("c")) {
			t.Fatal("want one turn each for a and b, and none for c")
		}
		if first.End(); !takes(places.Turn("c")) {
			t.Error("c gets no turn after that of a")
		}
	})
}

// largeShard has only objects that are larger than a small one.
type largeShard struct{ objects.Shard }

func (largeShard) Get(_ context.Context, _ string, maxBytes int) (model.Object, bool, error) {
	if maxBytes <= SmallObjectBytes {
		return model.Object{}, false, model.Errorf(model.CodeTooLarge, "too large")
	}
	return model.Object{}, true, nil
}

func TestALargeObjectIsReadOnlyWithATurn(t *testing.T) {
	t.Parallel()
	places := &largePlaces{node: make(chan struct{}, 1)}
	first := boundedShard{largeShard{}, places.Turn("first")}
	if _, found, err := first.Get(t.Context(), "large", model.MaxObjectBytes); !found || err != nil {
		t.Fatalf("got %v, %v with a turn", found, err)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	late := boundedShard{largeShard{}, places.Turn("late")}
	if _, _, err := late.Get(impatient, "large", model.MaxObjectBytes); model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("got %v without a turn", err)
	}
}
