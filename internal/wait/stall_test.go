package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAStallEndsTheContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := UntilStalled(t.Context(), time.Minute)
		defer cancel()
		for range 10 {
			For(ctx, 30*time.Second)
			Progress(ctx)()
		}
		if <-ctx.Done(); time.Since(began) != 6*time.Minute {
			t.Errorf("the context has ended after %v, want 6m", time.Since(began))
		}
	})
}
