package dispatch

import (
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// priorityOf returns the priority of the next call for a record. The first case that holds decides, and queue/line.go
// orders the calls of one priority. change is nil if the call only looks at a running unit.
func priorityOf(d *decision.Decision, record *model.UnitStatus, t *unitCache, change *clusterChange) queue.Priority {
	onlyLooks := change == nil
	switch {
	case t.schedule.IsAboutToEnd():
		return queue.Mends // the deletion of a leaving unit must not miss its time
	case onlyLooks && t.schedule.IsHinted():
		return queue.Finishes // a watch has reported a change
	case onlyLooks && !record.InWave:
		return queue.Routine
	case onlyLooks, t.schedule.IsSlow(), record.Phase == model.UnitDown:
		return queue.Begins // a soaking, failing or slow unit must not keep others from beginning
	case d.MendsIn(record.Cluster), record.Phase != model.UnitDeleting && t.ran == record.Content():
		return queue.Mends // a rollback, a catch-up, a failover, or the repair of what ran before
	case change.begun:
		return queue.Finishes // a call of this change has had a turn in this cluster
	}
	return queue.Begins
}

// isRoutine reports whether a call only looks at a unit that runs, and that no change waits for.
func isRoutine(call string, record *model.UnitStatus, leaves bool) bool {
	return call == decision.CallStatus && record.Phase == model.UnitRunning && !record.OldPods && !leaves
}
