package wait

import (
	"context"
	"time"
)

type progressKey struct{}

// UntilStalled returns a context that ends when the work under it has reported no Progress for a time.
func UntilStalled(parent context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	timer := time.AfterFunc(patience, cancel)
	return context.WithValue(ctx, progressKey{}, func() { timer.Reset(patience) }), func() { timer.Stop(); cancel() }
}

// Progress returns the function that postpones the end of a context from UntilStalled. For any other, it does nothing.
func Progress(ctx context.Context) func() {
	if report, is := ctx.Value(progressKey{}).(func()); is {
		return report
	}
	return func() {}
}
