package inventory

import (
	"strconv"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestRemovedRecordsAreRemembered: also those that went while the changes were missed, as
// with a restore.
func TestRemovedRecordsAreRemembered(t *testing.T) {
	t.Parallel()
	w := newWorld(t, shop)
	i, store := forgetful(t, w, 0, nil)
	<-i.Ready()
	commit := func(command storage.RecordUnitStatus) {
		t.Helper()
		if err := i.WaitFor(t.Context(), w.must(command)); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(cluster, unit string) {
		t.Helper()
		commit(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Remove: []storage.UnitRef{{Cluster: cluster, Unit: unit}}})
	}
	remove("a", "u1")
	store.forget.Store(1)
	remove("b", "u2")
	commit(record("cart", unit("cart", "a", "u9", "u9", model.UnitRunning)))
	for id, want := range map[string]bool{"u1": true, "u2": true, "u9": true, "u10": false} {
		if got := i.Recorded(id, 0); got != want {
			t.Errorf("%s: got recorded %v, want %v", id, got, want)
		}
	}
	if got := store.watches.Load(); got != 2 {
		t.Errorf("got %d loads, want 2", got)
	}
}

func TestFormerUnitsAreBounded(t *testing.T) {
	t.Parallel()
	var f former
	for n := range 5 * formerLimit {
		f.add(strconv.Itoa(n), 1)
	}
	if got := len(f.newest) + len(f.before); got > 2*formerLimit {
		t.Errorf("got %d, want at most %d", got, 2*formerLimit)
	}
	for n := 4 * formerLimit; n < 5*formerLimit; n++ {
		if !f.has(strconv.Itoa(n), 0) {
			t.Fatalf("%d of %d is forgotten", n, 5*formerLimit)
		}
	}
}
