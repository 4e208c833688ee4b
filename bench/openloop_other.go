//go:build !linux

package bench

import (
	"context"
	"time"
)

// pauseUntil waits until t and reports whether ctx is still active.
func pauseUntil(ctx context.Context, t time.Time) bool {
	return pause(ctx, time.Until(t)) == nil
}
