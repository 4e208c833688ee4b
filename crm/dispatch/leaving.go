package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A unit that is leaving its cluster keeps running next to its successors until their data
// grids have all its objects. The data grids copy the objects on their own.

// markLeaving gives a running unit a message for as long as it stays only for its objects.
func markLeaving(leaving []plan.Stake, units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		switch stays := slices.Contains(leaving, plan.Stake{Cluster: u.Cluster, Unit: u.ID}); {
		case stays && u.Phase == model.UnitRunning && u.Message == "":
			*u = sayFrozen(*u, model.ReasonAwaitingCopies)
		case !stays && u.Reason == model.ReasonAwaitingCopies:
			*u = say(*u, "", "")
		}
	}
}

// leaving returns the units that wait for their objects to be copied, or are being deleted because
// the copy is complete. successors are the receiving units that are running and reachable. late reports
// whether another successor is still expected.
func (in input) leaving(units []model.UnitStatus) (leaving map[storage.UnitRef]bool, successors []model.UnitStatus, late bool) {
	leaving = map[storage.UnitRef]bool{}
	for _, stake := range in.desired.Leaving() {
		leaving[storage.UnitRef{Cluster: stake.Cluster, Unit: stake.Unit}] = true
	}
	for _, unit := range units {
		if unit.Phase == model.UnitDeleting && unit.Reason == model.ReasonObjectsCarried {
			leaving[storage.RefOf(unit)] = true
		}
	}
	if len(leaving) == 0 {
		return nil, nil, false
	}
	for _, unit := range status.RecordsOf(in.desired.DueUnits(), units) {
		switch {
		case !in.capabilities(unit.Cluster).Seen():
		case unit.Phase == model.UnitRunning && in.open(unit.Cluster):
			successors = append(successors, unit)
		default:
			late = true
		}
	}
	return leaving, successors, late
}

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
	defer c.close()
	return c.carried(ctx)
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
		c.cache.due = endAfterCopy(copied, now, r.cfg.CopyPeriod)
		wait = c.cache.due.Sub(now)
	} else {
		// Whatever the error is, it must not be mistaken for a response to the delete call.
		o := callResult{call: c.call, err: errors.New(crm.Printable(err.Error()))}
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
	defer c.close()
	done, copied, err := c.carried(ctx)
	switch {
	case err != nil:
		return copied, err
	case !done:
		return copied, errors.New("its successors no longer have all its objects")
	case !copied.IsZero():
		return copied, nil
	}
	return c.next(ctx)
}

// openCopies connects to the data grids of a unit and of its successors. The caller must close them.
func (r *run) openCopies(ctx context.Context, t unitCall) (*copies, error) {
	own, err := r.dataGrid(ctx, t, t.record)
	if err != nil {
		return nil, err
	}
	c := &copies{from: own, period: r.cfg.CopyPeriod}
	for _, successor := range t.successors {
		grid, err := r.dataGrid(ctx, t, successor)
		if err != nil {
			c.close()
			return nil, err
		}
		c.to = append(c.to, grid)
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
