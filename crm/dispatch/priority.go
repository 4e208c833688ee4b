package dispatch

import (
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/queue"
	"github.com/oprc/oprc-pm/model"
)

// priorityOf returns the priority of the next call for a unit record. The first matching case decides; package queue
// orders the calls within one priority. change is nil if the call only polls a running unit.
func priorityOf(d *decision.Decision, record *model.UnitStatus, t *unitCache, change *clusterChange) queue.Priority {
	onlyLooks := change == nil
	switch {
	case t.schedule.AwaitsScheduledDeletion():
		return queue.PriorityRepair // the deletion of a leaving unit must not miss its time
	case onlyLooks && t.schedule.HasWatchEvent():
		return queue.PriorityInProgress // a watch has reported a change
	case onlyLooks && !record.InWave:
		return queue.PriorityRoutine
	case onlyLooks, t.schedule.IsSlow(), record.Phase == model.UnitDown:
		return queue.PriorityNew // a soaking, failing or slow unit must not keep others from beginning
	case d.IsRepairIn(record.Cluster), record.Phase != model.UnitDeleting && t.ran == record.Content():
		return queue.PriorityRepair // a rollback, a catch-up, a failover, or the repair of what ran before
	case change.begun:
		return queue.PriorityInProgress // a call of this change has had a turn in this cluster
	}
	return queue.PriorityNew
}

// isRoutine reports whether a call only polls a running unit, and no change depends on its result.
func isRoutine(call string, record *model.UnitStatus, leaves bool) bool {
	return call == decision.CallStatus && record.Phase == model.UnitRunning && !record.OldPods && !leaves
}
