package drift

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// comparer periodically compares the units that one cluster's CRM lists with the unit records. Except for soon, its
// fields belong to one goroutine.
type comparer struct {
	*Controller
	name string
	term uint64
	// soon requests an early check.
	soon chan struct{}

	// absent counts the consecutive checks in which a unit was missing or had ended.
	absent map[string]int
	// orphans holds the listed units that have no record, keyed by the id under which each was requested.
	orphans map[string]*orphan
	// shown and shownForeign are this cluster's contributions to the gauges of orphans and of foreign units, which
	// another program created.
	shown, shownForeign int64
	// kept means that the cluster has too many orphans to remove them safely, and that an event has reported this.
	// keptBefore means that this leader has already reported it once.
	kept, keptBefore bool
	// clock is a monotonic clock for measuring durations.
	clock func() time.Time
	// nextMetricsRequest is when to ask the CRM for metrics again.
	nextMetricsRequest time.Time
	// failing means that the last check failed and the failure was logged.
	failing bool
}

func newComparer(c *Controller, name string, term uint64) *comparer {
	return &comparer{
		Controller: c, name: name, term: term, soon: make(chan struct{}, 1),
		absent: map[string]int{}, orphans: map[string]*orphan{}, clock: time.Now,
	}
}

// fence returns the fencing token to send to the cluster's CRM, which Deps.Fence derives from the leader's Raft term.
func (l *comparer) fence() uint64 { return l.deps.Fence(l.name, l.term) }

// checkSoon requests an early check. It may be called from any goroutine.
func (l *comparer) checkSoon() {
	wait.Wake(l.soon)
}

// siteFactor is the factor by which a site is listed less often than other clusters. A site's uplink may be metered,
// and the dispatcher watches its pods anyway.
const siteFactor = 10

// run checks the cluster periodically until ctx ends.
func (l *comparer) run(ctx context.Context) {
	defer l.clearGauges()
	// Start at a random time, so that a new leader does not check all clusters at once.
	timer := time.NewTimer(time.Duration(rand.Float64() * float64(l.cfg.Interval)))
	defer timer.Stop()
	// spare is how many more checks may be skipped while the leader is busy. A busy leader thus lists the cluster as
	// rarely as it lists a site.
	spare := 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.soon:
			// Delay the check by a random time, because many clusters recover together after a network outage.
			timer.Reset(time.Duration(rand.Float64() * float64(min(l.cfg.ConfirmDelay, l.cfg.Interval))))
			spare = 0
			continue
		case <-timer.C:
		}
		view, _ := l.deps.Inventory.Cluster(l.name)
		delay := l.cfg.Interval
		switch {
		case spare > 0 && view.Capabilities().HasKubernetesAccess() && l.deps.IsLeaderBusy():
			spare--
		case l.checkOnce(ctx):
			delay, spare = min(delay, l.cfg.ConfirmDelay), 0
		case model.IsSiteURL(view.Spec.BaseURL):
			delay, spare = delay*siteFactor, 0
		default:
			spare = siteFactor - 1
		}
		timer.Reset(wait.Jitter(delay, 0.2))
	}
}

// checkOnce checks the cluster once. It reports whether a finding needs another check to confirm it.
func (l *comparer) checkOnce(ctx context.Context) (unproven bool) {
	view, exists := l.deps.Inventory.Cluster(l.name)
	client, reachable := l.deps.Fleet.Client(l.name)
	switch {
	case !exists || !answers(view):
		return false
	case !reachable:
		return true // its client is still being created
	}
	ctx, cancel := context.WithTimeout(ctx, l.cfg.CheckTimeout)
	defer cancel()
	begun := time.Now()
	before := l.deps.Inventory.UnitsOn(l.name)
	records, err := l.list(ctx, client, before)
	l.counters.duration.UpdateDuration(begun)
	if err != nil {
		l.noteFailure(ctx, err)
		return false
	}
	l.counters.ok.Inc()
	l.failing = false
	l.deps.Sink.PollUnits(l.name, false)
	// Wait for the inventory to catch up. A unit is recorded before any call creates it, so the inventory then knows
	// every listed unit that this control plane has just created.
	if err := l.catchUp(ctx, storage.Stale); err != nil {
		return false
	}
	after := l.deps.Inventory.UnitsOn(l.name)
	found := compare(before, after, records)
	for _, change := range found.changed {
		l.counters.changed.Inc()
		l.deps.Sink.Changed(l.name, change.unit, change.condition, change.message)
	}
	l.counters.foreign.Add(int64(len(found.foreign)) - l.shownForeign)
	l.shownForeign = int64(len(found.foreign))
	if len(found.unknown)+len(found.foreign) > 0 {
		l.deps.Sink.Unknown(l.name)
	}
	unproven = l.handleAbsent(ctx, client, found.missing, found.ended)
	unproven = l.handleOrphans(ctx, client, found.unknown, found.foreign, len(after)) || unproven
	l.reportListed(ctx, client, records)
	return unproven
}

// answers reports whether a cluster is worth calling.
func answers(view inventory.ClusterView) bool {
	switch {
	case view.Health.Status == model.ClusterUnknown:
		return false
	case view.Health.Circuit == model.CircuitOpen, view.Health.Circuit == model.CircuitHalfOpen:
		return false
	case view.Health.Circuit == "":
		return view.Health.Status != model.ClusterUnhealthy
	}
	return true
}

// noteFailure counts a check that returned no list. Such a check proves nothing about any unit.
func (l *comparer) noteFailure(ctx context.Context, err error) {
	if crm.ClassOf(err) == crm.ClassNotSupported {
		l.counters.unlisted.Inc()
		l.deps.Sink.PollUnits(l.name, true)
		return
	}
	l.counters.failed.Inc()
	if !l.failing && !errors.Is(context.Cause(ctx), context.Canceled) {
		l.failing = true
		l.deps.Logger.Warn("records of a cluster cannot be listed", "cluster", l.name, "err", err)
	}
}

// catchUp waits until the inventory includes everything committed on this node so far or, for a
// linearizable read, on any node.
func (l *comparer) catchUp(ctx context.Context, how storage.Consistency) error {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	info, err := l.deps.Store.View(ctx, storage.ReadOptions{Consistency: how}, func(storage.Reader) error { return nil })
	if err != nil {
		return fmt.Errorf("find the applied index: %w", err)
	}
	if err := l.deps.Inventory.WaitFor(ctx, info.Index); err != nil {
		return fmt.Errorf("wait for the inventory: %w", err)
	}
	return nil
}

// maxConcurrentQueries is how many units of one cluster are queried by name concurrently.
const maxConcurrentQueries = 4

// handleAbsent handles units that are missing from the CRM's list, or listed as ended (deleted or terminated). It
// reports whether one of them needs another check to confirm it. Both cases share one counter, because a CRM may forget
// an ended unit between two checks.
func (l *comparer) handleAbsent(ctx context.Context, client crm.Client, missing, ended []inventory.UnitRef) (unproven bool) {
	absent := map[string]int{}
	var group errgroup.Group
	group.SetLimit(maxConcurrentQueries)
	note := func(unit inventory.UnitRef, remembered bool) {
		absent[unit.Unit] = l.absent[unit.Unit] + 1
		if absent[unit.Unit] < checksToConfirm {
			unproven = true
			return
		}
		group.Go(func() error {
			l.ask(ctx, client, unit, remembered)
			return nil
		})
	}
	for _, unit := range missing {
		note(unit, false)
	}
	for _, unit := range ended {
		note(unit, true)
	}
	_ = group.Wait() // no goroutine returns an error
	l.absent = absent
	return unproven
}

// ask queries an absent unit by name, so that a truncated, filtered or stale list does not cause endless redeploys. The
// response counts like any other status check; without a response, the next check asks again. remembered means that the
// list showed the unit as deleted or terminated. Such a unit counts as lost even if the query reports it only as down,
// because not every CRM distinguishes down from deleted in a query by name.
func (l *comparer) ask(ctx context.Context, client crm.Client, unit inventory.UnitRef, remembered bool) {
	fence, began := l.fence(), time.Now()
	status, err := client.Status(ctx, crm.Origin{Term: fence}, unit.CRMID)
	l.deps.OnCallResult(l.name, began, fence, false, err)
	phase := unitphase.FromCondition(status.Status)
	switch class := crm.ClassOf(err); {
	case class == crm.ClassNotFound,
		err == nil && (unitphase.Gone(status.Status) || remembered && phase == model.UnitDown):
		l.counters.lost.Inc()
		l.deps.Logger.Warn("unit was lost", "cluster", l.name, "deployment", unit.Deployment, "unit", unit.Unit)
		l.deps.Sink.Lost(l.name, unit)
	case err == nil && phase != "" && phase != unit.Phase:
		l.counters.changed.Inc()
		l.deps.Sink.Changed(l.name, unit, status.Status, text(status.Message))
	}
}

// showOrphans updates this cluster's contribution to the gauge of orphans.
func (l *comparer) showOrphans() {
	proven := int64(0)
	for id, o := range l.orphans {
		if o.timesSeen >= checksToConfirm && o.elsewhere == "" && hasOurIDFormat(id) {
			proven++
		}
	}
	l.counters.orphans.Add(proven - l.shown)
	l.shown = proven
}

// clearGauges removes this cluster's contributions from the gauges.
func (l *comparer) clearGauges() {
	l.counters.orphans.Add(-l.shown)
	l.counters.foreign.Add(-l.shownForeign)
}
