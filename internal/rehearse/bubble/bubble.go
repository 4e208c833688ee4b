// Package bubble runs code in synthetic time. The clock stands still while any goroutine is
// computing, and jumps to the next timer when all are blocked. Hours of waiting take only as long
// as the work done in them, and the synthetic duration is always the same, however busy the machine
// is.
//
// It offers what testing/synctest offers to tests, and is built on that package. Code in a bubble
// must not wait for anything outside it, such as the network, other processes, or channels created
// earlier, because time would stand still meanwhile.
package bubble

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Run calls fn in synthetic time, starting at start, which must be after the year 2000. It returns
// when fn and all goroutines that fn started have finished. The context passed to fn is canceled
// when fn returns. Run must not be called from code that already runs in synthetic time.
func Run(start time.Time, fn func(ctx context.Context)) {
	// synctest needs a testing.T. One that belongs to no test is enough, because synctest only checks whether it
	// failed.
	synctest.Test(new(testing.T), func(*testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		wait.For(ctx, time.Until(start.Round(0))) // use the wall clock, because the monotonic one started with the program
		fn(ctx)
	})
}
