package dispatch

import (
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// priorityOf returns the priority of the next call for a record. change is nil for a routine look. The first case
// that holds decides; queue/line.go orders the calls of one priority.
func priorityOf(d *decision.Decision, record *model.UnitStatus, t *unitCache, change *clusterChange) queue.Priority {
	switch {
	case t.schedule.IsAboutToEnd():
		return queue.Mends
	case change == nil && t.schedule.IsHinted():
		return queue.Finishes
	case change == nil && !record.InWave:
		return queue.Routine
	case change == nil, t.schedule.IsSlow(), record.Phase == model.UnitDown:
		return queue.Begins
	case d.MendsIn(record.Cluster), record.Phase != model.UnitDeleting && t.ran == record.Content():
		return queue.Mends
	case change.begun:
		return queue.Finishes
	}
	return queue.Begins
}

// isRoutine reports whether a call only looks at a unit that runs, and that no change waits for.
func isRoutine(call string, record *model.UnitStatus, leaves bool) bool {
	return call == decision.CallStatus && record.Phase == model.UnitRunning && !record.OldPods && !leaves
}
