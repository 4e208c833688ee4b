package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/model"
)

var (
	errNoKubernetes  = errors.New("no access to Kubernetes")
	errAccessUnknown = errors.New("the access to Kubernetes is not known yet")
)

// whyNoPods returns the error for a cluster whose client can't reach its pods.
func (r *Relay) whyNoPods(cluster string) error {
	view, known := r.inventory.Cluster(cluster)
	if known && view.IsAccessUndetected() {
		return errAccessUnknown
	}
	return errNoKubernetes
}

// askPods is like ask, for a query that needs access to the cluster's Kubernetes.
func askPods[T any](ctx context.Context, r *Relay, cluster string, question func(context.Context, crm.Pods) (T, error)) (T, error) {
	o := ask(ctx, r, cluster, func(ctx context.Context, _ string, client crm.Client) (none T, _ error) {
		if pods := crm.AccessOf(client).Pods; pods != nil {
			return question(ctx, pods)
		}
		return none, r.whyNoPods(cluster)
	})
	return o.value, o.err
}

// toAPIError converts an error of askPods or askGrid into an error for API clients.
func toAPIError(cluster string, err error) error {
	failure := Failure(cluster, err)
	var message string
	switch class := crm.ClassOf(err); {
	case errors.Is(err, errNoKubernetes):
		message = fmt.Sprintf("there is no access to the Kubernetes of cluster %[1]s, see oprc-pm clusters access %[1]s (the simulated clusters of oprc-pm dev have it only with --as platform)", cluster)
	case errors.Is(err, errAccessUnknown):
		message = fmt.Sprintf("it is not known yet whether there is access to the Kubernetes of cluster %[1]s; try again in a moment, or see oprc-pm describe cluster %[1]s", cluster)
	case class == crm.ClassTerminal, class == crm.ClassPending:
		message = "cluster " + cluster + ": " + failure.Message
	default:
		return failure
	}
	return &model.Error{Code: model.CodeConflict, Message: message, Document: "cluster/" + cluster}
}

// CheckVolume asks a unit's cluster whether the unit can get its volume. obstacle says why it cannot. claim is the
// unit's PersistentVolumeClaim, if that is already bound or restored. Both are zero if the cluster does not answer.
func (r *Relay) CheckVolume(ctx context.Context, unit model.DeploymentUnit) (obstacle string, claim model.BoundClaim) {
	claim, err := askPods(ctx, r, unit.TargetCluster, func(ctx context.Context, c crm.Pods) (model.BoundClaim, error) {
		return c.CheckVolume(ctx, crm.Origin{}, unit)
	})
	return crm.NoVolumeReason(err), claim
}

// Restart replaces the pod of a unit's data grid. The data grid must keep its objects on a volume. known is the image
// that PrepareRestart has returned, or "". Restart, PrepareRestart and UpgradeAgent make many requests, so only ctx
// limits their time.
func (r *Relay) Restart(ctx context.Context, unit model.UnitStatus, known string) error {
	_, err := askGrid(r, unit.Cluster, func(c crm.Pods) (any, error) {
		return nil, c.RestartDataGrid(ctx, crm.Origin{}, cmp.Or(unit.CRMID, unit.ID), known)
	})
	return err
}

// PrepareRestart reports what Restart would change. If the data grid would get a new image, PrepareRestart also pulls
// that image to the machine on which the data grid runs.
func (r *Relay) PrepareRestart(ctx context.Context, unit model.UnitStatus, known string) (model.RestartPlan, error) {
	return askGrid(r, unit.Cluster, func(c crm.Pods) (model.RestartPlan, error) {
		return c.PrepareRestart(ctx, cmp.Or(unit.CRMID, unit.ID), known)
	})
}

// UpgradeAgent takes one step of the upgrade of a site's agent.
func (r *Relay) UpgradeAgent(ctx context.Context, cluster, image string, dryRun bool) (model.AgentUpgrade, error) {
	return askGrid(r, cluster, func(c crm.Pods) (model.AgentUpgrade, error) { return c.UpgradeAgent(ctx, image, dryRun) })
}

// ClaimsForRestore returns the PersistentVolumeClaims that a restore of a unit's objects would use.
func (r *Relay) ClaimsForRestore(ctx context.Context, unit model.UnitStatus) (model.RestoreClaims, error) {
	claims, err := askPods(ctx, r, unit.Cluster, func(ctx context.Context, c crm.Pods) (model.RestoreClaims, error) {
		return c.ClaimsForRestore(ctx, unit.CRMID)
	})
	if err != nil {
		return claims, toAPIError(unit.Cluster, err)
	}
	return claims, nil
}

// Restoration returns the object that carries out the steps of a restore in a cluster's Kubernetes.
func (r *Relay) Restoration(cluster string, target kube.RestoreTarget) (*kube.Restoration, error) {
	return askGrid(r, cluster, func(c crm.Pods) (*kube.Restoration, error) { return c.Restoration(target), nil })
}

// CountPods counts the pods of a unit's functions, by function key.
func (r *Relay) CountPods(ctx context.Context, unit model.UnitStatus) (map[string]model.PodCount, error) {
	return askPods(ctx, r, unit.Cluster, func(ctx context.Context, c crm.Pods) (map[string]model.PodCount, error) {
		return c.CountPods(ctx, cmp.Or(unit.CRMID, unit.ID))
	})
}
