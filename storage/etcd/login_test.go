package etcd_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// All nodes reconnect to an etcd that needs seconds of its only CPU per password, and that checks
// every password even if the client has stopped waiting.
func TestBusyEtcdLogsEverybodyIn(t *testing.T) {
	const nodes, streams, work, enough = 10, 3, 5 * time.Second, 20 * time.Minute
	var waiting atomic.Int64
	waiting.Store(nodes * streams)
	synctest.Test(t, func(t *testing.T) {
		whole, cancel := context.WithTimeout(t.Context(), enough)
		defer cancel()
		processor := make(chan struct{}, 1)
		check := func(ctx context.Context) (string, error) {
			done := make(chan struct{})
			go func() {
				select {
				case processor <- struct{}{}:
				case <-whole.Done():
					return
				}
				wait.For(whole, work)
				<-processor
				close(done)
			}()
			select {
			case <-done:
				return "token", nil
			case <-ctx.Done():
				return "", status.FromContextError(ctx.Err()).Err()
			case <-whole.Done():
				return "", whole.Err()
			}
		}
		var all sync.WaitGroup
		for range nodes {
			logins := &etcd.Logins{}
			for range streams {
				all.Go(func() {
					for whole.Err() == nil {
						asking, cancel := context.WithTimeout(whole, 10*time.Second)
						_, err := logins.Login(asking, check)
						cancel()
						if err == nil {
							waiting.Add(-1)
							return
						}
						wait.For(whole, 100*time.Millisecond)
					}
				})
			}
		}
		all.Wait()
	})
	if n := waiting.Load(); n != 0 {
		t.Errorf("%d streams are not logged in after %v", n, enough)
	}
}

// A member that hangs costs a few seconds: the next login asks another.
func TestLoginAtMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		logins := &etcd.Logins{}
		_, hung := logins.Login(t.Context(), func(ctx context.Context) (string, error) {
			<-ctx.Done()
			return "", status.FromContextError(ctx.Err()).Err()
		})
		token, next := logins.Login(t.Context(), func(context.Context) (string, error) { return "token", nil })
		took := time.Since(began)
		if status.Code(hung) != codes.DeadlineExceeded || next != nil || token != "token" || took > 5*time.Second {
			t.Errorf("got %v, then %q and %v after %v, want a timeout, then a token, within 5s", hung, token, next, took)
		}
	})
}

// A used token is not returned again, because the caller may be asking after etcd refused it.
func TestEachLoginIsForThoseWhoWait(t *testing.T) {
	logins := &etcd.Logins{}
	for _, want := range []string{"first", "second"} {
		if got, err := logins.Login(t.Context(), func(context.Context) (string, error) { return want, nil }); got != want || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}
