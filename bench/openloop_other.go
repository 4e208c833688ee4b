//go:build !linux

package bench

import (
	"context"
	"time"
)

// PauseUntil waits until t and reports whether ctx is still active.
func PauseUntil(ctx context.Context, t time.Time) bool {
	return Pause(ctx, time.Until(t)) == nil
}
