package grids

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func TestAProjectGetsOneTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		places := &LargeObjectLimiter{node: make(chan struct{}, LargeObjectsPerNode)}
		takes := func(turn *LargeObjectPermit) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return turn.Acquire(ctx) == nil
		}
		first := places.NewPermit("a")
		if !takes(first) || takes(places.NewPermit("a")) || !takes(places.NewPermit("b")) || takes(places.NewPermit("c")) {
			t.Fatal("want one turn each for a and b, and none for c")
		}
		if first.Release(); !takes(places.NewPermit("c")) {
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
	places := &LargeObjectLimiter{node: make(chan struct{}, 1)}
	first := boundedShard{largeShard{}, places.NewPermit("first")}
	if _, found, err := first.Get(t.Context(), "large", model.MaxObjectBytes); !found || err != nil {
		t.Fatalf("got %v, %v with a turn", found, err)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	late := boundedShard{largeShard{}, places.NewPermit("late")}
	if _, _, err := late.Get(impatient, "large", model.MaxObjectBytes); model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("got %v without a turn", err)
	}
}
