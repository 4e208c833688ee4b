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

// The guard compares some objects with the data grid's answers, so that it notices a platform which has changed its files.

const (
	// sampleSize is how many ids are drawn of those that were read, and of those that have vanished.
	sampleSize = 50
	// largestDrawn keeps large objects out of the data grid's memory.
	largestDrawn = 1 << 20
	// applyPatience is how long a write may be in the journal before the data grid serves it.
	applyPatience = time.Second
)

// sample draws ids with equal chances.
type sample struct {
	ids  []string
	seen int
}

// add offers an id, and returns how many were offered.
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
		wait.For(ctx, applyPatience)
		ids, err = j.contradicted(ctx, ids)
	}
	if len(ids) > 0 {
		// The message names no object, because viewers read it.
		return fmt.Errorf("%w: %s differs from what the data grid serves", ErrUnreadable, j.Shard.Folder)
	}
	return err
}

// contradicted returns the ids for which the data grid serves something else, unless a later record explains that.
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
	if stored.InDoubt || stored.IsTooLarge || stored.Size() > largestDrawn {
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
