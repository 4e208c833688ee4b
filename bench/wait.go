package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Pause waits for d. If ctx is done first, it returns the cause.
func Pause(ctx context.Context, d time.Duration) error {
	if !wait.For(ctx, d) {
		return context.Cause(ctx)
	}
	return nil
}

// errGaveUp means that a condition did not come true within its limit.
var errGaveUp = errors.New("gave up")

// poll calls ask at intervals until it reports done or fails. If the limit expires first, the error
// is errGaveUp, with the state that ask last described.
func poll(ctx context.Context, limit, interval time.Duration, ask func() (done bool, state string, err error)) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		done, state, err := ask()
		if done || err != nil {
			return err
		}
		if Pause(limited, interval) != nil {
			return cmp.Or(context.Cause(ctx), fmt.Errorf("%w after %s: %s", errGaveUp, limit, state))
		}
	}
}

// Settle waits until the control plane at addr has written nothing for the time quiet. It is not an
// error if the writes continue beyond the limit, because the measurement that follows shows them.
func (h *Host) Settle(ctx context.Context, addr string, quiet, limit time.Duration) error {
	last, since := uint64(0), time.Now()
	err := poll(ctx, limit, 100*time.Millisecond, func() (bool, string, error) {
		index, err := h.AppliedIndex(ctx, addr)
		if index != last {
			last, since = index, time.Now()
		}
		return time.Since(since) >= quiet, fmt.Sprintf("index %d is new", last), err
	})
	if errors.Is(err, errGaveUp) {
		h.Logf("waiting for the writes to end: %v", err)
		return nil
	}
	return err
}

// Alongside runs background in a goroutine while fn runs, and waits for both. The context of
// background ends when fn has returned.
func Alongside(ctx context.Context, background func(running context.Context) error, fn func() error) error {
	running, stop := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- background(running) }()
	err := fn()
	stop()
	return errors.Join(err, <-done)
}
