package queue

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAMergedKeyStandsForItsOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := startQueue(t)
		q.Merge("till", "shop")
		q.Merge("stock", "shop")
		q.Add("till")
		q.AddRoutine("stock")
		wantNext(t, q, "shop")
		q.AddAfter("stock", time.Minute)
		q.Done("shop")
		if got := q.MergedKeys("shop"); q.Depth() != 0 || !slices.Equal(got, []string{"stock", "till"}) {
			t.Errorf("got %d keys in the queue and the parts %v, want none and both members", q.Depth(), got)
		}
		wantNext(t, q, "shop")
		q.Split("till")
		wantNext(t, q, "till")
		if q.Owner("till") != "till" || q.Owner("stock") != "shop" {
			t.Errorf("got the owners %s and %s, want till and shop", q.Owner("till"), q.Owner("stock"))
		}
	})
}
