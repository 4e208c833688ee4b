package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/inventory"
	"github.com/oprc/oprc-pm/model"
)

// drainPollInterval is how often a cluster's drain is checked once all its deployments have been moved and only their
// old units remain to be removed. This package gets no notification of that removal.
const drainPollInterval = 2 * time.Second

// drainReport holds the message of the event that reported a drain as complete, or "" if there is no such event yet.
// version is the resource version of the cluster's document for which this is known.
type drainReport struct {
	version uint64
	message string
}

// drainEvents returns events for finished drains. unclear means that a drain may finish without a
// notification, so it must be checked again.
func (r *run) drainEvents(ctx context.Context, d Decisions, views map[string]inventory.ClusterView) (events []model.Event, unclear bool) {
	maps.DeleteFunc(r.drained, func(name string, _ drainReport) bool {
		_, on := d.Drains[name]
		return !on
	})
	for _, name := range slices.Sorted(maps.Keys(d.Drains)) {
		drain := d.Drains[name]
		if drain.Leaving > 0 {
			continue
		}
		told, known := r.lastDrainReport(ctx, views[name])
		going := slices.ContainsFunc(r.deps.Inventory.DeploymentsOn(name), func(key string) bool {
			_, stays := slices.BinarySearch(drain.Staying, key)
			return !stays
		})
		message := drainMessage(name, drain.Staying)
		switch {
		case !known:
			unclear = true
		case told.message == message, told.message != "" && len(drain.Staying) > 0:
			// The deployments that can't leave are reported only once. A second event follows only if all of them do
			// leave later.
		case going:
			unclear = true
		default:
			told.message = message
			r.drained[name] = told
			events = append(events, r.event(model.EventNormal, name, model.EventDrainComplete, "%s", message))
		}
	}
	return events, unclear
}

func drainMessage(cluster string, staying []string) string {
	if len(staying) == 0 {
		return fmt.Sprintf("cluster %s is drained: nothing is left", cluster)
	}
	return fmt.Sprintf("%s can't leave cluster %s, since no other cluster fits: %s",
		model.Counted(len(staying), "deployment"), cluster, model.NameList(staying))
}

// lastDrainReport returns what this or an earlier leader reported about the end of a cluster's current drain, ignoring
// events from before the drain began. It reads the events again if the cluster's document has changed, since a new
// drain may have been requested.
func (r *run) lastDrainReport(ctx context.Context, view inventory.ClusterView) (told drainReport, known bool) {
	name, version := view.Spec.Name, view.Spec.ResourceVersion
	if told, known = r.drained[name]; known && told.version == version {
		return told, true
	}
	if slices.ContainsFunc(r.unwritten, func(e model.Event) bool { return e.Name == name }) {
		return drainReport{}, false // the store does not have all events yet
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StoreTimeout)
	defer cancel()
	event, exists, err := newest(ctx, r.deps.Store, name, func(e model.Event) bool {
		return e.Reason == model.EventDrainStarted || e.Reason == model.EventDrainComplete
	})
	if err != nil {
		if ctx.Err() == nil {
			r.deps.Logger.Warn("events cannot be read", "err", err)
		}
		return drainReport{}, false
	}
	told = drainReport{version: version}
	if exists && event.Reason == model.EventDrainComplete {
		told.message = event.Message
	}
	r.drained[name] = told
	return told, true
}
