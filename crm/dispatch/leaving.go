package dispatch

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/copies"
)

// compareWithSuccessors reports whether the successors of a unit, which take over its objects in other clusters, have
// all of those objects. copied is when the successors were seen to receive new objects, or zero.
func (x caller) compareWithSuccessors(ctx context.Context, t unitCall) (done bool, copied time.Time, err error) {
	c, err := x.openCopies(ctx, t)
	if err != nil {
		return false, time.Time{}, err
	}
	defer c.Close()
	return c.IsComplete(ctx)
}

// confirmObjectsCopied checks again that a unit's successors in other clusters have all its objects, and returns an
// error if they do not. copied is when the successors were seen to receive new objects, or zero.
func (x caller) confirmObjectsCopied(ctx context.Context, t unitCall) (copied time.Time, err error) {
	own, err := x.dataGrid(ctx, t.from, t.record)
	if err != nil {
		if crm.ClassOf(err) == crm.ClassRetryable {
			return copied, err
		}
		return copied, nil // it is already stopping, or we have no access to it
	}
	own.Close()
	c, err := x.openCopies(ctx, t)
	if err != nil {
		return copied, err
	}
	defer c.Close()
	done, copied, err := c.IsComplete(ctx)
	switch {
	case err != nil:
		return copied, err
	case !done:
		return copied, errors.New("its successors no longer have all its objects")
	case !copied.IsZero():
		return copied, nil
	}
	return c.AwaitNextCopy(ctx)
}

// openCopies connects to the data grids of a unit and of its successors. The caller must close them.
func (x caller) openCopies(ctx context.Context, t unitCall) (*copies.Transfer, error) {
	own, err := x.dataGrid(ctx, t.from, t.record)
	if err != nil {
		return nil, err
	}
	c := &copies.Transfer{From: own, CopyPeriod: x.cfg.CopyPeriod}
	for _, successor := range t.successors {
		grid, err := x.dataGrid(ctx, t.from, successor)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.To = append(c.To, grid)
	}
	return c, nil
}
