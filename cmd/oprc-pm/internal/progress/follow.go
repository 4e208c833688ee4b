package progress

import (
	"context"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// follow calls look once, and again after every relevant change, until look reports that it is
// done. look must read the state at the given index or later, and return the index that it read.
func follow(ctx context.Context, c *client.Client, since uint64, kinds []storage.Kind,
	look func(index uint64) (done bool, at uint64, err error), concerns func(client.Change) bool,
) error {
	for {
		done, at, err := look(since)
		if err != nil || done {
			return err
		}
		since, err = awaitChange(ctx, c, max(at, since), kinds, concerns)
		if err != nil && model.CodeOf(err) != model.CodeGone {
			return err
		}
		if err != nil {
			since = 0 // the changes are no longer kept: read the current state
		}
	}
}

// awaitChange returns the index of the next change that concerns the caller.
func awaitChange(ctx context.Context, c *client.Client, since uint64, kinds []storage.Kind, concerns func(client.Change) bool) (uint64, error) {
	stream := c.Watch(ctx, since, kinds...)
	defer stream.Close()
	for {
		change, err := stream.Next()
		if err != nil {
			return since, err
		}
		if concerns(change) {
			return change.Index, nil
		}
	}
}
