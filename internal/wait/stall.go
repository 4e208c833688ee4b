package wait

import (
	"context"
	"time"
)

type progressKey struct{}

// UntilStalled returns a context that ends when the work under it has reported no Progress for a time.
func UntilStalled(parent context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	return UntilStalledCause(parent, patience, context.Canceled)
}

// UntilStalledCause is UntilStalled with the context.Cause of a stall.
func UntilStalledCause(parent context.Context, patience time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(patience, func() { cancel(cause) })
	return OnProgress(ctx, func() { timer.Reset(patience) }), func() { timer.Stop(); cancel(nil) }
}

// OnProgress returns a context whose Progress is report.
func OnProgress(parent context.Context, report func()) context.Context {
	return context.WithValue(parent, progressKey{}, report)
}

// Progress returns the function with which the work under a context says that it moves. By default, that does nothing.
func Progress(ctx context.Context) func() {
	if report, is := ctx.Value(progressKey{}).(func()); is {
		return report
	}
	return func() {}
}
