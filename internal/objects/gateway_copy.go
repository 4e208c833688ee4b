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

// CopyOutcome is the result of copying one object.
type CopyOutcome int

const (
	// Copied means that the object was written to the target.
	Copied CopyOutcome = iota
	// AlreadyEqual means that the target already had an identical object.
	AlreadyEqual
	// TargetDiffers means that the target has a different object with this id, which was not overwritten.
	TargetDiffers
	// ReadBackMismatch means that the object was written, but reads back differently. This happens because a write
	// keeps the entries that it does not mention, and cannot bring back a deleted object.
	ReadBackMismatch
	// SourceUnreadable means that the source lists the object but does not return it. The object was deleted in the
	// meantime, or the gateway can't address its id.
	SourceUnreadable
	// GatewayRefused means that the gateway rejects a request for this object, although it answers other requests.
	GatewayRefused
)

// CopyConcurrency is how many objects are copied at once.
const CopyConcurrency = 8

// Copy copies all objects of a partition. It calls report for each object, never concurrently; cause is set if the
// outcome is GatewayRefused. A failure of one object does not stop the copy, but a failure of a whole partition does.
func (g Gateway) Copy(ctx context.Context, from, to Partition, overwrite bool, report func(id string, o CopyOutcome, cause error)) error {
	var reporting sync.Mutex
	for cursor := ""; ; {
		ids, next, err := g.page(ctx, from, cursor)
		if err != nil {
			return err
		}
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(CopyConcurrency)
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) { // a page may list an id twice
			group.Go(func() error {
				outcome, cause := g.copyOne(ctx, from, to, id, overwrite)
				if cause != nil {
					// Probe both partitions, because the HTTP status can't tell an outage from the refusal of one
					// object: a gateway may answer a large object with 413, with 502, or by closing the connection.
					for _, p := range []Partition{from, to} {
						if err := g.probe(ctx, p); err != nil {
							return err
						}
					}
					outcome = GatewayRefused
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

func (g Gateway) copyOne(ctx context.Context, from, to Partition, id string, overwrite bool) (CopyOutcome, error) {
	// The gateway would resolve this id to a different object: the platform treats 007 as 7, and C1 as c1.
	if number, notNumber := strconv.ParseUint(id, 10, 64); notNumber == nil && strconv.FormatUint(number, 10) != id || !IsAddressable(id) {
		return SourceUnreadable, nil
	}
	name := "/" + url.PathEscape(id)
	source, err := g.read(ctx, from.path()+name)
	if err != nil || source == nil {
		return SourceUnreadable, err
	}
	target, err := g.read(ctx, to.path()+name)
	switch {
	case err != nil:
		return TargetDiffers, err
	case bytes.Equal(source, target):
		return AlreadyEqual, nil
	case target != nil && !overwrite:
		return TargetDiffers, nil
	}
	// Never delete first: a data grid acknowledges writes to a deleted id, but hides them
	// permanently.
	if _, err = g.call(ctx, http.MethodPut, to.path()+name, source); err == nil {
		target, err = g.read(ctx, to.path()+name)
	}
	if !bytes.Equal(source, target) {
		return ReadBackMismatch, err
	}
	return Copied, err
}
