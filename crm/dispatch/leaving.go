package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/copies"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
)

const (
	// maxComparing is how many units may be compared with their successors at once.
	maxComparing = 16
	// eagerComparisons is the number of comparisons of a unit after which the interval grows.
	eagerComparisons = 10
)

// compare waits for a free slot and then checks a leaving unit.
func (r *run) compare(ctx context.Context, c unitCall) {
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	case <-ctx.Done():
	}
	r.perform(ctx, c)
}

// carry compares the data grid of a unit with those of its successors.
func (r *run) carry(ctx context.Context, t unitCall) (done bool, copied time.Time, err error) {
	c, err := r.openCopies(ctx, t)
	if err != nil {
		return false, time.Time{}, err
	}
	defer c.Close()
	return c.Carried(ctx)
}

// aim finds out when the data grids copy, before a leaving unit is deleted. The time is unknown if
// the leader changed, if nothing had been written yet, or if the cluster could not be called at the
// chosen time. If the successors have lost objects meanwhile, the unit is not deleted yet.
func (r *run) aim(ctx context.Context, c unitCall) {
	copied, err := r.carriedStill(ctx, c)
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	var wait time.Duration
	r.mu.Lock()
	if err == nil {
		c.cache.busy, c.cache.aimed = false, true
		c.cache.due = copies.EndAfterCopy(copied, now, r.cfg.CopyPeriod)
		wait = c.cache.due.Sub(now)
	} else {
		// Whatever the error is, it must not be mistaken for a response to the delete call.
		o := decision.Result{Call: c.call, Err: errors.New(crm.Printable(err.Error()))}
		var news bool
		if wait, news = r.learn(c.cache, c.record, &o); news {
			c.cache.result, wait = &o, r.cfg.CoalesceDelay
		}
	}
	r.mu.Unlock()
	r.queue.AddAfter(c.key, max(0, wait))
}

// carriedStill returns when a unit's successors were seen to receive its objects. It returns an error
// unless they have all of them.
func (r *run) carriedStill(ctx context.Context, t unitCall) (copied time.Time, err error) {
	own, err := r.dataGrid(ctx, t, t.record)
	if err != nil {
		if crm.ClassOf(err) == crm.ClassRetryable {
			return copied, err
		}
		return copied, nil // it is already stopping, or we have no access to it
	}
	own.Close()
	c, err := r.openCopies(ctx, t)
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
func (r *run) openCopies(ctx context.Context, t unitCall) (*copies.Transfer, error) {
	own, err := r.dataGrid(ctx, t, t.record)
	if err != nil {
		return nil, err
	}
	c := &copies.Transfer{From: own, Period: r.cfg.CopyPeriod}
	for _, successor := range t.successors {
		grid, err := r.dataGrid(ctx, t, successor)
		if err != nil {
			c.Close()
			return nil, err
		}
		c.To = append(c.To, grid)
	}
	return c, nil
}

func (r *run) dataGrid(ctx context.Context, c unitCall, unit model.UnitStatus) (crm.DataGrid, error) {
	kubernetes := r.reach(unit.Cluster).Kubernetes
	if kubernetes == nil {
		return nil, fmt.Errorf("look at the data grid in %s: %s", unit.Cluster, model.NoAccessText)
	}
	grid, err := kubernetes.DataGrid(ctx, c.from, cmp.Or(unit.CRMID, unit.ID))
	if err != nil {
		return nil, fmt.Errorf("look at the data grid in %s: %w", unit.Cluster, err)
	}
	return grid, nil
}
