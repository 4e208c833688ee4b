package status

import (
	"reflect"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// SameObserved compares the status fields that the dispatcher writes. It ignores the deletion timestamp, which the
// store writes.
func SameObserved(a, b model.DeploymentObserved) bool {
	return a.ObservedGeneration == b.ObservedGeneration && a.Condition == b.Condition && a.Revision == b.Revision && a.ShardType == b.ShardType && a.DefaultCluster == b.DefaultCluster &&
		slices.EqualFunc(a.Conditions, b.Conditions, sameCondition) && sameSummary(a.Status, b.Status) &&
		a.Defaults == b.Defaults && a.RestoreIndex == b.RestoreIndex && a.VolumeClaim == b.VolumeClaim && a.SiteSelection == b.SiteSelection && sameBackups(a.BackupStatus, b.BackupStatus) && SameRollout(a.RolloutStatus, b.RolloutStatus) &&
		plan.SamePlaces(a.PlacedOn, b.PlacedOn) && slices.EqualFunc(a.AvoidedClusters, b.AvoidedClusters, SameAvoided)
}

func sameBackups(a, b model.BackupStatus) bool {
	same := a.At.Equal(b.At) && a.OverdueAt.Equal(b.OverdueAt)
	a.At, a.OverdueAt = b.At, b.OverdueAt
	return same && a == b
}

// SameAvoided compares two entries of a deployment's AvoidedClusters.
func SameAvoided(a, b model.AvoidedCluster) bool {
	return a.Cluster == b.Cluster && a.Reason == b.Reason && a.Message == b.Message && a.Since.Equal(b.Since)
}

// SameRollout compares two states of a rollout; either may be nil.
func SameRollout(a, b *model.RolloutStatus) bool {
	if a == nil || b == nil {
		return a == b
	}
	one, other := *a, *b
	one.Since, other.Since, one.Windows, other.Windows = time.Time{}, time.Time{}, model.WindowWait{}, model.WindowWait{}
	one.RolledBack.At, other.RolledBack.At = time.Time{}, time.Time{} // it changes only with the revision
	sameWindows := a.Windows.Clusters == b.Windows.Clusters && a.Windows.Opens.Equal(b.Windows.Opens) && a.Windows.Ends.Equal(b.Windows.Ends)
	return sameWindows && a.Since.Equal(b.Since) && reflect.DeepEqual(one, other)
}

func sameCondition(a, b model.Condition) bool {
	same := a.LastTransitionTime.Equal(b.LastTransitionTime)
	a.LastTransitionTime, b.LastTransitionTime = time.Time{}, time.Time{}
	return same && a == b
}

func sameSummary(a, b *model.DeploymentStatusSummary) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.ReplicationFactor == b.ReplicationFactor && a.LastError == b.LastError && a.UnitReason == b.UnitReason && a.ObjectPlaces == b.ObjectPlaces &&
		slices.Equal(a.SelectedEnvs, b.SelectedEnvs) && slices.Equal(a.HeldIn, b.HeldIn) && reflect.DeepEqual(a.Sites, b.Sites) &&
		sameFigure(a.AchievedQuorumAvailability, b.AchievedQuorumAvailability)
}

func sameFigure(a, b *float64) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}
