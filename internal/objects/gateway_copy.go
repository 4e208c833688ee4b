package objects

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Outcome is the result of copying one object.
type Outcome int

const (
	// Copied: the target has it now.
	Copied Outcome = iota
	// Equal: the target had it already.
	Equal
	// Differs: the target has a different value, and keeps it.
	Differs
	// Mismatch: the object was written but reads back differently. A write keeps entries that it
	// does not name, and does not restore a deleted object.
	Mismatch
	// Unreadable: the source lists the object but does not return it. It was deleted in the
	// meantime, or the gateway can't address its id.
	Unreadable
	// Refused: the gateway refuses a request for this object, and answers others.
	Refused
)

// Parallel is how many objects are copied at once.
const Parallel = 8

// Copy copies all objects of a partition. It calls report for each object, never concurrently;
// cause is set with Refused. Only a failure of the whole partition ends it.
func (g Gateway) Copy(ctx context.Context, from, to Partition, overwrite bool, report func(id string, o Outcome, cause error)) error {
	var reporting sync.Mutex
	for cursor := ""; ; {
		ids, next, err := g.page(ctx, from, cursor)
		if err != nil {
			return err
		}
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(Parallel)
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) { // a page may list an id twice
			group.Go(func() error {
				outcome, cause := g.copyOne(ctx, from, to, id, overwrite)
				if cause != nil {
					// The status can't tell an outage from the refusal of one object: a gateway
					// may answer a large one with 413, with 502, or by closing the connection.
					for _, p := range []Partition{from, to} {
						if err := g.probe(ctx, p); err != nil {
							return err
						}
					}
					outcome = Refused
				}
				reporting.Lock()
				defer reporting.Unlock()
				report(id, outcome, cause)
				return nil
			})
		}
		if err := group.Wait(); err != nil || next == "" {
			return err
		}
		cursor = next
	}
}

func (g Gateway) copyOne(ctx context.Context, from, to Partition, id string, overwrite bool) (Outcome, error) {
	// This way leads to another object: the platform takes 007 for 7, and C1 for c1.
	if number, notNumber := strconv.ParseUint(id, 10, 64); notNumber == nil && strconv.FormatUint(number, 10) != id || !Addressable(id) {
		return Unreadable, nil
	}
	name := "/" + url.PathEscape(id)
	source, err := g.read(ctx, from.path()+name)
	if err != nil || source == nil {
		return Unreadable, err
	}
	target, err := g.read(ctx, to.path()+name)
	switch {
	case err != nil:
		return Differs, err
	case bytes.Equal(source, target):
		return Equal, nil
	case target != nil && !overwrite:
		return Differs, nil
	}
	// Never delete first: a data grid acknowledges writes to a deleted id, but hides them
	// permanently.
	if _, err = g.call(ctx, http.MethodPut, to.path()+name, source); err == nil {
		target, err = g.read(ctx, to.path()+name)
	}
	if !bytes.Equal(source, target) {
		return Mismatch, err
	}
	return Copied, err
}
