package deadline

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestContext(t *testing.T) {
	t.Parallel()
	base, stop := context.WithCancel(context.Background())
	ctx := New(base, time.Now().Add(time.Hour))
	if err := ctx.Err(); err != nil {
		t.Errorf("Err %v before the deadline", err)
	}
	child, cancel := context.WithCancel(ctx)
	defer cancel()
	stop()
	<-child.Done()
	if err := ctx.Err(); !errors.Is(err, context.Canceled) {
		t.Errorf("Err %v after the base ended, want canceled", err)
	}
	late := New(context.Background(), time.Now().Add(-time.Second))
	if err := late.Err(); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Err %v after the deadline", err)
	}
	<-late.Done()
	released := New(context.Background(), time.Now().Add(time.Hour))
	done := released.Done()
	released.Release()
	<-done
	if deadline, ok := released.Deadline(); !ok || deadline.IsZero() {
		t.Errorf("Deadline %v %v", deadline, ok)
	}
}
