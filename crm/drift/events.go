package drift

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// These are the reasons of the events that this package records. Most are about orphans, the units that a CRM holds but
// that have no record. Each event is about the cluster that holds the units.
const (
	ReasonOrphanFound   = "OrphanFound"
	ReasonOrphanRemoved = "OrphanRemoved"
	// ReasonOrphansFound: there are so many orphans that one event reports them all.
	ReasonOrphansFound = "OrphansFound"
	// ReasonOrphansKept: there are so many orphans that none is removed.
	ReasonOrphansKept = "OrphansKept"
	// ReasonForeignUnit: the cluster holds a unit that another program created.
	ReasonForeignUnit = "ForeignUnit"
	// ReasonSharedCRM: the cluster holds a unit that is recorded for another cluster.
	ReasonSharedCRM = "SharedCRM"
)

// maxOrphanEvents is how many orphans of one check get an event of their own. Thousands of orphans, as
// after a CRM was restored, must not push out all other events.
const maxOrphanEvents = 20

// reportOrphans records events for new orphans, unless they are already recorded, for example by an
// earlier leader.
func (l *comparer) reportOrphans(ctx context.Context, proven []model.DeploymentRecord) {
	var untold []model.DeploymentRecord
	for _, record := range proven {
		if !l.orphans[unitID(record)].told {
			untold = append(untold, record)
		}
	}
	if len(untold) == 0 {
		return
	}
	told, err := l.recordedEvents(ctx)
	if err != nil {
		l.deps.Logger.Warn("events cannot be read", "err", err)
		return
	}
	var events []model.Event
	for _, record := range untold {
		if event := l.found(record); told[event.Unit].Reason != event.Reason {
			events = append(events, event)
		}
	}
	if len(events) > maxOrphanEvents {
		events = l.together(events, told[ReasonOrphansFound])
	}
	for _, event := range events {
		l.deps.Logger.Warn("unknown units were found", "cluster", l.name, "reason", event.Reason, "message", event.Message)
	}
	if l.write(ctx, events...) {
		for _, record := range untold {
			l.orphans[unitID(record)].told = true
		}
	}
}

// found returns the event for one orphan.
func (l *comparer) found(record model.DeploymentRecord) model.Event {
	unit := unitID(record)
	if elsewhere := l.orphans[unit].elsewhere; elsewhere != "" {
		return l.event(model.EventWarning, ReasonSharedCRM, unit,
			"cluster %s holds unit %s, which is recorded for cluster %s: do both lead to one CRM?", l.name, unit, elsewhere)
	}
	if !hasOurIDFormat(unit) {
		return l.event(model.EventWarning, ReasonForeignUnit, unit,
			"cluster %s holds unit %s of class %s in package %s, which another program made; it is left alone", l.name, unit, record.ClassKey, record.PackageName)
	}
	return l.event(model.EventWarning, ReasonOrphanFound, unit,
		"cluster %s holds unit %s of class %s in package %s, which nobody recorded", l.name, unit, record.ClassKey, record.PackageName)
}

// together merges many orphan events into one summary event. It returns nil if last, the previous summary, has the same
// message.
func (l *comparer) together(events []model.Event, last model.Event) []model.Event {
	var examples []string
	for _, event := range events[:min(len(events), 3)] {
		examples = append(examples, event.Unit)
	}
	one := l.event(model.EventWarning, ReasonOrphansFound, "", "cluster %s holds %d units which nobody recorded for it, such as %s",
		l.name, len(events), strings.Join(examples, ", "))
	if last.Message == one.Message {
		return nil
	}
	return []model.Event{one}
}

// reportTooManyOrphans raises the alarm that there are too many orphans to remove. It does so once per
// occurrence, even across leader changes.
func (l *comparer) reportTooManyOrphans(ctx context.Context, count, all int) {
	if l.kept {
		return
	}
	if !l.keptBefore {
		told, err := l.recordedEvents(ctx)
		if err != nil {
			l.deps.Logger.Warn("events cannot be read", "err", err)
			return
		}
		_, l.kept = told[ReasonOrphansKept]
	}
	l.kept = l.kept || l.write(ctx, l.event(model.EventAlarm, ReasonOrphansKept, "",
		"nobody recorded %d of %d units in cluster %s: they are so many that none is removed", count, all, l.name))
	l.keptBefore = l.kept
	l.deps.Logger.Warn("orphans are kept", "cluster", l.name, "orphans", count, "units", all)
}

func (l *comparer) event(kind model.EventType, reason, unit, format string, args ...any) model.Event {
	return model.Event{
		At: l.deps.Now().UTC(), Type: kind, Kind: model.EventAboutCluster, Name: l.name, Reason: reason,
		Cluster: l.name, Unit: unit, Message: fmt.Sprintf(format, args...),
	}
}

// recordedEvents returns the newest drift event for each unit in this cluster. Events about many units
// are keyed by their reason.
func (l *comparer) recordedEvents(ctx context.Context) (map[string]model.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	return storage.Query(ctx, l.deps.Store, storage.ReadOptions{Consistency: storage.Stale}, func(reader storage.Reader) (map[string]model.Event, error) {
		told := map[string]model.Event{}
		return told, storage.ListEvents(reader, storage.EventQuery{Kind: model.EventAboutCluster, Name: l.name}, func(event model.Event, _ []byte) (bool, error) {
			if isOurs(event.Reason) {
				told[cmp.Or(event.Unit, event.Reason)] = event
			}
			return true, nil
		})
	})
}

func isOurs(reason string) bool {
	switch reason {
	case ReasonOrphanFound, ReasonOrphanRemoved, ReasonOrphansFound, ReasonOrphansKept, ReasonForeignUnit, ReasonSharedCRM:
		return true
	}
	return false
}

// write records events and reports whether the write definitely succeeded.
func (l *comparer) write(ctx context.Context, events ...model.Event) bool {
	if len(events) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, l.cfg.StoreTimeout)
	defer cancel()
	_, err := l.deps.Store.Apply(ctx, storage.Request{LeaderTerm: l.term, Command: storage.RecordEvents{Events: events}})
	if err != nil && ctx.Err() == nil {
		l.deps.Logger.Warn("events were not recorded", "cluster", l.name, "events", len(events), "err", err)
	}
	return err == nil
}
