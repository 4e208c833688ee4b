package progress

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/storage"
)

// follow calls look once, and again after every relevant change or silence, until look reports that it is
// done. look must read the state at the given index or later, and return the index that it read.
func follow(ctx context.Context, c *client.Client, since uint64, kinds []storage.Kind,
	look func(index uint64) (done bool, at uint64, err error), concerns func(client.Change) bool,
) error {
	for hasAnswered := since > 0; ; hasAnswered = true {
		began := time.Now()
		done, at, err := look(since)
		if hasAnswered && OutlastsOutage(ctx, err) {
			continue
		}
		if err != nil || done {
			return err
		}
		since, err = awaitChange(WatchHints(ctx, c, max(at, since), time.Since(began), kinds...), concerns)
		if err != nil && !errors.Is(err, ErrReadAgain) {
			return err
		}
	}
}

// awaitChange returns the index of the next change that concerns the caller, or 0 with an error. It closes stream.
func awaitChange(stream *Hints, concerns func(client.Change) bool) (uint64, error) {
	defer stream.Close()
	for {
		change, err := stream.Next()
		if err != nil {
			return 0, err
		}
		if concerns(change) {
			return change.Index, nil
		}
	}
}
