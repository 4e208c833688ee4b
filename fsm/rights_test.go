package fsm

import (
	"fmt"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// accessIndex is what a view says.
func accessIndex(t testing.TB, f *FSM) (index uint64) {
	t.Helper()
	_, err := f.View(func(r storage.Reader) (err error) {
		index, err = storage.AccessIndex(r)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return index
}

// TestSettledRights: a caller with an open view never sees fewer changes than the view shows, and
// sees all of them once changes stop. This holds after writes, a snapshot and a restart.
func TestSettledRights(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f := openFSM(t, dir)
	done := make(chan struct{})
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for views := 0; ; views++ {
				select {
				case <-done:
					return
				default:
				}
				_, err := f.View(func(r storage.Reader) error {
					settled := f.SettledRights()
					shown, err := storage.AccessIndex(r)
					if settled != 0 && settled < shown {
						t.Errorf("view %d shows the change at %d, and %d is told", views, shown, settled)
					}
					return err
				})
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	const changes = 2000
	var seen uint64
	for index := uint64(1); index <= changes; index++ {
		record := storage.AccessRecord{Key: storage.GrantRecord("ci"), Document: fmt.Appendf(nil, `{"role":"viewer","id":"%d"}`, index)}
		results := apply(t, f, logEntry(t, index, storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}))
		if seen = index; results[0][0].Code != "" {
			t.Fatal(results[0][0])
		}
	}
	close(done)
	readers.Wait()
	if got := f.SettledRights(); got != changes || accessIndex(t, f) != changes {
		t.Fatalf("%d is told after %d changes, and a view says %d", got, changes, accessIndex(t, f))
	}

	other := openFSM(t, t.TempDir())
	restore(t, other, snapshotOf(t, f))
	if got := other.SettledRights(); got != changes {
		t.Errorf("%d is told after a snapshot", got)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if got := openFSM(t, dir).SettledRights(); got != changes {
		t.Errorf("%d is told after a new start", got)
	}
}
