package dispatch

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/storage"
)

// raiseFormat migrates the replicated state to storage.ContentFormat. The state needs that format before it records a
// unit that was changed in place, so that its id no longer reflects what it runs. It also needs it for a data grid
// whose shard type comes from a default.
func (x *records) raiseFormat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	if _, err := x.deps.Store.Apply(ctx, storage.Request{Command: storage.RaiseFormat{}, LeaderTerm: x.term}); err != nil {
		return fmt.Errorf("raise the format of the state: %w", err)
	}
	return nil
}
