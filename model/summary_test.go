package model

import (
	"cmp"
	"testing"
	"time"
)

func TestDeploymentSummary(t *testing.T) {
	t.Parallel()
	begun, ill := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), time.Date(2026, 1, 2, 4, 0, 0, 0, time.UTC)
	set := func(d *Deployment, kind string, status ConditionStatus, reason, message string) {
		for i := range d.Conditions {
			if d.Conditions[i].Type == kind {
				d.Conditions[i] = Condition{kind, status, reason, message, ill}
			}
		}
	}
	tests := map[string]struct {
		change func(*Deployment)
		state  DeploymentState
		why    string
		since  time.Time
	}{
		"runs":    {func(*Deployment) {}, StateRunning, "", begun},
		"new":     {func(d *Deployment) { d.DeploymentObserved = DeploymentObserved{} }, StateMoving, "has not been acted on yet", begun},
		"changed": {func(d *Deployment) { d.Generation = 3 }, StateMoving, "generation 3 has not been acted on yet", ill},
		"withdrawn": {func(d *Deployment) {
			d.Condition, d.Rollout = DeploymentDown, &Rollout{Group: "shop", ReturnTo: 3, Withdrawn: true}
			set(d, ConditionPlanned, ConditionFalse, ReasonWithdrawn, "release it, or delete it")
		}, StateDegraded, "release it, or delete it", ill},
		"held by its group": {func(d *Deployment) {
			d.Condition, d.RolloutStatus.Phase, d.RolloutStatus.Cause = DeploymentDeploying, RolloutPaused, CauseGroup
			set(d, ConditionProgressing, ConditionFalse, "Paused", "give all members the same value")
		}, StateDegraded, "give all members the same value", ill},
		"on its way": {func(d *Deployment) {
			d.Condition = DeploymentDeploying
			set(d, ConditionReady, ConditionFalse, "UnitsNotRunning", "0 of 2 units run")
			set(d, ConditionProgressing, ConditionTrue, "RollingOut", "waits for a")
		}, StateMoving, "waits for a", ill},
		"down": {func(d *Deployment) {
			d.Condition, d.RolloutStatus.Updated, d.Status.LastError = DeploymentDown, 0, "a: image x not found"
			set(d, ConditionReady, ConditionFalse, "UnitsNotRunning", "0 of 2 units run")
		}, StateDown, "a: image x not found", ill},
		"down in one of two clusters": {func(d *Deployment) {
			d.Condition, d.RolloutStatus.Updated, d.Status.LastError = DeploymentDown, 1, "a: image x not found"
			set(d, ConditionReady, ConditionFalse, "UnitsNotRunning", "1 of 2 units run")
		}, StateDegraded, "revision 4 runs in 1 of 2 clusters; a: image x not found", ill},
		"down in one cluster during a rollout": {func(d *Deployment) {
			d.Condition, d.RolloutStatus.Updated, d.Status.LastError = DeploymentDown, 1, "a: image x not found"
			d.RolloutStatus.Phase = RolloutProgressing
			set(d, ConditionReady, ConditionFalse, "UnitsNotRunning", "1 of 2 units run")
		}, StateDegraded, "the rollout of revision 4 is done in 1 of 2 clusters; a: image x not found", ill},
		"no cluster is known": {func(d *Deployment) {
			d.Condition, d.RolloutStatus.Updated = DeploymentDown, 0
			set(d, ConditionPlanned, ConditionFalse, "UnknownEnvironment", "not registered: z")
			set(d, ConditionProgressing, ConditionFalse, ReasonNotPlanned, "there is no plan to carry out")
		}, StateDown, "not registered: z", begun},
		"silent cluster": {func(d *Deployment) {
			set(d, ConditionReachable, ConditionFalse, "ClusterUnreachable", "1 of 2 units confirmed; a unreachable")
		}, StateUnconfirmed, "1 of 2 units confirmed; a unreachable", ill},
		"silent cluster, and stranded": {func(d *Deployment) {
			set(d, ConditionReachable, ConditionFalse, "ClusterUnreachable", "1 of 2 units confirmed; a unreachable")
			set(d, ConditionPlanned, ConditionTrue, ReasonStranded, "should leave b, but no other cluster fits")
		}, StateUnconfirmed, "1 of 2 units confirmed; a unreachable; should leave b, but no other cluster fits", ill},
		"waits for a silent cluster": {func(d *Deployment) {
			d.Condition = DeploymentPending
			set(d, ConditionProgressing, ConditionTrue, "RollingOut", "waiting for a")
			set(d, ConditionReachable, ConditionUnknown, "NoAnswerYet", "no unit accepted yet; a unreachable")
		}, StateMoving, "no unit accepted yet; a unreachable", begun},
		"stranded": {func(d *Deployment) {
			set(d, ConditionPlanned, ConditionTrue, ReasonStranded, "should leave a, but no other cluster fits")
		}, StateDegraded, "should leave a, but no other cluster fits", ill},
		"too few clusters": {func(d *Deployment) {
			set(d, ConditionPlanned, ConditionFalse, "NoFit", "1 of 2 clusters found")
		}, StateDegraded, "1 of 2 clusters found", ill},
		"clusters are still looked at": {func(d *Deployment) {
			d.Condition = DeploymentPending
			set(d, ConditionPlanned, ConditionFalse, ReasonAwaitingProbes, "waiting for the first look at a")
			set(d, ConditionProgressing, ConditionFalse, ReasonNotPlanned, "there is no plan to carry out")
		}, StateMoving, "waiting for the first look at a", begun},
		"failed rollout": {func(d *Deployment) {
			set(d, ConditionProgressing, ConditionFalse, "Failed", "a did not run within 10m")
		}, StateDegraded, "a did not run within 10m", ill},
		"a unit that cannot be removed": {func(d *Deployment) { d.Status.LastError = "b: refused" }, StateDegraded, "b: refused", time.Time{}},
		"paused": {func(d *Deployment) {
			d.RolloutStatus.Phase, d.RolloutStatus.Cause = RolloutPaused, CausePaused
			set(d, ConditionProgressing, ConditionFalse, "Paused", "paused by a user")
		}, StateDegraded, "paused by a user", ill},
		"deleted": {func(d *Deployment) {
			d.DeletionRequestedAt = &ill
			set(d, ConditionDispatched, ConditionFalse, "Deleting", "units left in a")
		}, StateMoving, "is being deleted: units left in a", ill},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := Deployment{Key: "cart", Meta: Meta{Generation: 2, CreatedAt: &begun, UpdatedAt: &ill}, DeploymentObserved: DeploymentObserved{
				ObservedGeneration: 2, Condition: DeploymentRunning, Status: &DeploymentStatusSummary{},
				PlacedOn: []PlacedCluster{{Cluster: "b"}, {Cluster: "a"}}, RolloutStatus: &RolloutStatus{Phase: RolloutComplete, Revision: 4, Updated: 2, Total: 2},
			}}
			for _, kind := range []string{ConditionPlanned, ConditionDispatched, ConditionReady, ConditionProgressing, ConditionReachable} {
				d.Conditions = append(d.Conditions, Condition{kind, ConditionTrue, "Complete", "well", begun})
			}
			tt.change(&d)
			got := d.Summary()
			if got.Paused != (name == "paused") {
				t.Errorf("Paused is %t", got.Paused)
			}
			if since := cmp.Or(got.Since, &time.Time{}); got.State != tt.state || got.Why != tt.why || !since.Equal(tt.since) {
				t.Errorf("got %s since %v: %q, want %s since %v: %q", got.State, got.Since, got.Why, tt.state, tt.since, tt.why)
			}
		})
	}
}
