package dispatch

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Earlier releases do not understand units whose ids do not reflect their content, or data grids
// with an implicit shard type. As leaders they would replace all such units, and the objects would
// be lost. So neither feature is used until the state has storage.ContentFormat, which earlier
// releases refuse. The format is raised only when every node can read it.

const (
	// formatRetry is the delay before the next attempt to raise the format.
	formatRetry = 10 * time.Second
	// hindrance describes what the dispatcher is waiting for meanwhile.
	hindrance = "all nodes run this release"
)

// raiseFormat upgrades the state to storage.ContentFormat. It returns false while some node cannot read
// that format.
func (x *records) raiseFormat(ctx context.Context) (bool, error) {
	x.mu.Lock()
	waits := time.Since(x.unraised) < formatRetry
	x.mu.Unlock()
	if waits {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	_, err := x.deps.Store.Apply(ctx, storage.Request{Command: storage.RaiseFormat{}, LeaderTerm: x.term})
	switch {
	case err == nil:
		return true, nil
	case model.CodeOf(err) != model.CodeFailedPrecondition:
		return false, fmt.Errorf("raise the format of the state: %w", err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.unraised.IsZero() {
		x.deps.Logger.Info("units cannot be changed in place and objects cannot be moved until all nodes are upgraded", "err", err)
	}
	x.unraised = time.Now()
	return false, nil
}
