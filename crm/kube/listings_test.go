package kube

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/oprc/oprc-pm/model"
)

// Fault: Several callers list two data grids at once, and then a listing times out.
// Expected: Each data grid works on one listing at a time, and only the one that timed out gets a rest.
func TestListingsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var s listings
		list := func(process string, result error) error {
			return s.runExclusive(t.Context(), process, func() error { <-time.After(slowListing); return result })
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
		if callers.Wait(); time.Since(began) != 3*slowListing {
			t.Errorf("the listings took %v, want three turns", time.Since(began))
		}

		late := model.Errorf(model.CodeClusterTimeout, "late")
		want(s.runExclusive(t.Context(), "a", func() error { return late }), late)
		want(list("a", late), late)
		want(list("a", nil), errListingCooldown)
		want(list("b", nil), nil)
		<-time.After(listingCooldown)
		want(list("a", nil), nil)
	})
}

// TestOpenShardsAreCountedWithoutStats: that call would load all objects into the data grid's memory.
func TestOpenShardsAreCountedWithoutStats(t *testing.T) {
	t.Parallel()
	conn, err := grpc.NewClient("passthrough:///grid", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(func(_ context.Context, method string, _, _ any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
			if method != valueMethod {
				t.Errorf("got a call of %s", method)
			}
			return nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	g := &DataGrid{link: &link{ClientConn: conn}, probeTimeout: time.Minute}
	if got, err := g.countOpen(t.Context(), []Shard{{"c", 0}, {"c", 1}}); got != 2 || err != nil {
		t.Errorf("got %d, %v, want 2", got, err)
	}
}
