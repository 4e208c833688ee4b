package kube

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Fault: Several callers list two data grids at once, and then a listing times out.
// Expected: Each data grid works on one listing at a time, and only the one that timed out gets a rest.
func TestListingsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s listings
		list := func(process string, result error) error {
			return s.inTurn(t.Context(), process, func() error { <-time.After(time.Second); return result })
		}
		want := func(got, want error) {
			t.Helper()
			if !errors.Is(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
		var callers sync.WaitGroup
		began := time.Now()
		for _, process := range []string{"a", "a", "a", "b", "b"} {
			callers.Go(func() { want(list(process, nil), nil) })
		}
		if callers.Wait(); time.Since(began) != 3*time.Second {
			t.Errorf("the listings took %v, want 3s", time.Since(began))
		}

		late := model.Errorf(model.CodeClusterTimeout, "late")
		want(list("a", late), late)
		want(list("a", nil), errListingRests)
		want(list("b", nil), nil)
		<-time.After(listingRest)
		want(list("a", nil), nil)
	})
}
