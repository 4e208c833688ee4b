package wait

import (
	"context"
	"time"
)

type progressKey struct{}

// UntilStalled returns a context that is canceled when the work that uses it has reported no progress for the duration
// patience. The work reports progress with the function that Progress returns.
func UntilStalled(parent context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	return UntilStalledCause(parent, patience, context.Canceled)
}

// UntilStalledCause is like UntilStalled, but context.Cause returns cause after a stall.
func UntilStalledCause(parent context.Context, patience time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(patience, func() { cancel(cause) })
	return OnProgress(ctx, func() { timer.Reset(patience) }), func() { timer.Stop(); cancel(nil) }
}

// OnProgress returns a context that calls report whenever the work that uses it reports progress. See Progress.
func OnProgress(parent context.Context, report func()) context.Context {
	return context.WithValue(parent, progressKey{}, report)
}

// Progress returns the function that work running under ctx calls to report progress. That function does nothing unless
// ctx comes from OnProgress or UntilStalled.
func Progress(ctx context.Context) func() {
	if report, is := ctx.Value(progressKey{}).(func()); is {
		return report
	}
	return func() {}
}
