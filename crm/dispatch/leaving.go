package dispatch

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/copies"
)

// carry compares the data grid of a unit with those of its successors.
func (x caller) carry(ctx context.Context, t unitCall) (done bool, copied time.Time, err error) {
	c, err := x.openCopies(ctx, t)
	if err != nil {
		return false, time.Time{}, err
	}
	defer c.Close()
	return c.Carried(ctx)
}

// carriedStill returns when a unit's successors were seen to receive its objects. It returns an error
// unless they have all of them.
func (x caller) carriedStill(ctx context.Context, t unitCall) (copied time.Time, err error) {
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
	done, copied, err := c.Carried(ctx)
	switch {
	case err != nil:
		return copied, err
	case !done:
		return copied, errors.New("its successors no longer have all its objects")
	case !copied.IsZero():
		return copied, nil
	}
	return c.Next(ctx)
}

// openCopies connects to the data grids of a unit and of its successors. The caller must close them.
func (x caller) openCopies(ctx context.Context, t unitCall) (*copies.Transfer, error) {
	own, err := x.dataGrid(ctx, t.from, t.record)
	if err != nil {
		return nil, err
	}
	c := &copies.Transfer{From: own, Period: x.cfg.CopyPeriod}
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
