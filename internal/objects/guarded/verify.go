package guarded

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// The guard (a sidecar in the data grid's pod) reads objects directly from the data grid's files. It compares a sample
// of them with the answers of the data grid's API, to detect a platform release that has changed its file format.

const (
	// sampleSize is how many ids are sampled from those that were read, and also from those that have vanished since
	// the node's earlier export.
	sampleSize = 50
	// maxVerifiedBytes is the size above which a sampled object is not verified, so that the data grid need not load
	// large objects into memory.
	maxVerifiedBytes = 1 << 20
	// maxApplyDelay is how long a write may be in the journal before the data grid serves it.
	maxApplyDelay = time.Second
)

// sample is a uniform random sample of ids (reservoir sampling).
type sample struct {
	ids  []string
	seen int
}

// add offers an id to the sample, and returns how many ids have been offered so far.
func (s *sample) add(id string) int {
	if s.seen++; len(s.ids) < sampleSize {
		s.ids = append(s.ids, id)
	} else if at := rand.N(s.seen); at < sampleSize {
		s.ids[at] = id
	}
	return s.seen
}

func (j *job) verify(ctx context.Context, ids []string) error {
	ids, err := j.contradicted(ctx, ids)
	if len(ids) > 0 {
		wait.For(ctx, maxApplyDelay)
		ids, err = j.contradicted(ctx, ids)
	}
	if len(ids) > 0 {
		// The message must not contain object ids, because users with the viewer role can read it.
		return fmt.Errorf("%w: %s differs from what the data grid serves", ErrUnreadable, j.Shard.Folder)
	}
	return err
}

// contradicted returns the ids for which the data grid's answer differs from the snapshot of the files. It leaves out
// an id that has been written since the snapshot, because that explains the difference.
func (j *job) contradicted(ctx context.Context, ids []string) (rest []string, _ error) {
	sequences := map[string]uint64{}
	for _, id := range ids {
		stored, err := find(ctx, j.files, id)
		if err != nil {
			return nil, err
		}
		if isSame, err := j.isServed(ctx, stored); err != nil {
			return nil, err
		} else if !isSame {
			sequences[id] = stored.Sequence
		}
	}
	if len(sequences) == 0 {
		return nil, nil
	}
	later, err := j.source.Snapshot(ctx, j.Shard)
	if err != nil {
		return nil, err
	}
	defer later.Close()
	for id, before := range sequences {
		now, err := find(ctx, later, id)
		if err != nil {
			return nil, err
		}
		if now.Sequence == before {
			rest = append(rest, id)
		}
	}
	return rest, nil
}

func (j *job) isServed(ctx context.Context, stored Stored) (bool, error) {
	if stored.IsContentUncertain || stored.IsTooLarge || stored.Size() > maxVerifiedBytes {
		return true, nil
	}
	served, exists, err := j.grid.Get(ctx, stored.ID, model.MaxObjectBytes)
	return exists == stored.Exists && (!exists || bytes.Equal(served.AppendJSON(nil), stored.AppendJSON(nil))), err
}

func find(ctx context.Context, files Snapshot, id string) (found Stored, _ error) {
	found.ID = id
	err := scan(ctx, files, Span{First: id, Last: id}, func(o Stored) error {
		found = o
		return errEnough
	})
	return found, err
}
