package dispatch

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/storage"
)

// raiseFormat migrates the state to storage.ContentFormat. A state needs that format before it records a unit whose id
// does not reflect its content, or a data grid with an implicit shard type.
func (x *records) raiseFormat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, x.cfg.StoreTimeout)
	defer cancel()
	if _, err := x.deps.Store.Apply(ctx, storage.Request{Command: storage.RaiseFormat{}, LeaderTerm: x.term}); err != nil {
		return fmt.Errorf("raise the format of the state: %w", err)
	}
	return nil
}
