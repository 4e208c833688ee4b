package gitops

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// The reasons in the conditions of a Kubernetes resource. A condition may also have a reason that the control plane
// reports for a deployment.
const (
	reasonSynced      = "Synced"
	reasonRunning     = "Running"
	reasonProgressing = "Progressing"
	// reasonInvalid means that the resource's spec is invalid. reasonRefused means that the control plane does not
	// accept the spec in its current state.
	reasonInvalid, reasonRefused = "Invalid", "Refused"
	// reasonUnavailable means that the control plane does not respond.
	reasonUnavailable = "Unavailable"
	// reasonOwned means that an older resource describes the same package, deployment or cluster.
	reasonOwned      = "OwnedByAnother"
	reasonRolledBack = "RolledBack"
	reasonDeleting   = "Deleting"
)

// finding is the content of a condition.
type finding struct {
	status          metav1.ConditionStatus
	reason, message string
}

func isTrue(reason, message string) finding  { return finding{metav1.ConditionTrue, reason, message} }
func isFalse(reason, message string) finding { return finding{metav1.ConditionFalse, reason, message} }

// stallAfterRefusal is how long the control plane may refuse a resource before the resource is reported as Stalled. The
// delay is there because something that the resource depends on may be applied a moment later.
const stallAfterRefusal = 30 * time.Second

// writeConditions sets the conditions Ready, Synced and Stalled in next, and saves next as the resource's status. The
// argument ready is used only if synced is true.
func (r *resource) writeConditions(ctx context.Context, next Status, synced, ready finding, stalled bool) error {
	next.Conditions = append([]metav1.Condition(nil), r.status.Conditions...)
	why := ready
	if synced.status != metav1.ConditionTrue {
		why = synced
	}
	next.ObservedGeneration = r.object.GetGeneration()
	switch synced.status {
	case metav1.ConditionFalse:
		ready = synced
	case metav1.ConditionUnknown:
		// It is unknown whether the resource is synced, so keep the previous observed generation and Ready condition.
		next.ObservedGeneration = r.status.ObservedGeneration
		ready = synced
		if last := meta.FindStatusCondition(next.Conditions, ConditionReady); last != nil {
			ready = finding{last.Status, last.Reason, last.Message}
		}
	}
	stall := isFalse(why.reason, "")
	if stalled {
		stall = isTrue(why.reason, why.message)
	}
	for _, c := range []struct {
		kind string
		finding
	}{{ConditionReady, ready}, {ConditionSynced, synced}, {ConditionStalled, stall}} {
		meta.SetStatusCondition(&next.Conditions, metav1.Condition{
			Type: c.kind, Status: c.status, Reason: c.reason, Message: cut(c.message), ObservedGeneration: r.object.GetGeneration(),
			// Kubernetes keeps whole seconds.
			LastTransitionTime: metav1.Time{Time: time.Now().Truncate(time.Second)},
		})
	}
	return r.save(ctx, next)
}

// cut truncates a long message of a condition, because the status is sent to every client that watches the resource.
func cut(message string) string {
	const most = 4 << 10
	if len(message) > most {
		return strings.ToValidUTF8(message[:most], "") + "..."
	}
	return message
}

// refusedLong reports whether the resource has been refused for longer than stallAfterRefusal.
func (r *resource) refusedLong() bool {
	last := meta.FindStatusCondition(r.status.Conditions, ConditionSynced)
	return last != nil && last.Status == metav1.ConditionFalse && last.Reason == reasonRefused && time.Since(last.LastTransitionTime.Time) >= stallAfterRefusal
}

// fail reports an error from the control plane in the resource's status. The resource is retried.
func (r *resource) fail(ctx context.Context, next Status, err error) (time.Duration, error) {
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	switch model.CodeOf(err) {
	case model.CodeInvalid, model.CodeNotFound, model.CodeConflict, model.CodeFailedPrecondition, model.CodeTooLarge, model.CodeForbidden, model.CodeUnauthenticated:
		r.c.setRefused(r.item, true)
		return tryAgain, r.writeConditions(ctx, next, isFalse(reasonRefused, problemsOf(err)), finding{}, r.refusedLong())
	}
	message := err.Error()
	if away, ok := errors.AsType[*client.UnreachableError](err); ok {
		// Omit the underlying network error, because it names different ports each time. Every new text would be a
		// status change that all watchers see.
		message = "cannot reach " + strings.Join(away.Servers, ", ")
	}
	return tryAgain, r.writeConditions(ctx, next, finding{metav1.ConditionUnknown, reasonUnavailable, message}, finding{}, false)
}

// deploymentReadiness returns the Ready condition for a deployment, which is true if the deployment runs as it should.
func deploymentReadiness(d *model.Deployment) finding {
	name := "deployment/" + d.Key + ": "
	if d.DeletionRequestedAt != nil {
		return isFalse(reasonDeleting, name+"is being deleted")
	}
	if d.ObservedGeneration < d.Generation {
		return isFalse(reasonProgressing, name+"is not planned yet")
	}
	// Report a missing plan or a stalled rollout first, because the other conditions follow from
	// them.
	for _, kind := range []string{model.ConditionPlanned, model.ConditionProgressing, model.ConditionReady} {
		for _, c := range d.Conditions {
			if c.Type == kind && c.Status == model.ConditionFalse {
				return isFalse(c.Reason, name+c.Message)
			}
		}
	}
	if s := d.RolloutStatus; s != nil && s.Phase != model.RolloutComplete {
		return isFalse(reasonProgressing, name+s.Message)
	}
	if d.Condition != model.DeploymentRunning {
		return isFalse(reasonProgressing, name+"is "+string(d.Condition))
	}
	return isTrue(reasonRunning, "")
}

// clusterReadiness returns the Ready condition for a cluster, which is true if the cluster is healthy.
func clusterReadiness(c *model.Cluster) finding {
	switch {
	case c.Health == nil || c.Health.Status == "" || c.Health.Status == model.ClusterUnknown:
		return isFalse(reasonProgressing, "the cluster has not been probed yet")
	case c.Health.Status != model.ClusterHealthy:
		return isFalse(cmp.Or(c.Health.Reason, c.Health.Status), c.Health.Message)
	}
	return isTrue(model.ClusterHealthy, "")
}
